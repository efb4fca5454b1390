/**
 * Detects an input that hangs. The watchdog runs in a worker thread, because no timer fires on a blocked main thread,
 * and reads the current input from shared memory.
 */
import { mkdirSync, writeFileSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { isMainThread, Worker, workerData } from "node:worker_threads";
import { MAX_INPUT_BYTES } from "./bytes.ts";
import { toLine } from "./corpus-file.ts";

const STANDARD_ERROR = 2;
const CHECK_INTERVAL_MS = 1_000;
/** Even on a busy machine, no input takes this long. */
const HANG_AFTER_SECONDS = 30;

const [COUNT, LENGTH, WORDS] = [0, 1, 2] as const;

interface WatchdogOptions {
  readonly name: string;
  readonly shared: SharedArrayBuffer;
  readonly hangAfterSeconds: number;
}

export interface Watchdog {
  /** Called before each input. */
  watch(input: Buffer): void;
  /** Called when no input is running. */
  idle(): void;
  stop(): Promise<void>;
}

/** @param hangAfterSeconds how long one input may run before it counts as hung */
export function startWatchdog(name: string, hangAfterSeconds: number = HANG_AFTER_SECONDS): Watchdog {
  const shared = new SharedArrayBuffer(4 * WORDS + 4 * MAX_INPUT_BYTES);
  const words = new Int32Array(shared, 0, WORDS);
  const bytes = new Uint8Array(shared, 4 * WORDS);
  const thread = new Worker(new URL(import.meta.url), { workerData: { name, shared, hangAfterSeconds } });
  thread.unref();
  return {
    watch(input) {
      bytes.set(input.subarray(0, bytes.length));
      Atomics.store(words, LENGTH, Math.min(input.length, bytes.length) + 1);
      Atomics.add(words, COUNT, 1);
    },
    idle: () => void Atomics.store(words, LENGTH, 0),
    stop: async () => void (await thread.terminate()),
  };
}

function monitor({ name, shared, hangAfterSeconds }: WatchdogOptions): void {
  const words = new Int32Array(shared, 0, WORDS);
  let last = -1;
  let stalledSeconds = 0;
  setInterval(() => {
    const count = Atomics.load(words, COUNT);
    const length = Atomics.load(words, LENGTH) - 1;
    stalledSeconds = count === last && length >= 0 ? stalledSeconds + 1 : 0;
    last = count;
    if (stalledSeconds < hangAfterSeconds) return;
    const input = Buffer.from(new Uint8Array(shared, 4 * WORDS, length));
    const path = join(tmpdir(), "tenure-fuzz", `${name}-hang.txt`);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `${toLine(input)}\n`);
    writeSync(STANDARD_ERROR, `\n${name} HANGS: npm run verify -- fuzz --target ${name} --replay ${path}\n`);
    // The main thread is blocked, so a graceful exit is impossible.
    process.kill(process.pid, "SIGKILL");
  }, CHECK_INTERVAL_MS);
}

if (!isMainThread) {
  // Passed by startWatchdog.
  monitor(workerData as WatchdogOptions);
}
