/**
 * Writes lines to standard output in the background, so that neither the node nor its exit waits for the reader.
 * pino's own destination does not fit: at exit, it retries forever if the reader is gone or the disk is full.
 */
import { write, writeSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { systemCodeOf } from "../../base/errors.ts";

/** Maximum log output buffered for a slow stdout reader. Further lines are dropped, because observers never block. */
export const MAX_LOG_BUFFER_BYTES = 1_048_576;
/** Lines are batched up to this size, which a pipe accepts whole or not at all, so that an exit does not split one. */
const ATOMIC_WRITE_BYTES = 4_096;
/** The delay before a write to a full pipe is retried. */
const RETRY_MS = 100;
/** How long the exit waits for a slow reader. */
const EXIT_TIMEOUT_MS = 1_000;
/** How long a synchronous flush waits for an in-flight write, to keep the lines in order. */
const IN_FLIGHT_WAIT_MS = 20;

const writeAsync = promisify(write);

export class StandardOutput {
  /**
   * Accessing `process.stdout` makes a pipe non-blocking. A blocked write would occupy a thread that `process.exit`
   * waits for.
   */
  readonly #fd = process.stdout.fd;
  /** The unwritten output, except for the chunk in flight. */
  readonly #chunks: (string | Buffer)[] = [];
  #bufferedBytes = 0;
  #isInFlight = false;
  #draining: Promise<void> | null = null;
  #exitDeadlineMs: number | null = null;

  constructor() {
    process.once("exit", () => this.flush());
  }

  /** Drops the line if the buffer is full. */
  write(line: string): void {
    const bytes = Buffer.byteLength(line);
    if (this.#bufferedBytes + bytes > MAX_LOG_BUFFER_BYTES) return;
    this.#bufferedBytes += bytes;
    const last = this.#chunks.at(-1);
    const fitsLast = typeof last === "string" && Buffer.byteLength(last) + bytes <= ATOMIC_WRITE_BYTES;
    if (fitsLast) this.#chunks.splice(-1, 1, last + line);
    else this.#chunks.push(line);
    this.#draining ??= this.#drain();
  }

  /** Resolves when the buffered lines are written, or at the exit's deadline. */
  async end(): Promise<void> {
    await Promise.race([this.#draining, setTimeout(this.#timeToExitMs(), undefined, { ref: false })]);
  }

  /** Writes the buffered lines synchronously, until the exit's deadline. */
  flush(): void {
    // A blocked main thread cannot observe when a thread pool write completes.
    if (this.#isInFlight) sleepSync(IN_FLIGHT_WAIT_MS);
    for (let chunk = this.#take(); chunk !== undefined; chunk = this.#take()) {
      try {
        this.#settle(chunk, writeSync(this.#fd, chunk));
      } catch (error) {
        if (systemCodeOf(error) !== "EAGAIN" || this.#timeToExitMs() === 0) return;
        this.#settle(chunk, 0);
        sleepSync(RETRY_MS);
      }
    }
  }

  async #drain(): Promise<void> {
    for (let chunk = this.#take(); chunk !== undefined; chunk = this.#take()) {
      const { length } = chunk;
      this.#isInFlight = true;
      const written = await writeAsync(this.#fd, chunk).then(
        ({ bytesWritten }) => bytesWritten,
        // If the pipe is closed or the disk is full, the node keeps running without these lines.
        (error: unknown) => (systemCodeOf(error) === "EAGAIN" ? 0 : length),
      );
      this.#isInFlight = false;
      this.#settle(chunk, written);
      if (written === 0) await setTimeout(RETRY_MS);
    }
    this.#draining = null;
  }

  #take(): Buffer | undefined {
    const chunk = this.#chunks.shift();
    return typeof chunk === "string" ? Buffer.from(chunk) : chunk;
  }

  /** Returns the unwritten part of the chunk to the front of the buffer. */
  #settle(chunk: Buffer, writtenBytes: number): void {
    this.#bufferedBytes -= writtenBytes;
    if (writtenBytes < chunk.length) this.#chunks.unshift(chunk.subarray(writtenBytes));
  }

  /** The first call sets the deadline, which all steps of the exit share. */
  #timeToExitMs(): number {
    this.#exitDeadlineMs ??= performance.now() + EXIT_TIMEOUT_MS;
    return Math.max(0, this.#exitDeadlineMs - performance.now());
  }
}

function sleepSync(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)), 0, 0, durationMs);
}
