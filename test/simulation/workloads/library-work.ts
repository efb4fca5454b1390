/**
 * Work that keeps its locks for as long as a client library would. It starts only when a deadline leaves twice the
 * stop time, and has to stop when only the stop time is left.
 */
import { present } from "../../../src/base/assert.ts";
import type { NodeLocks } from "../../../src/features/locks/service.ts";
import type { SessionEvent } from "../../../src/features/locks/session/api.ts";
import { lockTimingOf } from "../../../src/features/locks/protocol/timing.ts";
import type { Environment } from "../engine/environment.ts";
import type { Machine } from "../engine/machine.ts";
import { JobClient } from "./job-client.ts";
import { SCHEDULE_START_MS } from "./job-schedule.ts";

/** The default stop time, as a part of the usable TTL that the pod's own sidecar announces. */
const STOP_FRACTION = 1 / 4;
const SHARE_SIZE = 2;
const MAX_RENEWAL_INTERVAL_MS = 250;
const HOUR_MS = 3_600_000;

/** Renews the locks of some work, and returns how long they are valid. Null means that one of them is not held. */
type Renewal = () => number | null;
export type Holder = (locks: NodeLocks, machine: Machine, env: Environment) => Renewal;

export class LibraryWork {
  readonly machine: Machine;
  hasStarted = false;
  /** The least time that has remained until the work would have been stopped. Negative if it has been. */
  leastMarginMs = Infinity;
  #isCancelled = false;

  constructor(machine: Machine, env: Environment, holder: Holder) {
    this.machine = machine;
    const { scheduler } = env;
    const { locks, node } = present(machine.sidecar, "the pod must be running");
    const { leaseDurationMs, usableTtlMs } = lockTimingOf(node.options.timing);
    const stopTimeMs = STOP_FRACTION * usableTtlMs;
    let stopAtMs = -Infinity;

    const tick = (renew: Renewal): void => {
      if (this.#isCancelled) return;
      const remainingMs = renew();
      const marginMs = remainingMs === null ? -Infinity : stopAtMs - scheduler.nowMs;
      if (this.hasStarted) this.leastMarginMs = Math.min(this.leastMarginMs, marginMs);

      this.hasStarted ||= remainingMs !== null && remainingMs > 2 * stopTimeMs;
      stopAtMs = Math.max(stopAtMs, scheduler.nowMs + (remainingMs ?? 0) - stopTimeMs);
      scheduler.after(Math.min(MAX_RENEWAL_INTERVAL_MS, leaseDurationMs / 20), () => tick(renew));
    };
    scheduler.after(0, () => tick(holder(locks, machine, env)));
  }

  /** Stops the renewals. */
  cancel(): void {
    this.#isCancelled = true;
  }
}

/** Holds a mutex through a session, as the libraries do. */
export function sessionHolder(name: string): Holder {
  return (locks) => {
    let [isHeld, ttlMs] = [false, 0];
    const session = locks.openSession(name, (event: SessionEvent) => {
      if (event.event === "granted" || event.event === "lost") isHeld = event.event === "granted";
      if (event.event === "renewed") ({ ttlMs } = event);
    });
    session.receive([{ op: "acquire", id: 1, name, at: 0 }]);

    return () => {
      session.receive([{ op: "renew", at: 0 }]);
      return isHeld ? ttlMs : null;
    };
  };
}

/** Holds a mutex and a share by polling, and runs a job. */
export const pollingHolder: Holder = (locks, machine, env) => {
  const { position } = machine;
  const [client, dueAt] = ["worker", SCHEDULE_START_MS];
  const job = { lock: `job-${position}`, dueAt, calledAt: dueAt, keepMs: 0, workMs: HOUR_MS, timeoutMs: HOUR_MS };
  const call = new JobClient(machine, env).call(job);
  let firstTokens: string | undefined;

  return () => {
    const mutex = locks.requestLock({ name: `own-${position}`, client, wants: "lock" }).response;
    const share = locks.requestShare({ wants: "share", set: `set-${position}`, size: SHARE_SIZE, more: true, client });
    const { locks: partitions, remainingMs } = share.response;
    const isJobRunning = call.result === "started" && locks.list().held.some(({ name }) => name === job.lock);
    if (mutex.token === null || partitions.length < SHARE_SIZE || !isJobRunning) return null;

    const tokens = [mutex, ...partitions].map(({ token }) => token).join();
    firstTokens ??= tokens;
    return tokens === firstTokens ? Math.min(mutex.remainingMs, remainingMs) : null;
  };
};
