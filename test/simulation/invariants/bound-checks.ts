/** Checks that messages, voters, the log, timers and the history stay within the limits of src/base/limits.ts. */
import {
  COMPACT_AFTER_ENTRIES,
  COMPACT_ENTRIES_PER_JOB,
  MAX_APPEND_ENTRIES,
  MAX_HISTORY,
  MAX_VOTERS,
} from "../../../src/base/limits.ts";
import type { ObservedStep } from "./checks.ts";
import type { NodeProcess } from "../node-process.ts";
import { check } from "../violation.ts";

/**
 * One timer each for the core, bootstrap, a drain, a handover, the end of an election, named-lock deadlines, idle
 * waiters and the scheduler's session, plus timers that are being replaced.
 */
const MAX_TIMERS = 11;

/** Allowance for uncommitted entries, which cannot be compacted. */
const UNCOMMITTED = 64;

export class BoundChecks {
  onStep({ machine, clock, mirror, core, operatorRequests }: NodeProcess, { effects, view }: ObservedStep): void {
    for (const { message } of effects.send) {
      if (message.kind !== "appendRequest") continue;
      const { length } = message.entries;
      check(length <= MAX_APPEND_ENTRIES, "bounds", () => `n${machine.position} sends ${length} entries in one append`);
    }
    const voters = view.configuration.voters.length;
    check(voters <= MAX_VOTERS, "bounds", () => `n${machine.position} counts ${voters} voters`);
    const { length } = view.history;
    check(length <= MAX_HISTORY, "bounds", () => `n${machine.position} remembers ${length} tenures`);
    const entries = mirror?.length ?? 0;
    const compactAfter = COMPACT_AFTER_ENTRIES + COMPACT_ENTRIES_PER_JOB * (core?.jobs.size ?? 0);
    check(
      view.lastIndex - view.commitIndex > UNCOMMITTED || entries < compactAfter + UNCOMMITTED,
      "bounds",
      () => `n${machine.position} has a log of ${entries} entries, of which all but a few are committed`,
    );
    // An operator request has a timer for each member that it is calling.
    const maxTimers = MAX_TIMERS + operatorRequests * (voters + view.configuration.learners.length + 1);
    check(clock.timers <= maxTimers, "bounds", () => `n${machine.position} has ${clock.timers} timers`);
  }
}
