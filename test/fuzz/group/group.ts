/**
 * A small group of cores driven by fast-check. It deliberately shares no code with test/simulation.
 *
 * Each member's clock has its own rate within the drift bound. Applications rely on their last deadline even after
 * their sidecar has crashed. `check` runs after each command and throws if an invariant is violated.
 */
import { present } from "../../../src/base/assert.ts";
import { holderMs, type Member, type MemberId, monotonicMs, type Now } from "../../../src/base/types.ts";
import { Core } from "../../../src/core/raft/core.ts";
import type { Input } from "../../../src/core/raft/effect.ts";
import type { Message } from "../../../src/core/raft/message.ts";
import { memberAt, TOKEN_BASE } from "../../support/cluster.ts";
import { FOREVER } from "../../support/timing.ts";
import { Disk, initialSnapshot, commonLog } from "./disk.ts";
import { InvariantChecker } from "./invariants.ts";

export const TIMING = { leaseDurationMs: 1_000, clockDrift: 0.1, heartbeatIntervalMs: 100 } as const;
/** Mostly the extremes of the drift bound, because a slow holder among fast voters has no margin to spare. */
const RATES = [0.9, 1.1, 1.1, 0.9, 1];

interface Pod {
  readonly member: Member;
  readonly rate: number;
  /** The total suspension time on the pod's own clock, during which CLOCK_MONOTONIC was stopped. */
  asleepMs: number;
  core: Core | null;
  readonly disk: Disk;
  /** Whether a committed configuration has removed the member, which then never restarts. */
  isRemoved: boolean;
}

interface InFlightMessage {
  readonly from: Member;
  readonly to: MemberId;
  readonly message: Message;
}

export class Group {
  readonly pods: Pod[] = [];
  readonly inFlight: InFlightMessage[] = [];
  readonly #cut = new Set<string>();
  readonly invariants = new InvariantChecker();
  #starts = 0;
  nowMs = 0;
  /** Coverage counters, so that the test can verify that each kind of event occurred. */
  readonly counters = { tenures: 0, snapshotsSent: 0, changes: 0, crashes: 0, handovers: 0, removals: 0 };

  /** @param logs the length of each initial member's prefix of the common log */
  constructor(logs: readonly number[]) {
    const initialMembers = logs.map((_, position) => memberAt(position));
    const base = initialSnapshot({ voters: initialMembers, learners: [] });
    // Members without entries also start in term 1, so that the term cannot get a second leader.
    const pastTerm = Math.max(...logs) === 0 ? 0 : 1;
    for (const length of logs) this.#add(new Disk(base, commonLog(length), pastTerm));
  }

