/**
 * The state machine that owns every planned change of leader (docs/internals/handovers.md). A trigger submits an
 * intent. The machine prepares the target, has the application drained, seats the best successor and releases the lock.
 *
 * The machine is deterministic and performs no I/O. A wrong decision costs a change of leader but never mutual
 * exclusion, which rests on the drain and on the waits in src/core/raft.
 *
 * Invariants:
 * - The lock is released only after the drain has completed.
 * - Every intent is settled exactly once, and ends at most the tenure in which it was submitted.
 */
import { assert, unreachable } from "../../base/assert.ts";
import { TenureError } from "../../base/errors.ts";
import type { FencingToken, Now } from "../../base/types.ts";
import type { LeaseTiming } from "../lease/timing.ts";
import type { HandoverCause } from "../raft/message.ts";
import { CATCH_UP_LEASES, CAUSES, type Intent } from "./causes.ts";
import {
  activeSuccessor,
  avoidsFailedPod,
  canTakeOverNow,
  type Group,
  Preparation,
  targetError,
  unknownTarget,
} from "./successor.ts";

export type HandoverInput =
  | { readonly kind: "submit" | "withdraw"; readonly intent: Intent }
  /** `drained` and `released` complete an effect. `depart` lets a stopping pod, which waits after its drain, resign. */
  | { readonly kind: "tick" | "drained" | "released" | "depart" };

export type HandoverEffect =
  | { readonly kind: "seat"; readonly name: string }
  | { readonly kind: "drain"; readonly intent: Intent; readonly token: FencingToken }
  | { readonly kind: "resign"; readonly cause: HandoverCause; readonly to: string | null }
  | { readonly kind: "reclaim"; readonly cause: HandoverCause }
  /** The pod may report leadership again. */
  | { readonly kind: "finish" }
  | { readonly kind: "settle"; readonly intents: readonly Intent[]; readonly error: TenureError | null };

/** The state of the pod at the time of a step. */
export interface PodFacts {
  readonly now: Now;
  readonly isStopping: boolean;
  /** The token that a client with an ID last owned, if the pod is eligible. */
  readonly ownedToken: FencingToken | null;
  readonly hasActiveClient: boolean;
  /** How long a sync of the pod's disk currently takes. */
  readonly recentSyncMs: number;
}

/** Intents whose target is being prepared, while the application keeps working. */
interface Pending {
  readonly intents: [Intent, ...Intent[]];
  readonly token: FencingToken | null;
  readonly preparation: Preparation;
  readonly wasDraining: boolean;
}

/** The change of leader that has interrupted the application. */
interface Active {
  phase: "draining" | "parked" | "seating" | "releasing";
  cause: HandoverCause;
  readonly token: FencingToken | null;
  readonly intents: Intent[];
  /** The latest intent that named a successor. */
  choice: Intent | null;
  preparation: Preparation | null;
}

const ADVICE = "check its disk and its network connection";

export class HandoverMachine {
  readonly #group: Group;
  readonly #timing: LeaseTiming;
  #pending: Pending | null = null;
  #active: Active | null = null;
  #effects: HandoverEffect[] = [];

  constructor(group: Group, timing: LeaseTiming) {
    this.#group = group;
    this.#timing = timing;
  }

