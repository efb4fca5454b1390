/**
 * Compares what the sidecars report in their metrics and logs with the true succession of holders.
 *
 * A follower cannot know of a crash before the lease expires. A pod may therefore omit one lease from a time without a
 * holder, counted from its start or from the last message that announced a holder to the pod, whichever is later. That
 * is the only tolerance, apart from the simulation's late timers. Times are compared on the pod's own clock.
 */
import { MAX_APPEND_ENTRIES } from "../../../src/base/limits.ts";
import type { FencingToken, HolderMs } from "../../../src/base/types.ts";
import type { Core } from "../../../src/core/raft/core.ts";
import type { CoreView } from "../../../src/core/raft/view.ts";
import { STARTING } from "../../../src/node/default-lock/status.ts";
import { NodeOverview } from "../../../src/node/services/overview.ts";
import type { ChangeCause } from "../../../src/ports/application.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import { isAppend } from "./appends.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { check } from "./violation.ts";
import type { CheckContext, ObservedStep } from "./checks.ts";

/** The lateness of a timer is exponentially distributed, and never reaches this many times its mean. */
const LATE_TIMER_MEANS = 40;
const TIMER_RESOLUTION_MS = 1;

/** A real status would advance the change index and wake long polls, so a check would alter the run. */
const NO_APPLICATION = {
  priority: () => 0,
  status: () => ({ ...STARTING, self: "", group: "", index: 0, leaseMs: 0, address: null, deadlineMonotonicNs: null }),
};

type EventOf<Kind> = Extract<NodeEvent, { readonly kind: Kind }>;

interface TrueTenure {
  readonly pod: Pod;
  readonly token: FencingToken;
  readonly term: number;
  readonly groupId: string;
  /** The previous tenure of any group, and whether it belongs to this one. */
  readonly previous: { readonly token: FencingToken; readonly isInGroup: boolean } | null;
  /** Null if several causes are true, as after a release that may not have been replicated. */
  readonly cause: ChangeCause | null;
  readonly isHandover: boolean | null;
  leaseEnd: HolderMs;
  end: "crashed" | "released" | "expired" | null;
}

/** What is known about one sidecar process. */
class Pod {
  readonly sidecar: NodeProcess;
  /** The total that the process last reported. */
  leaderlessMs = 0;
  /** Until when the announcements that it has received let it believe in a holder. */
  believesUntilMs = -Infinity;
  /** Its clock and its total at the start of the current time without a holder. Null if it has not run throughout. */
  vacancy: { readonly atMs: number; readonly leaderlessMs: number } | null = null;
  /** The least gap that it has to log for this tenure. */
  due: { readonly token: FencingToken; readonly gapMs: number } | null = null;
  logged: { readonly token: FencingToken; readonly groupId: string; readonly core: Core | null } | null = null;
  /** A recent time at which it knew of the logged tenure. */
  knewAtMs = 0;
  lastStep: { readonly view: CoreView; readonly event: number; readonly atMs: number } | null = null;
  /** The cause with which the lock has been passed to it in this term. */
  passed: { readonly term: number; readonly cause: ChangeCause } | null = null;
  /** The last message from a leader was a snapshot, which does not carry the cause of a handover. */
  lacksCause = false;
  /** The last append was full and ended with a claim, so the release of the previous claim is yet to arrive. */
  lacksRelease = false;
  /** Its own tenure whose start it has logged, and when another process acquired the lock after that. */
  own: { readonly token: FencingToken; supersededAt: HolderMs | null } | null = null;
  readonly #overview: NodeOverview;

  constructor(sidecar: NodeProcess) {
    this.sidecar = sidecar;
    this.#overview = new NodeOverview(sidecar.node, NO_APPLICATION);
  }

  get nowMs(): number {
    return this.sidecar.clock.monotonic();
  }

  /** A frozen or exiting pod observes nothing, and one that waits outside learns of holders only from the Lease. */
  get isObserving(): boolean {
    const { machine, closing, node } = this.sidecar;
    return !machine.paused && !closing && node.joining.refusal !== "waitingOutside";
  }

  scrape(): number {
    const before = this.leaderlessMs;
    const { leaderlessMs } = this.#overview.sample();
    this.leaderlessMs = leaderlessMs;
    this.expect(
      leaderlessMs >= before - TIMER_RESOLUTION_MS,
      () => `lowers its total from ${before} to ${leaderlessMs}`,
    );
    return leaderlessMs;
  }

  expect(condition: boolean, detail: () => string): void {
    check(condition, "monitoring", () => `n${this.sidecar.machine.position} ${detail()}`);
  }
}

export class MonitoringChecks {
  readonly #context: CheckContext;
  readonly #pods = new Map<NodeProcess, Pod>();
  /** The pods that have entered or left a group during the current event. */
  readonly #moved = new Set<Pod>();
  #latest: TrueTenure | null = null;
  #isVacant = false;

  constructor(context: CheckContext) {
    this.#context = context;
  }

