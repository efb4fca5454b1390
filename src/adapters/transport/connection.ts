/**
 * A TCP or TLS connection that carries frames, shared by the inbound and outbound sides.
 *
 * Invariants: `closed` is called exactly once and is the last callback. No frame is delivered after `end`, `fail` or a
 * protocol violation.
 */
import type { Socket } from "node:net";
import { TenureError } from "../../base/errors.ts";
import { PEER_CLOSE_TIMEOUT_MS } from "../../base/limits.ts";
import { FrameReader } from "./frame.ts";

/**
 * Frames processed from one chunk before yielding to other connections. A member sends only a few per round, so more
 * than this indicates a flood.
 */
export const MAX_FRAMES_PER_TURN = 256;

export interface ConnectionOwner<Frame> {
  /** Throws a `TenureError` if the body is not a valid frame. */
  decode(body: Buffer): Frame;
  frame(frame: Frame): void;
  /** The remote end violated the protocol. The owner must close the connection, and may send a final frame. */
  violation(error: TenureError): void;
  /** `error` is null after a graceful close by either end. */
  closed(error: Error | null): void;
}

export class Connection<Frame extends object> {
  readonly #socket: Socket;
  readonly #owner: ConnectionOwner<Frame>;
  readonly #reader: FrameReader;
  #error: Error | null = null;
  /** Set once this end starts closing. Any further input is discarded. */
  #ignoresInput = false;
  #idleTicks = 0;
  #closeTimer: NodeJS.Timeout | null = null;

  /** `socket` may still be connecting. `limitBytes` is the maximum size of an incoming frame. */
  constructor(socket: Socket, limitBytes: number, owner: ConnectionOwner<Frame>) {
    this.#socket = socket;
    this.#owner = owner;
    this.#reader = new FrameReader(limitBytes);
    socket.setNoDelay(true);
    socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    socket.on("end", () => {
      if (this.#reader.hasPartialFrame)
        this.#error ??= new TenureError("peer_unreachable", "the stream ended in the middle of a frame");
    });
    socket.on("error", (error) => {
      this.#error ??= error;
    });
    socket.on("close", () => {
      if (this.#closeTimer !== null) clearTimeout(this.#closeTimer);
      this.#owner.closed(this.#error);
    });
  }

  setLimit(limitBytes: number): void {
    this.#reader.setLimit(limitBytes);
  }

  /** The number of bytes in the send buffer. */
  get queuedBytes(): number {
    return this.#socket.writableLength;
  }

  /** Returns false if the connection is closing. */
  write(frame: Buffer): boolean {
    if (this.#ignoresInput || !this.#socket.writable) return false;
    this.#socket.write(frame);
    return true;
  }

  /** Flushes the send buffer and closes. Destroys the socket if that takes longer than PEER_CLOSE_TIMEOUT_MS. */
  end(): void {
    if (this.#ignoresInput) return;
    this.#ignoresInput = true;
    this.#socket.end();
    this.#closeTimer = setTimeout(() => this.#socket.destroy(), PEER_CLOSE_TIMEOUT_MS);
  }

  /** Like `end`, but first sends `finalFrame` if there is one, and passes `error` to `closed`. */
  endWith(error: TenureError, finalFrame: Buffer | null): void {
    if (this.#ignoresInput) return;
    this.#error ??= error;
    if (finalFrame !== null) this.write(finalFrame);
    this.end();
  }

  /** Closes immediately and discards the send buffer. `closed` receives `error` unless an earlier error occurred. */
  fail(error: TenureError | null): void {
    this.#ignoresInput = true;
    this.#error ??= error;
    this.#socket.destroy();
  }

  /**
   * Call this periodically. Returns the number of calls since data was last received. Counting ticks instead of elapsed
   * time lets a process that was paused read its pending input before it declares the peer unresponsive.
   */
  tick(): number {
    this.#idleTicks += 1;
    return this.#idleTicks;
  }

  #onData(chunk: Buffer): void {
    this.#idleTicks = 0;
    if (this.#ignoresInput) return;
    this.#reader.add(chunk);
    for (let frames = 1; !this.#ignoresInput; frames += 1) {
      const frame = this.#nextFrame();
      if (frame === null) return;
      this.#owner.frame(frame);
      if (frames === MAX_FRAMES_PER_TURN) this.#yieldToEventLoop();
    }
  }

  /** Prevents starvation: Node.js would otherwise read up to 32 chunks from this socket before serving any other. */
  #yieldToEventLoop(): void {
    this.#socket.pause();
    setImmediate(() => this.#socket.resume());
  }

  #nextFrame(): Frame | null {
    try {
      const body = this.#reader.next();
      return body === null ? null : this.#owner.decode(body);
    } catch (error) {
      if (!(error instanceof TenureError)) throw error;
      this.#owner.violation(error);
      return null;
    }
  }
}
