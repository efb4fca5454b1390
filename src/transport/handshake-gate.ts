/**
 * Stands between a TCP connection and its TLS: until the handshake is done, no more than MAX_TLS_HANDSHAKE_BYTES come
 * through, and each part of them when the ration allows. Afterwards everything passes.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { TenureError } from "../base/errors.ts";
import { MAX_TLS_HANDSHAKE_BYTES } from "../base/limits.ts";
import type { HandshakeRateLimiter, Step } from "./handshake-rate-limiter.ts";

type Done = (error?: Error | null) => void;

export class HandshakeGate extends Duplex {
  readonly #socket: Socket;
  readonly #address: string;
  readonly #ration: HandshakeRateLimiter;
  #isOpen = false;
  #receivedBytes = 0;
  /** What came last, until its turn. */
  #step: Step | null = null;

  /** `socket` may still be connecting. `address`: of the other end, whose time is counted. */
  constructor(socket: Socket, address: string, ration: HandshakeRateLimiter) {
    super();
    this.#socket = socket;
    this.#address = address;
    this.#ration = ration;
    socket.setNoDelay(true);
    socket.on("data", (chunk: Buffer) => this.#received(chunk));
    socket.on("end", () => this.push(null));
    socket.on("error", (error) => this.destroy(error));
    socket.on("close", () => this.destroy());
  }

  /** TLS is done. */
  open(): void {
    this.#isOpen = true;
  }

  override _read(): void {
    if (this.#isOpen) this.#socket.resume();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: Done): void {
    this.#socket.write(chunk, done);
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: Done): void {
    this.#socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk)), done);
  }

  override _final(done: Done): void {
    // That the other end was first is no fault; those of the socket come by its event.
    this.#socket.end(() => done());
  }

  override _destroy(error: Error | null, done: Done): void {
    if (this.#step !== null) this.#ration.cancel(this.#step);
    this.#socket.destroy();
    done(error);
  }

  #received(chunk: Buffer): void {
    if (this.#isOpen) {
      if (!this.push(chunk)) this.#socket.pause();
      return;
    }
    this.#receivedBytes += chunk.length;
    if (this.#receivedBytes > MAX_TLS_HANDSHAKE_BYTES) {
      const message = `too long a chain of certificates: above ${MAX_TLS_HANDSHAKE_BYTES} bytes before TLS was done`;
      this.destroy(new TenureError("peer_certificate", message));
      return;
    }
    this.#socket.pause();
    this.#step = {
      address: this.#address,
      work: () => {
        this.#step = null;
        this.push(chunk);
        this.#socket.resume();
      },
    };
    this.#ration.run(this.#step);
  }
}
