/**
 * A stream between a TCP socket and the TLS layer that limits the cost of a handshake. Until the handshake completes,
 * it passes at most MAX_TLS_HANDSHAKE_BYTES, and releases each chunk only when the rate limiter schedules it.
 * Afterwards it is transparent.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { TenureError } from "../../base/errors.ts";
import type { HandshakeRateLimiter, HandshakeStep } from "./handshake-rate-limiter.ts";

/**
 * Maximum bytes read before the TLS handshake completes: a 1.6 KB hello, a certificate chain and a signature. Verifying
 * a forged chain was measured to cost 8 ms of CPU per 1.4 KB.
 */
const MAX_TLS_HANDSHAKE_BYTES = 8_192;

type Callback = (error?: Error | null) => void;

export class HandshakeGate extends Duplex {
  readonly #socket: Socket;
  readonly #address: string;
  readonly #rateLimiter: HandshakeRateLimiter;
  #isOpen = false;
  #receivedBytes = 0;
  /** The step that will deliver the last chunk, while it is queued in the rate limiter. */
  #queuedStep: HandshakeStep | null = null;

  /** `socket` may still be connecting. `address` is the remote address, which is charged for the handshake time. */
  constructor(socket: Socket, address: string, rateLimiter: HandshakeRateLimiter) {
    super();
    this.#socket = socket;
    this.#address = address;
    this.#rateLimiter = rateLimiter;
    socket.setNoDelay(true);
    socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    socket.on("end", () => this.push(null));
    socket.on("error", (error) => this.destroy(error));
    socket.on("close", () => this.destroy());
  }

  /** Whether data has arrived that the rate limiter has not yet released to the TLS layer. */
  get hasQueuedInput(): boolean {
    return this.#queuedStep !== null;
  }

  /** Lifts the limits. Call this when the TLS handshake has completed. */
  open(): void {
    this.#isOpen = true;
  }

  override _read(): void {
    if (this.#isOpen) this.#socket.resume();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: Callback): void {
    this.#socket.write(chunk, callback);
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], callback: Callback): void {
    this.#socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk)), callback);
  }

  override _final(callback: Callback): void {
    // It is not an error if the remote end closed first. Real socket errors arrive through the "error" event.
    this.#socket.end(() => callback());
  }

  override _destroy(error: Error | null, callback: Callback): void {
    if (this.#queuedStep !== null) this.#rateLimiter.cancel(this.#queuedStep);
    this.#socket.destroy();
    callback(error);
  }

  #onData(chunk: Buffer): void {
    if (this.#isOpen) {
      if (!this.push(chunk)) this.#socket.pause();
      return;
    }

    this.#receivedBytes += chunk.length;
    if (this.#receivedBytes > MAX_TLS_HANDSHAKE_BYTES) {
      const message = `certificate chain too long: the TLS handshake exceeded ${MAX_TLS_HANDSHAKE_BYTES} bytes`;
      this.destroy(new TenureError("peer_certificate", message));
      return;
    }

    this.#socket.pause();
    this.#queuedStep = {
      address: this.#address,
      work: () => {
        this.#queuedStep = null;
        this.push(chunk);
        this.#socket.resume();
      },
    };
    this.#rateLimiter.run(this.#queuedStep);
  }
}
