/** Measures the latency of one append and fdatasync in the temporary directory. A handover takes a few of these. */
import { closeSync, fdatasync, mkdtempSync, openSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";

const RECORD = Buffer.alloc(200, "x");
const PAUSE_MS = 2;

/** Returns the duration of each run in milliseconds. */
export async function measureSyncs(runs: number): Promise<readonly number[]> {
  const directory = mkdtempSync(join(tmpdir(), "tenure-bench-"));
  const file = openSync(join(directory, "log"), "a");
  const sync = promisify(fdatasync);
  const durations: number[] = [];
  try {
    for (let run = 0; run < runs; run += 1) {
      const startedAt = performance.now();
      writeSync(file, RECORD);
      await sync(file);
      durations.push(performance.now() - startedAt);
      await delay(PAUSE_MS);
    }
    return durations;
  } finally {
    closeSync(file);
    rmSync(directory, { recursive: true });
  }
}