  onCoreStart(sidecar: NodeProcess): void {
    const pod = this.#pods.get(sidecar) ?? new Pod(sidecar);
    this.#pods.set(sidecar, pod);
    pod.lastStep = null;
    pod.passed = null;
    this.#moved.add(pod);
  }

  onStep(sidecar: NodeProcess, step: ObservedStep): void {
    const pod = this.#pods.get(sidecar);
    if (pod === undefined) return;
    const { input, view, now } = step;
    this.#checkLogged(pod, step);
    this.#trackHolder(pod, step);

    const kind = input.kind === "message" ? input.message.kind : null;
    if (kind === "installSnapshot" || kind === "appendRequest") pod.lacksCause = kind === "installSnapshot";
    if (input.kind === "message" && input.message.kind === "appendRequest")
      pod.lacksRelease = input.message.entries[MAX_APPEND_ENTRIES - 1]?.kind === "claim";

    const isAnnouncement = input.kind === "message" && isAppend(input.message) && input.message.holding !== null;
    if (isAnnouncement || view.held !== null) {
      const leaseMs = Math.max(view.leaderLeaseMs, view.held === null ? 0 : view.held.end - now.holderMs);
      pod.believesUntilMs = Math.max(pod.believesUntilMs, now.monotonicMs + leaseMs);
    }
    if (view.current !== null && view.current.token !== pod.due?.token) pod.due = null;
  }

  onEvent(sidecar: NodeProcess, event: NodeEvent): void {
    const pod = this.#pods.get(sidecar);
    if (pod === undefined || sidecar.ended) return;
    if (event.kind === "tenureSeen") this.#checkChange(pod, event);
    else if (event.kind === "holding") this.#checkAcquisition(pod, event);
    else if (event.kind === "lapsed") checkLapse(pod, event);
    else if (event.kind === "groupOver" || event.kind === "removed") this.#moved.add(pod);
  }

