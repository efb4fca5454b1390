/** Passes what the applications receive to the oracle, and measures how close each move of a lock was to an overlap. */
import type { JobRun } from "../../../src/features/jobs/api.ts";
import type { MachineClock } from "../engine/clocks.ts";
import { DEFAULT_LOCK, type Hold } from "../black-box/holds.ts";
import type { BlackBoxWorld } from "../black-box/world.ts";
import { Violation } from "../invariants/violation.ts";

/** The time from a holder's last deadline to the next grant. Infinity if every holder has released its lock. */
export type Margins = Record<"leadership" | "named", number>;

export class Ledger {
  /** The smallest so far. They are negative after an overlap. */
  readonly margins: Margins = { leadership: Infinity, named: Infinity };
  /** The holds that their applications have ended before the deadline. */
  readonly released = new Set<Hold>();
  /** The locks that have had more than one holder. */
  readonly moved = new Set<string>();
  readonly #world: BlackBoxWorld;
  /** By due time: the client that has started the occurrence, for as long as the group must remember it. */
  readonly #runs = new Map<number | undefined, string>();
  #firstDueAt: number | null = null;

  constructor(world: BlackBoxWorld) {
    this.#world = world;
  }

  /** The due time of the old holder's run, which the first caller chooses. */
  firstDueAt(proposal: number): number {
    return (this.#firstDueAt ??= proposal);
  }

  /** Returns nothing if the deadline, which is a reading of `clock`, has passed or violates a guarantee. */
  onDeadline(grant: Omit<Hold, "untilMs">, deadline: number, clock: MachineClock): Hold | undefined {
    const { holds, scheduler } = this.#world;
    const { nowMs } = scheduler;
    const untilMs = clock.whenMonotonic(deadline, nowMs);
    if (untilMs <= nowMs) return undefined;

    const previous = holds.latest.get(grant.lock);
    if (previous !== undefined && previous.client !== grant.client && !this.released.has(previous)) {
      const kind = grant.lock === DEFAULT_LOCK ? "leadership" : "named";
      this.margins[kind] = Math.min(this.margins[kind], nowMs - previous.untilMs);
    }

    try {
      const hold = holds.onGrant({ ...grant, untilMs }, nowMs);
      if (hold === previous) return hold;
      if (previous !== undefined && previous.client !== grant.client) this.moved.add(grant.lock);
      this.#world.log(-1, `${grant.client} acquires ${grant.lock || "leadership"} with token ${grant.token}`);
      return hold;
    } catch (error) {
      this.#world.fail(error);
      return undefined;
    }
  }

  onRelease(hold: Hold): void {
    const { nowMs } = this.#world.scheduler;
    if (hold.untilMs <= nowMs) return;
    hold.untilMs = nowMs;
    this.released.add(hold);
  }

  onJobStart({ dueAt }: JobRun, client: string): void {
    const earlier = this.#runs.get(dueAt);
    this.#runs.set(dueAt, client);
    if (earlier !== undefined) this.#world.fail(new Violation("job once", `${client} repeats the run of ${earlier}`));
  }

  /**
   * A new group may lack the records of recent runs (J5). Every member has stored that of the old holder's run.
   *
   * @param isInherited The founder was a member of the previous group, or has read that group's release.
   */
  onNewGroup(isInherited: boolean): void {
    for (const dueAt of this.#runs.keys()) if (!isInherited || dueAt !== this.#firstDueAt) this.#runs.delete(dueAt);
  }
}
