import { TenureError } from "./errors.ts";
import { type HoldOptions, type LeaderHold, unwrap } from "./hold.ts";
import { serveLock, serveShare } from "./leader-loop.ts";
import { log } from "./log.ts";
import { COMMON_OPTIONS, type OptionNames, rejectUnknownOptions } from "./options.ts";
import { onShutdown } from "./shutdown.ts";
import { type SidecarOptions, transportFor } from "./sidecar.ts";
import type { Transport } from "./transport.ts";
import { checkContinuous, checkLockName, checkLockSet, checkPositiveDuration, checkStopTime } from "./validation.ts";

const MAX_PARTITIONS = 1_024;

export interface RunOptions extends HoldOptions, SidecarOptions {
  /** The name of the lock. Without a name, `run` uses the default lock, which is distinct from all named locks. */
  readonly lock?: string | undefined;
  /**
   * The name of a set of partitions to divide evenly among all processes. The function is called for each partition of
   * this process, which `hold.name` identifies, and the partition is released when it returns. `run` ends when it is
   * stopped, or with the first error.
   */
  readonly share?: string | undefined;
  /** The number of partitions in the set. It must be the same in all pods. */
  readonly of?: number | undefined;
  /**
   * Set this if the event loop is never blocked for seconds. A frozen leader is then replaced within 5 s instead of
   * 20 s. It applies only to the default lock.
   */
  readonly continuous?: boolean | undefined;
  /** Stops the function and ends `run`. By default, SIGTERM and SIGINT do. */
  readonly signal?: AbortSignal | undefined;
  /** Called if the function is still running at the deadline. By default, the process exits with status 1. */
  readonly onOverrun?: (() => void) | undefined;
}

const OPTIONS: OptionNames<RunOptions> = {
  ...COMMON_OPTIONS,
  lock: true,
  share: true,
  of: true,
  continuous: true,
  signal: true,
  onOverrun: true,
};

/** The locks and shares for which `run` is active, per sidecar. */
const activeRuns = new WeakMap<Transport, Set<string>>();

/**
 * Waits for the lock, and calls `work` while this process holds it. When the lock is lost, `work` must return. `run`
 * then releases the lock, waits for it again, and calls `work` with a new token.
 *
 * Resolves with the result of `work` if it returns while the lock is held, or with undefined if `run` is stopped.
 * Rejects if `work` throws or calls `hold.fail` while the lock is held. In each case, the lock has been released.
 */
export async function run<T>(
  work: (hold: LeaderHold) => T | Promise<T>,
  options: RunOptions = {},
): Promise<T | undefined> {
  rejectUnknownOptions("run", options, OPTIONS);
  const { lock, share, of, continuous, maxHoldMs } = options;
  checkOptions(options);
  const stopMs = checkStopTime(options.stopMs);
  const transport = transportFor(options.url);
  const active = activeRuns.get(transport) ?? new Set();
  const key = JSON.stringify([lock, share]);
  if (active.has(key)) {
    throw new TenureError(
      "tenure: run() is already active for this lock in this process; use withLock() to queue callers",
    );
  }
  activeRuns.set(transport, active.add(key));

  const shutdown = new AbortController();
  const unsubscribe = options.signal === undefined ? onShutdown(() => shutdown.abort()) : undefined;
  const onOverrun = options.onOverrun ?? (transport.isFake === true ? undefined : exitProcess);
  const supervision = { signal: options.signal ?? shutdown.signal, maxHoldMs, onOverrun };
  const spec = { name: share ?? lock, of, stopMs, isContinuous: continuous };
  try {
    if (share !== undefined) {
      await serveShare(transport, spec, work, supervision);
      return undefined;
    }
    const outcome = await serveLock(transport, spec, work, supervision);
    return outcome === null ? undefined : unwrap(outcome);
  } finally {
    unsubscribe?.();
    active.delete(key);
  }
}

function checkOptions({ lock, share, of, continuous, maxHoldMs }: RunOptions): void {
  if ((share === undefined) !== (of === undefined) || (of !== undefined && (lock !== undefined || of < 1))) {
    throw new TypeError('tenure: a share needs a name and a positive size, and no lock: { share: "orders", of: 64 }');
  }
  if (lock !== undefined) checkLockName(lock);
  if (share !== undefined && of !== undefined) checkLockSet(share, "of", of, MAX_PARTITIONS);
  checkContinuous(continuous, share ?? lock);
  checkPositiveDuration("maxHoldMs", maxHoldMs);
}

function exitProcess(): void {
  log(
    "the function was still running at the lock's deadline. Exiting, because another process may now hold the lock. " +
      "Sleep with hold.wait(), and pass each step's signal to everything that the step awaits. " +
      "A planned handover waits for at most TENURE_DRAIN_TIMEOUT.",
  );
  process.exit(1);
}
