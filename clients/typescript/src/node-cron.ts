/** The run coordinator for node-cron 4. */
import { createHash } from "node:crypto";
import { runJob } from "./try-run.ts";
import { INVALID_CHARACTERS, isLockName, MAX_NAME_BYTES } from "./validation.ts";
import { startTimer } from "./waiting.ts";

/** node-cron identifies a run as `TASK:DUE`. It refuses to schedule a distributed task without a name. */
const RUN_KEY = /^(?<task>.+):(?<due>\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z)$/su;
const HASH_LENGTH = 32;

/** The runs that hold their locks, by key. Each function ends its run, and resolves when the lock is released. */
const activeRuns = new Map<string, () => Promise<unknown>>();

/**
 * Runs each occurrence of a node-cron task in only one pod. Pass it to `cron.setRunCoordinator` or as a task's
 * `runCoordinator` option. The task needs a `name` and `distributed: true`.
 */
export const runCoordinator = {
  /** @param ttlMs node-cron's lease for the run, after which the lock is released even without `onComplete` */
  shouldRun(key: string, ttlMs = Infinity): Promise<boolean> {
    const { task, due } = RUN_KEY.exec(key)?.groups ?? {};
    const occurrence = task === undefined || due === undefined ? {} : { jobName: toLockName(task), due: new Date(due) };
    return new Promise((resolve, reject) => {
      const holdUntilComplete = async (): Promise<void> => {
        const expiry = startTimer(() => void completeRun(key), ttlMs).unref();
        await new Promise<void>((complete) => {
          trackRun(key, () => {
            complete();
            return released;
          });
          resolve(true);
        });
        clearTimeout(expiry);
      };
      const released = runJob(toLockName(key), holdUntilComplete, { ...occurrence, isBackground: true });
      released.then(resolve, reject);
    });
  },

  onComplete(key: string): Promise<void> {
    return completeRun(key);
  },
};

function trackRun(key: string, complete: () => Promise<unknown>): void {
  if (activeRuns.size === 0) process.on("beforeExit", completeAllRuns);
  activeRuns.set(key, complete);
}

async function completeRun(key: string): Promise<void> {
  const complete = activeRuns.get(key);
  activeRuns.delete(key);
  if (activeRuns.size === 0) process.off("beforeExit", completeAllRuns);
  await complete?.();
}

/**
 * node-cron never calls `onComplete` for a task that is stopped during its random delay. A run therefore does not keep
 * the process alive, and an empty event loop proves that no task is running.
 */
function completeAllRuns(): void {
  for (const key of activeRuns.keys()) void completeRun(key);
}

/** Replaces a name that is too long or invalid with a readable prefix and a hash, identically in every pod. */
function toLockName(name: string): string {
  if (isLockName(name)) return name;
  const hash = createHash("sha256").update(name).digest("hex").slice(0, HASH_LENGTH);
  const readable = name.replaceAll(INVALID_CHARACTERS, "_");
  // encodeInto stops before a character that does not fit.
  const { read } = new TextEncoder().encodeInto(readable, new Uint8Array(MAX_NAME_BYTES - HASH_LENGTH - 1));
  return `${readable.slice(0, read)}-${hash}`;
}
