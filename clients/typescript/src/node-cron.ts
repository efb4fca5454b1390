/** The run coordinator for node-cron 4. */
import { createHash } from "node:crypto";
import { logOnce } from "./log.ts";
import { runJob } from "./try-run.ts";
import { INVALID_CHARACTERS, isLockName, MAX_NAME_BYTES } from "./validation.ts";
import { startTimer } from "./waiting.ts";

/** node-cron identifies a run as `TASK:DUE`. It refuses to schedule a distributed task without a name. */
const RUN_KEY = /^(?<task>.+):(?<due>\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z)$/su;
const HASH_LENGTH = 32;

/** Ends a run, and resolves when its lock is released. */
type Completion = (wasInterrupted: boolean) => Promise<unknown>;

/** The runs that hold their locks, by key. */
const activeRuns = new Map<string, Completion>();
/** The keys of the runs that are being requested or are running. */
const requestedKeys = new Set<string>();

/**
 * Runs each occurrence of a node-cron task in only one pod. Pass it to `cron.setRunCoordinator` or as a task's
 * `runCoordinator` option. The task needs a `name` and `distributed: true`.
 */
export const runCoordinator = {
  /** @param ttlMs node-cron's lease for the run, after which the lock is released even without `onComplete` */
  shouldRun(key: string, ttlMs = Infinity): Promise<boolean> {
    const { task, due } = RUN_KEY.exec(key)?.groups ?? {};
    const occurrence = task === undefined || due === undefined ? {} : { jobName: toLockName(task), due: new Date(due) };
    if (requestedKeys.has(key)) {
      const name = JSON.stringify(task ?? key);
      logOnce(`several jobs are named ${name} and suppress each other's runs; give each its own name`);
    }
    requestedKeys.add(key);
    const interruption = new AbortController();
    const options = { ...occurrence, signal: interruption.signal, isBackground: true, hidesResult: true };
    return new Promise((resolve, reject) => {
      const holdUntilComplete = async (): Promise<void> => {
        const expiry = startTimer(() => void completeRun(key), ttlMs).unref();
        await new Promise<void>((complete) => {
          trackRun(key, (wasInterrupted) => {
            if (wasInterrupted) interruption.abort();
            complete();
            return released;
          });
          resolve(true);
        });
        clearTimeout(expiry);
      };
      const released = runJob(toLockName(key), holdUntilComplete, options).finally(() => requestedKeys.delete(key));
      released.then(resolve, reject);
    });
  },

  onComplete(key: string): Promise<void> {
    return completeRun(key);
  },
};

function trackRun(key: string, complete: Completion): void {
  if (activeRuns.size === 0) process.on("beforeExit", completeAllRuns);
  activeRuns.set(key, complete);
}

async function completeRun(key: string, wasInterrupted = false): Promise<void> {
  const complete = activeRuns.get(key);
  activeRuns.delete(key);
  if (activeRuns.size === 0) process.off("beforeExit", completeAllRuns);
  await complete?.(wasInterrupted);
}

/**
 * node-cron never calls `onComplete` for a task that is stopped during its random delay. A run therefore does not keep
 * the process alive, and an empty event loop proves that no task is running.
 */
function completeAllRuns(): void {
  for (const key of activeRuns.keys()) void completeRun(key, true);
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