  afterEvent(): void {
    for (const pod of this.#moved) if (!pod.sidecar.ended) pod.scrape();
    this.#moved.clear();

    const latest = this.#latest;
    if (latest === null) return;
    const { sidecar } = latest.pod;
    latest.end ??= sidecar.ended ? "crashed" : sidecar.clock.holder() >= latest.leaseEnd ? "expired" : null;
    if (latest.end === null) return;

    for (const pod of this.#pods.values()) {
      if (pod.sidecar.ended) this.#pods.delete(pod.sidecar);
      else if (!pod.isObserving) pod.vacancy = null;
      else if (!this.#isVacant) pod.vacancy = { atMs: pod.nowMs, leaderlessMs: pod.scrape() };
    }
    this.#isVacant = true;
  }

  #trackHolder(pod: Pod, { input, effects, view }: ObservedStep): void {
    const latest = this.#latest;
    const isReleased = effects.events.some(({ kind }) => kind === "released");
    if (latest?.pod === pod && latest.end === null) {
      if (view.held?.tenure.token === latest.token) latest.leaseEnd = view.held.end;
      else latest.end = isReleased ? "released" : "expired";
    }

    const isHandedOver = input.kind === "message" && input.message.kind === "handover" && view.role === "leader";
    const offer = input.kind === "reclaim" && isReleased ? input : isHandedOver ? input.message : null;
    const isNewOffer = offer !== null && (isReleased || pod.lastStep?.view.role !== "leader");
    if (isNewOffer && "cause" in offer && offer.cause !== undefined)
      pod.passed = { term: view.term, cause: offer.cause };
    pod.lastStep = { view, event: this.#context.scheduler.events, atMs: pod.nowMs };

    if (view.held !== null && effects.events.some(({ kind }) => kind === "holding")) this.#begin(pod, view.held);
  }

  #begin(holder: Pod, { tenure, end: leaseEnd }: NonNullable<CoreView["held"]>): void {
    const { token, term } = tenure;
    const { groupId } = holder.sidecar;
    const latest = this.#latest;
    const previous = latest === null ? null : { token: latest.token, isInGroup: latest.groupId === groupId };
    const passedCause = holder.passed?.term === term ? holder.passed.cause : null;
    holder.passed = null;

    const isCrash = latest?.end === "crashed";
    // A handover in a later term follows an election, which is a failover if the earlier handover was lost.
    const isSameTerm = latest?.term === term && previous?.isInGroup === true;
    const isPassed = latest?.end === "released" && isSameTerm && passedCause !== null;
    const causeInGroup = isCrash ? "failover" : isPassed ? passedCause : null;
    const cause = previous?.isInGroup === true ? causeInGroup : (passedCause ?? "bootstrap");
    const isHandover = isCrash ? false : isPassed ? true : null;
    this.#latest = { pod: holder, token, term, groupId, previous, cause, isHandover, leaseEnd, end: null };

    for (const pod of this.#pods.values()) {
      if (pod !== holder && pod.own !== null) pod.own.supersededAt ??= pod.sidecar.clock.holder();
      pod.due = pod.sidecar.ended ? null : { token, gapMs: this.#checkVacancy(pod) };
      pod.vacancy = null;
    }
    this.#isVacant = false;
  }

  /** Returns the part of the time without a holder that the pod must have counted. */
  #checkVacancy(pod: Pod): number {
    if (pod.vacancy === null) return 0;
    const { atMs, leaderlessMs } = pod.vacancy;
    const latenessMs = TIMER_RESOLUTION_MS + LATE_TIMER_MEANS * this.#context.swarm.lateTimerMs;
    const dueMs = Math.max(0, pod.nowMs - Math.max(atMs, pod.believesUntilMs) - latenessMs);
    const countedMs = pod.scrape() - leaderlessMs;
    const isCounted = countedMs >= dueMs - TIMER_RESOLUTION_MS;
    pod.expect(isCounted, () => `counts ${countedMs} of ${pod.nowMs - atMs} ms without a holder, not ${dueMs} or more`);
    return dueMs;
  }

  /** A batch may wait for the disk, so only a tenure that has outlasted the previous batch must be in the log. */
  #checkLogged(pod: Pod, { now }: ObservedStep): void {
    const { lastStep, logged } = pod;
    if (lastStep === null || lastStep.event === this.#context.scheduler.events) return;
    const { current, currentUntil, held } = lastStep.view;
    const isStillKnown = held === null ? now.monotonicMs < (currentUntil ?? 0) : now.holderMs < held.end;
    if (current === null || !isStillKnown) return;

    if (current.token === logged?.token) pod.knewAtMs = lastStep.atMs;
    const isLogged = (logged?.token ?? 0) >= current.token;
    pod.expect(isLogged || !this.#context.clocksInBound, () => `has not logged the tenure ${current.token}`);
  }

  #checkChange(pod: Pod, { token, leaderlessMs, handover, cause }: EventOf<"tenureSeen">): void {
    const { logged, due, knewAtMs, sidecar } = pod;
    const { groupId } = sidecar;
    pod.logged = { token, groupId, core: sidecar.core };
    pod.knewAtMs = pod.nowMs;
    pod.scrape();

    const describe = (): string =>
      `logs ${token} after ${leaderlessMs} ms, with the cause ${cause}, handover ${handover}`;
    if (leaderlessMs === null) {
      // A pod that has been removed from its group starts over when it is admitted again.
      const isFirst = logged === null || (logged.groupId === groupId && logged.core !== sidecar.core);
      return pod.expect(isFirst, () => `${describe()}, although it has seen ${logged?.token}`);
    }
    pod.expect(token !== logged?.token, () => `${describe()} for the second time`);
    const leastMs = due?.token === token ? due.gapMs : 0;
    const mostMs = pod.nowMs - knewAtMs;
    const isInRange = leaderlessMs >= leastMs - TIMER_RESOLUTION_MS && leaderlessMs <= mostMs + TIMER_RESOLUTION_MS;
    pod.expect(isInRange, () => `${describe()}, but the gap was ${leastMs} to ${mostMs} ms`);

    const truth = this.#latest;
    if (truth?.token !== token || truth.previous?.token !== logged?.token || !this.#canKnowCause) return;
    if (pod.lacksRelease) return;
    pod.expect((truth.isHandover ?? handover) === handover, () => `${describe()}, but that is untrue`);
    // The cause refers to the previous committed claim, whose pod may never have held the lock.
    const claimed = sidecar.lastView?.history.find((tenure) => tenure.token < token)?.token;
    if (claimed !== (truth.previous?.isInGroup === true ? truth.previous.token : undefined)) return;
    const isTrue = (truth.cause ?? cause) === cause || (cause === null && pod.lacksCause);
    pod.expect(isTrue, () => `${describe()}, but the cause was ${truth.cause}`);
  }

  /** The tiny limits of a simulation often separate a claim from the release of its predecessor. */
  get #canKnowCause(): boolean {
    const { maxAppendCharacters, maxAppendEntries, maxHistory } = this.#context.swarm.limits;
    return this.#context.clocksInBound && (maxAppendCharacters ?? maxAppendEntries ?? maxHistory) === undefined;
  }

  #checkAcquisition(pod: Pod, { token }: EventOf<"holding">): void {
    if (!this.#context.clocksInBound) return;
    pod.own = { token, supersededAt: null };
    pod.expect(token === this.#latest?.token, () => `logs the acquisition of ${token} after a later one`);
  }
}

/** The log must not suggest that the pod still led when its successor began. */
function checkLapse(pod: Pod, { token, expiredAgoMs = 0 }: EventOf<"lapsed">): void {
  const { own } = pod;
  if (own?.token !== token || own.supersededAt === null) return;
  const overlapMs = pod.sidecar.clock.holder() - expiredAgoMs - own.supersededAt;
  pod.expect(overlapMs <= TIMER_RESOLUTION_MS, () => `logs that ${token} lapsed ${overlapMs} ms into the next tenure`);
}
