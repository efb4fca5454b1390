/** Checks that voters, the log and timers stay within their limits. limit-monitor.ts checks the sizes of messages. */
import { COMPACT_ENTRIES_PER_JOB, MAX_VOTERS } from "../../../src/base/limits.ts";
import type { ObservedStep } from "./checks.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { check } from "./violation.ts";

/**
 * One timer each for the core, the group lease, a drain, a handover, the lock's status, named-lock deadlines, idle
 * waiters, held messages and a shutdown, two for sessions, three for debouncers, and some that are being replaced.
 */
const MAX_TIMERS = 16;
/** A pod watches each miss for 10 s. In that time, each of the two schedules can miss two or three occurrences. */
const MAX_MISS_TIMERS = 6;

/** Allowance for uncommitted entries, which cannot be compacted. */
const UNCOMMITTED = 64;

export class BoundChecks {
  onStep(sidecar: NodeProcess, { view }: ObservedStep): void {
    const { machine, clock, mirror, core, limits, operatorRequests, jobCommands } = sidecar;
    const voters = view.configuration.voters.length;
    check(voters <= MAX_VOTERS + 1, "bounds", () => `n${machine.position} counts ${voters} voters`);
    const entries = mirror?.length ?? 0;
    const compactAfter = limits.compactAfterEntries + COMPACT_ENTRIES_PER_JOB * (core?.jobs.size ?? 0);
    check(
      view.lastIndex - view.commitIndex > UNCOMMITTED || entries < compactAfter + UNCOMMITTED,
      "bounds",
      () => `n${machine.position} has a log of ${entries} entries, of which all but a few are committed`,
    );
    // An operator request has a timer for each member that it is calling.
    const operatorTimers = operatorRequests * (voters + view.configuration.learners.length + 1) + jobCommands;
    const maxTimers = MAX_TIMERS + operatorTimers + (sidecar.followsSchedules ? MAX_MISS_TIMERS : 0);
    check(clock.timers <= maxTimers, "bounds", () => `n${machine.position} has ${clock.timers} timers`);
  }
}