  /** When a wait times out. Until then, the machine needs a `tick` after each step of the core. Null without a wait. */
  get deadlineMs(): number | null {
    const deadlines = [this.#pending, this.#active].flatMap((each) => each?.preparation?.deadlineMs ?? []);
    return deadlines.length === 0 ? null : Math.min(...deadlines);
  }

  step(input: HandoverInput, pod: PodFacts): readonly HandoverEffect[] {
    this.#effects = [];
    this.#dispatch(input, pod);
    if (this.#pending !== null) this.#advancePending(this.#pending, pod);
    if (this.#active?.phase === "seating") this.#resignWhenReady(this.#active, pod);
    const pending = this.#pending;
    const active = this.#active;
    assert(active === null || (active.preparation !== null) === (active.phase === "seating"), "only seating waits");
    assert(active?.phase !== "parked" || pod.isStopping, "only a stopping pod waits after its drain");
    assert(active === null || pending?.intents[0].cause !== "priority", "a takeover never overlaps another handover");
    assert((this.deadlineMs ?? Infinity) > pod.now.monotonicMs, "every wait ends at its deadline");
    return this.#effects;
  }

  #dispatch(input: HandoverInput, pod: PodFacts): void {
    const active = this.#active;
    switch (input.kind) {
      case "submit":
        return this.#submit(input.intent, pod);
      case "withdraw":
        if (this.#pending?.intents[0] === input.intent) this.#reject("is no longer the best leader");
        if (active?.choice === input.intent && active.cause !== "transfer") active.choice = null;
        return;
      case "drained":
        assert(active?.phase === "draining", "a drain completes once");
        if (pod.isStopping) return this.#conclude(active, pod);
        if (!this.#shouldStayInPod(active, pod)) return this.#seatSuccessor(active, pod);
        active.phase = "releasing";
        return void this.#effects.push({ kind: "reclaim", cause: active.cause });
      case "depart":
        return active?.phase === "parked" ? this.#seatSuccessor(active, pod) : undefined;
      case "released":
        assert(active?.phase === "releasing", "a release completes once");
        return this.#conclude(active, pod);
      case "tick":
        return;
      default:
        unreachable(input);
    }
  }

  #submit(intent: Intent, pod: PodFacts): void {
    const { cause, target } = intent;
    const pending = this.#pending;
    const { leaseDurationMs } = this.#timing;
    const { isAutomatic = false, seat, log } = CAUSES[cause];
    if (isAutomatic && (pending ?? this.#active) !== null)
      return this.#settle([intent], unknownTarget("another handover is in progress"));
    if (target === null || log === undefined) return this.#admit(intent, pod);
    const error = targetError(this.#group, target, true, pod.now);
    if (error !== null) return this.#settle([intent], error);
    if (pending?.intents[0].cause === cause && pending.preparation.target === target)
      return void pending.intents.push(intent);
    this.#reject("had not caught up when another handover started; try again");
    const seatMs = seat === undefined ? 0 : leaseDurationMs;
    const preparation = this.#prepare(target, seatMs, CATCH_UP_LEASES * leaseDurationMs, pod);
    this.#pending = { intents: [intent], token: this.#heldToken(pod), preparation, wasDraining: this.#active !== null };
  }

  #advancePending({ intents, token, preparation, wasDraining }: Pending, pod: PodFacts): void {
    const { isAutomatic = false, log } = CAUSES[intents[0].cause];
    const isOvertaken = this.#active !== null && !wasDraining;
    if (this.#heldToken(pod) !== token) {
      this.#pending = null;
      return this.#settle(intents, tenureEnded());
    }

    const readiness = preparation.advance(this.#group, pod.now);
    if (isOvertaken && (isAutomatic || readiness === "catchingUp"))
      return this.#reject("had not caught up when another handover started; try again");
    // A drain that is running waits for the log of its target when it ends.
    if (readiness === "seating" || (readiness === "catchingUp" && this.#active === null)) return;
    if (readiness === "unseated")
      return this.#reject(`is a learner and could not be promoted; ${ADVICE}, and that no voter is down`);
    const seconds = (CATCH_UP_LEASES * this.#timing.leaseDurationMs) / 1_000;
    if (readiness === "lagging" && log === "required")
      return this.#reject(`has not caught up with the leader's log in ${seconds} s; ${ADVICE}`);

    this.#pending = null;
    for (const intent of intents) this.#admit(intent, pod);
  }

  /** Starts the drain, or joins the one that is running. */
  #admit(intent: Intent, pod: PodFacts): void {
    const { cause, target } = intent;
    const token = this.#active?.token ?? this.#heldToken(pod);
    // A pod that stops hands its Raft leadership over even if it does not hold the lock.
    if (token === null && cause !== "signal") return this.#settle([intent], tenureEnded());
    const error = CAUSES[cause].log === undefined ? null : targetError(this.#group, target, false, pod.now);
    if (error !== null) return this.#settle([intent], error);
    if (this.#active === null && token !== null) this.#effects.push({ kind: "drain", intent, token });
    const phase = token === null ? "parked" : "draining";
    this.#active ??= { phase, cause, token, intents: [], choice: null, preparation: null };
    this.#join(this.#active, intent, pod);
  }

  #join(active: Active, intent: Intent, pod: PodFacts): void {
    const { cause, target } = intent;
    const isRedirected = target !== null && target !== active.choice?.target;
    if (active.phase === "releasing" && cause === "transfer" && isRedirected)
      return this.#settle([intent], tenureEnded());
    active.intents.push(intent);
    if (CAUSES[cause].precedence > CAUSES[active.cause].precedence) active.cause = cause;
    if (target !== null && CAUSES[cause].isTargetAdvisory !== true) active.choice = intent;
    if (active.phase === "parked") this.#conclude(active, pod);
    else if (active.phase === "seating" && (isRedirected || cause === "signal")) this.#seatSuccessor(active, pod);
  }

  /** Whether to remain the Raft leader, which claims the lock again for another process if the pod is eligible. */
  #shouldStayInPod({ cause, token, choice, intents }: Active, { ownedToken, hasActiveClient, now }: PodFacts): boolean {
    const group = this.#group;
    // An election would only interrupt the named locks. The core resigns by itself once a successor appears.
    if (cause === "ineligible") return group.transferTarget(null, now) === null;

    const mayStay = CAUSES[cause].mayStayInPod === true && intents.every(({ mustLeavePod }) => mustLeavePod !== true);
    if (!mayStay || choice !== null || ownedToken !== token) return false;
    // A lease that ran short because a voter has failed recovers by itself. A handover would discard that recovery.
    const isRecovering = group.configuration.voters.length === 1 || (group.ticketPlan(now)?.revoke.length ?? 0) > 0;
    if (cause === "expiry" && isRecovering) return true;
    // In any other pod, such a client would miss its deadline in the same way.
    if (intents.every(({ isOwnerLate }) => isOwnerLate === true)) return true;
    // Anonymous requests in another pod may be only a health check, so they do not outrank an active client here.
    return activeSuccessor(group, hasActiveClient ? "identified" : "any", now) === null;
  }

  /**
   * No pod leads from here on, so only an operator's choice is worth a wait for its log. A learner that outranks the
   * voters gets one heartbeat interval for its promotion. That timeout cannot undo a promotion, and a handover waits
   * for it to commit, so none is started on a disk that is too slow to finish in time. Only a healthy learner is worth
   * a longer wait, if the alternative is a pod that has already failed.
   */
  #seatSuccessor(active: Active, pod: PodFacts): void {
    const { heartbeatIntervalMs, leaseDurationMs } = this.#timing;
    const catchUpMs = CATCH_UP_LEASES * leaseDurationMs;
    const chosen = this.#chosen(active, pod);
    const learner = chosen === null ? this.#group.preferredLearner(pod.now) : null;
    const preferred = this.#offeredTo(active, pod);

    active.phase = "seating";
    active.preparation = null;
    if (preferred !== null) active.preparation = this.#prepare(preferred, heartbeatIntervalMs, 0, pod);
    else if (chosen !== null && CAUSES[active.cause].log === "required" && !pod.isStopping)
      active.preparation = this.#prepare(chosen, 0, leaseDurationMs, pod);
    else if (learner !== null && !pod.isStopping && avoidsFailedPod(this.#group, learner.name, pod.now))
      active.preparation = this.#prepare(learner.name, catchUpMs, catchUpMs, pod);
    else if (learner !== null && pod.recentSyncMs <= heartbeatIntervalMs)
      active.preparation = this.#prepare(learner.name, heartbeatIntervalMs, 0, pod);
  }

  #resignWhenReady(active: Active, pod: PodFacts): void {
    const preferred = this.#offeredTo(active, pod);
    if (preferred !== null && !canTakeOverNow(this.#group, preferred, pod.now)) {
      if (pod.now.monotonicMs >= (active.preparation?.deadlineMs ?? -Infinity)) this.#conclude(active, pod);
      return;
    }

    const readiness = active.preparation?.advance(this.#group, pod.now);
    if (readiness === "seating" || readiness === "catchingUp") return;
    active.phase = "releasing";
    active.preparation = null;
    this.#effects.push({ kind: "resign", cause: active.cause, to: this.#chosen(active, pod) });
  }

  /** The pod to which an unused tenure is offered, unless something else requires that tenure to end. */
  #offeredTo({ intents, token }: Active, pod: PodFacts): string | null {
    const mayKeepLock = intents.length === 1 && !pod.isStopping && this.#heldToken(pod) === token;
    return mayKeepLock ? (intents[0]?.preferred ?? null) : null;
  }

  /** A stopping pod keeps its cause and its target, because it may have to resign later, or again. */
  #conclude(active: Active, { isStopping }: PodFacts): void {
    active.phase = "parked";
    if (!isStopping) {
      this.#active = null;
      this.#effects.push({ kind: "finish" });
    }
    this.#settle(active.intents.splice(0), null);
  }

  /** The named successor, if it can still take over. Otherwise any voter is faster than an election. */
  #chosen({ choice }: Active, { now }: PodFacts): string | null {
    const to = choice?.target ?? null;
    return to === null || this.#group.transferTarget(to, now) === null ? null : to;
  }

  #prepare(name: string, seatMs: number, logMs: number, { now }: PodFacts): Preparation {
    if (seatMs > 0) this.#effects.push({ kind: "seat", name });
    return new Preparation(name, seatMs, logMs, this.#timing, now);
  }

  #heldToken({ now }: PodFacts): FencingToken | null {
    return this.#group.lockView(now).held?.tenure.token ?? null;
  }

  /** Fails the pending intents, if any, because of a problem with their target. */
  #reject(problem: string): void {
    const pending = this.#pending;
    this.#pending = null;
    if (pending !== null) this.#settle(pending.intents, unknownTarget(`"${pending.preparation.target}" ${problem}`));
  }

  #settle(intents: readonly Intent[], error: TenureError | null): void {
    this.#effects.push({ kind: "settle", intents, error });
  }
}

function tenureEnded(): TenureError {
  return new TenureError("not_holder", "this pod does not hold the lock; its tenure ended before the handover started");
}
