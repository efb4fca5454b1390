/** Plays one history, either without a fault or with one fault at one step. Must be called outside of microtasks. */
import { assert, present } from "../../../src/base/assert.ts";
import { namedLockTtlMs, usableLeaseMs } from "../../../src/core/lease/timing.ts";
import { assertOutsideMicrotasks } from "../engine/microtasks.ts";
import { DEFAULT_TIMING } from "../configuration/scenario.ts";
import { DEFAULT_LOCK, type Hold } from "../black-box/holds.ts";
import type { Pod } from "../black-box/pod.ts";
import type { Activity } from "../black-box/world.ts";
import { check, Violation } from "../invariants/violation.ts";
import { type Conditions, LEASE_FACTORS } from "./conditions.ts";
import { type Fault, type FaultName, FAULTS } from "./faults.ts";
import { HISTORIES, type History } from "./histories.ts";
import type { Margins } from "./ledger.ts";
import { Script } from "./script.ts";
import { describeStep, type Step } from "./steps.ts";

/** Outlasts every grant, so that a lock that has not moved by then no longer can move too early. */
const SETTLE_LIMIT_MS = 30_000;
/** The old holder returns in the end, and then has this long to act on its stale state. */
const RETURN_MS = 1_000;
const LONGEST_LEASE_MS = LEASE_FACTORS.stretched * DEFAULT_TIMING.leaseDurationMs;
/** A new leader may wait for the longest lease (L5), and then for the named locks of that lease (N5). */
const TAKEOVER_MS = LONGEST_LEASE_MS + namedLockTtlMs(LONGEST_LEASE_MS);
const RECOVERY_POLL_MS = 200;
/** The steps of this period after the last grant still belong to the history. */
const EPILOGUE_MS = 500;

export interface Variant extends Conditions {
  readonly history: string;
  readonly seed: number;
}

export interface Injection {
  /** An index into the steps of the play without a fault. Both plays are identical until then. */
  readonly step: number;
  readonly fault: FaultName;
}

export interface Outcome {
  readonly steps: readonly Step[];
  readonly margins: Margins;
  /** Whether another application acquired the old holder's lock before the faults ended. If not, little was at risk. */
  readonly hasMoved: boolean;
  readonly violation: Violation | null;
  readonly transcript: () => string;
}

/** Throws if a play without a fault does not put the old grant at risk. */
export function play(variant: Variant, injection: Injection | null): Outcome {
  assertOutsideMicrotasks();
  return new Play(variant, injection).run();
}

class Play {
  readonly #history: History;
  readonly #conditions: Conditions;
  readonly #script: Script;
  readonly #injection: Injection | null;
  readonly #steps: Step[] = [];
  #beganAtMs = Infinity;
  #isOver = false;
  #hasMoved: boolean | null = null;
  #faultEndMs = 0;
  /** Whether the Lease was released when a pod last wrote it. */
  readonly #hasSeenRelease = new Map<Pod, boolean>();

  constructor(variant: Variant, injection: Injection | null) {
    this.#history = present(HISTORIES[variant.history], `${variant.history} must be a history`);
    this.#conditions = variant;
    this.#script = new Script(this.#history, variant, variant.seed);
    this.#injection = injection;
    this.#script.stage.world.onActivity = (pod, activity) => this.#onActivity(pod, activity);
  }