  #add(disk: Disk): Pod {
    const position = this.pods.length;
    const rate = RATES[position % RATES.length] ?? 1;
    const pod: Pod = { member: memberAt(position), rate, asleepMs: 0, core: null, disk, isRemoved: false };
    this.pods.push(pod);
    this.start(pod);
    return pod;
  }

  now({ rate, member, asleepMs }: Pod): Now {
    // Each clock also has a different origin.
    const ms = 1_000 * Number(member.name.slice(1)) + this.nowMs * rate;
    return { monotonicMs: monotonicMs(ms - asleepMs), holderMs: holderMs(ms) };
  }

  start(pod: Pod): void {
    if (pod.core !== null || pod.isRemoved) return;
    const { disk, member } = pod;
    this.#starts += 1;
    pod.core = new Core({
      self: member,
      timing: TIMING,
      priority: 0,
      seed: this.#starts,
      base: disk.snapshot,
      tokenBase: TOKEN_BASE,
      lock: disk.snapshot.lock,
      removed: disk.snapshot.removed,
      hardState: disk.hardState,
      entries: disk.entries,
      bootedAt: this.now(pod),
      groupLeaseEnd: FOREVER,
    });
  }

  /** Messages to the pod are lost, but messages that it has sent still arrive. */
  crash(pod: Pod): void {
    if (pod.core === null) return;
    this.counters.crashes += 1;
    pod.core = null;
    for (let at = this.inFlight.length - 1; at >= 0; at -= 1) {
      if (this.inFlight[at]?.to === pod.member.id) this.inFlight.splice(at, 1);
    }
  }

  step(pod: Pod, input: Input): void {
    if (pod.core === null) return;
    const effects = pod.core.step(input, this.now(pod));
    pod.disk.write(effects);
    if (input.kind === "message" && input.message.kind === "handover") this.#checkLeader(pod, input.from.id);
    for (const { to, message } of effects.send) {
      if (message.kind === "installSnapshot") this.counters.snapshotsSent += 1;
      if (!this.#cut.has(`${pod.member.name} ${to.name}`)) this.inFlight.push({ from: pod.member, to: to.id, message });
    }
    for (const entry of effects.apply) this.invariants.onCommit(entry);
    for (const event of effects.events) {
      if (event.kind === "holding") this.invariants.onTenure(event.tenure.token);
      if (event.kind === "holding") this.counters.tenures += 1;
      if (event.kind === "configurationCommitted") this.counters.changes += 1;
      if (event.kind === "transferStarted") this.counters.handovers += 1;
      if (event.kind === "removed") pod.isRemoved = true;
    }
    const last = effects.persist?.entries.at(-1);
    if (pod.isRemoved) {
      this.counters.removals += 1;
      pod.core = null;
    } else if (last !== undefined) this.step(pod, { kind: "persisted", index: last.index, term: last.term });
  }

  /** Delivers the message at this queue position, if any. With `keep`, it stays queued as a duplicate. */
  deliver(at: number, keep: boolean): void {
    const flight = this.inFlight[at];
    if (flight === undefined) return;
    if (!keep) this.inFlight.splice(at, 1);
    const pod = this.pods.find(({ member }) => member.id === flight.to);
    if (pod !== undefined) this.step(pod, { kind: "message", from: flight.from, message: flight.message });
  }

  settle(most: number): void {
    for (let left = most; left > 0 && this.inFlight.length > 0; left -= 1) this.deliver(0, false);
  }

  /** Advances true time with punctual timers and no message latency. */
  run(durationMs: number): void {
    const untilMs = this.nowMs + durationMs;
    for (;;) {
      this.settle(200);
      const [first] = this.pods
        .filter(({ core }) => core !== null)
        .map((pod) => ({ pod, atMs: this.nowMs + this.#waitMs(pod) }))
        .sort((left, right) => left.atMs - right.atMs);
      if (first === undefined || first.atMs > untilMs) break;
      this.nowMs = first.atMs;
      this.step(first.pod, { kind: "tick" });
      this.check();
    }
    this.nowMs = untilMs;
  }

  /** Advances true time without timers or message delivery, as if all machines were paused, and then ticks. */
  pause(durationMs: number): void {
    this.nowMs += durationMs;
    for (const pod of this.pods) this.step(pod, { kind: "tick" });
  }

  /** Suspends the machine of one pod while the others keep running. */
  suspend(pod: Pod, durationMs: number): void {
    const { core } = pod;
    pod.core = null;
    this.run(durationMs);
    pod.core = core;
    // Slightly less, so that rounding does not turn its clock back.
    pod.asleepMs += durationMs * pod.rate * (1 - 1e-9);
  }

  #waitMs(pod: Pod): number {
    const now = this.now(pod);
    const wakeAt = present(pod.core, "the pod must be running").wakeAt(now);
    // Slightly later, so that rounding does not wake it too early again and again.
    return Math.max(0, (wakeAt - now.monotonicMs) / pod.rate) + 1e-6;
  }

  cut(from: Pod, to: Pod): void {
    this.#cut.add(`${from.member.name} ${to.member.name}`);
  }

  heal(): void {
    this.#cut.clear();
  }

  /** Creates a pod with the committed state of `leader`, and proposes it as a learner. */
  join(leader: Pod): void {
    if (leader.core === null || this.pods.length > 7 || !leader.core.mayChange(this.now(leader))) return;
    const { member } = this.#add(new Disk(leader.core.snapshot(), [], 0));
    this.step(leader, { kind: "change", change: { kind: "addLearner", member } });
  }

  #checkLeader(pod: Pod, from: MemberId | null): void {
    const view = pod.core?.view(this.now(pod));
    if (view?.role === "leader") this.invariants.onLeader(pod.member.id, view.term, from);
  }

  check(): void {
    for (const pod of this.pods) {
      const now = this.now(pod);
      this.#checkLeader(pod, null);
      const end = pod.core?.view(now).held?.end;
      if (end !== undefined) this.invariants.onDeadline(pod.member.name, this.nowMs + (end - now.holderMs) / pod.rate);
    }
    this.invariants.checkExclusion(this.nowMs);
  }
}