  run(): Outcome {
    const script = this.#script;
    const { ledger, world } = script.stage;
    let violation: Violation | null = null;
    try {
      script.begin();
      this.#beganAtMs = script.stage.nowMs;
      this.#history.play(script);
      this.#settle();
      if (this.#injection === null) this.#assertMeaningful();
      else assert(script.isDisturbed, `the history must have a step ${this.#injection.step}`);
      this.#isOver = true;
      this.#hasMoved = ledger.moved.has(this.#oldHold.lock);
      this.#checkRecovery();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      violation = error;
    }
    return {
      steps: this.#steps,
      margins: ledger.margins,
      // An overlap ends the play early, and is a move too.
      hasMoved: this.#hasMoved ?? true,
      violation,
      transcript: () => world.transcript.text,
    };
  }

  get #oldHold(): Hold {
    return present(this.#script.oldHold, "the history must have begun");
  }

  /** Ends the faults, and requires a new deadline for each lock. Only an unsettled group may wait for the Lease. */
  #checkRecovery(): void {
    const script = this.#script;
    const { stage } = script;
    const { holds, lease } = stage.world;
    const wasSettled = this.#isSettled();
    script.heal();
    script.wait(RETURN_MS);

    // The wait counts from here, because a thawed follower may have renewed the Lease with a longer duration (G3).
    const groupWaitMs = wasSettled ? 0 : lease.durationMs;
    const limitMs = (groupWaitMs + TAKEOVER_MS) / (1 - DEFAULT_TIMING.clockDrift);
    const startMs = stage.nowMs;
    const endOf = (lock: string): number => Math.max(startMs, holds.latest.get(lock)?.untilMs ?? 0);
    const earlierEnds = [DEFAULT_LOCK, this.#oldHold.lock].map((lock) => ({ lock, endMs: endOf(lock) }));
    for (const { lock, endMs } of earlierEnds) {
      while (endOf(lock) <= endMs && stage.nowMs < startMs + limitMs) script.wait(RECOVERY_POLL_MS);
      const detail = (): string =>
        `${lock || "leadership"} is not granted within ${limitMs.toFixed(0)} ms of the last fault`;
      check(endOf(lock) > endMs, lock === DEFAULT_LOCK ? "liveness" : "named liveness", detail);
    }
  }

  /** Whether the old holder has been succeeded, the fault is over, and healthy pods hold both locks. */
  #isSettled(): boolean {
    const { stage } = this.#script;
    const isHeld = (lock: string): boolean => {
      const hold = stage.world.holds.latest.get(lock);
      return hold !== undefined && hold !== this.#oldHold && hold.untilMs > stage.nowMs && stage.isPresent(hold.client);
    };
    return stage.nowMs > this.#faultEndMs && isHeld(DEFAULT_LOCK) && isHeld(this.#oldHold.lock);
  }

  #settle(): void {
    const script = this.#script;
    // The fault may be injected in the meantime, and then starts the wait again.
    let faultEndMs;
    do {
      faultEndMs = this.#faultEndMs;
      script.until("both locks have moved", () => this.#isSettled(), SETTLE_LIMIT_MS);
      script.wait(EPILOGUE_MS);
    } while (faultEndMs !== this.#faultEndMs);
  }

  /** The script has already waited for each move of the history, and for another pod to acquire the old lock. */
  #assertMeaningful(): void {
    const { oldHold, oldTiming, promotedAtMs, stage } = this.#script;
    const { lease, absence } = this.#conditions;
    const { outwaitsGrant = [], isRecovered = false } = this.#history;
    assert(oldHold !== null && !stage.ledger.released.has(oldHold), "the old holder must not release its lock");
    assert(promotedAtMs >= this.#beganAtMs, "a new leader must take office");
    if (isRecovered) return;

    const fullEndMs = this.#beganAtMs + usableLeaseMs(namedLockTtlMs(oldTiming.leaseDurationMs), oldTiming.clockDrift);
    // An application receives a long grant in installments, so only one that keeps running sees its end.
    const grantEndMs = absence === "cut" ? oldHold.untilMs : fullEndMs;
    // The last renewal, and the round on which it rests (N3), may each be a heartbeat interval old.
    assert(grantEndMs > fullEndMs - 2 * oldTiming.heartbeatIntervalMs, "the old grant must have its full length");

    // The shorter grants outlast only the quicker histories.
    if (LEASE_FACTORS[lease] < LEASE_FACTORS.stretched) return;
    assert(promotedAtMs < grantEndMs || outwaitsGrant.includes(lease), "the old grant must outlast the last move");
  }

  #onActivity(pod: Pod, activity: Activity): void {
    const script = this.#script;
    const { stage } = script;
    script.onActivity(pod, activity);
    if (activity.kind === "event" && activity.event.kind === "founded")
      stage.ledger.onNewGroup(activity.event.withTicket === true || this.#hasSeenRelease.get(pod) === true);
    if (activity.kind === "leaseWrite") this.#hasSeenRelease.set(pod, script.isReleased);

    if (this.#beganAtMs === Infinity || this.#isOver || script.isDisturbed) return;
    const description = describeStep(activity);
    if (description === null) return;
    const atMs = stage.nowMs - this.#beganAtMs;
    const isTarget = this.#steps.length === this.#injection?.step;
    this.#steps.push({ atMs, pod: pod.name, kind: activity.kind, description, isCutOff: stage.isAbsent(pod) });
    if (!isTarget) return;

    const fault: Fault = FAULTS[this.#injection.fault];
    stage.world.log(pod.position, `FAULT: ${this.#injection.fault}, as ${pod.name} ${description}`);
    script.isDisturbed = true;
    this.#faultEndMs = stage.nowMs + fault.durationMs;
    fault.inject(stage, pod);
  }
}
