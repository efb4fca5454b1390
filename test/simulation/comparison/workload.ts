/**
 * A workload as the chart deploys it, on one version and with the default settings apart from the lease duration. It
 * measures what its applications experience. Call its methods outside of microtasks; see microtasks.ts.
 */
import { present } from "../../../src/base/assert.ts";
import { parseHostPort } from "../../../src/base/host-port.ts";
import { namedLockTtlMs } from "../../../src/core/lease/timing.ts";
import type { PeerAddress } from "../../../src/ports/discovery.ts";
import { faultless } from "../configuration/faultless.ts";
import { LinkFaults } from "../faults/link-faults.ts";
import { type ClusterNode, createNodes, type Labels } from "../engine/locations.ts";
import { CONNECTION_TIMEOUT_MS } from "../engine/ports/transport-port.ts";
import { Prng } from "../engine/prng.ts";
import { DEFAULT_TIMING, LONGEST_DEFAULT_GROUP_LEASE_MS, scaledTiming } from "../configuration/scenario.ts";
import { drawSwarm } from "../configuration/swarm.ts";
import type { Release } from "../black-box/current.ts";
import { DEFAULT_LOCK } from "../black-box/holds.ts";
import type { Pod } from "../black-box/pod.ts";
import { BlackBoxWorld } from "../black-box/world.ts";
import { Application, SHARED_LOCK, Tally } from "./application.ts";

export type Kind = "pods" | "witnesses" | "locksOnly";

export interface Shape extends Readonly<Record<Kind, number>> {
  /** The bound of the pods that can lead. Their applications then use no named locks, as they may wait outside. */
  readonly maxMembers?: number;
  /** The nodes take turns in receiving a new pod. By default, each pod has its own node, and no location. */
  readonly nodes?: { readonly count: number; readonly zones: number; readonly labels: Labels };
  readonly leaseMs: number;
  readonly apiLatencyMs: number;
  /** Whether the applications use named locks and a scheduled job. */
  readonly hasLocks: boolean;
  /**
   * What the application of a deleted pod does. It exits before its native sidecar gets SIGTERM, or works until it is
   * killed, or releases its locks when a plain sidecar drains them, or ignores that drain.
   */
  readonly onDeletion: "exits" | "lingers" | "drains" | "ignoresDrain";
}

/** What the applications have experienced during some events, and until they had recovered. */
export interface Cost {
  /** The time in which the workload has had a pod that could lead, but no application has led. */
  readonly leaderlessMs: number;
  /** The time in which an application has lacked its own named lock, or no application has had the shared one. */
  readonly locklessMs: number;
  readonly lostLeadership: number;
  readonly lostLocks: number;
  readonly repeatedJobs: number;
  /** The time in which a pod has not been ready. */
  readonly unreadyMs: number;
  /** The time in which a deleted pod has still been running. */
  readonly stoppingMs: number;
  readonly tenures: number;
  readonly messages: number;
  readonly apiRequests: number;
}

export interface Instance {
  readonly kind: Kind;
  readonly pod: Pod;
  readonly address: PeerAddress;
  readonly node: ClusterNode;
  application: Application | null;
  /** When the Service stops listing the pod. */
  listedUntilMs: number;
  isGone: boolean;
}

const range = (first: number, length: number): readonly number[] => Array.from({ length }, (_, at) => first + at);
const SLOTS = { pods: range(0, 24), witnesses: range(24, 8), locksOnly: range(32, 8) };
const NAME_PREFIXES = { pods: "pods", witnesses: "simulated-witness", locksOnly: "locksonly" };
const SLOT_COUNT = Object.values(SLOTS).flat().length;
const NO_TIMES = { leaderlessMs: 0, locklessMs: 0, unreadyMs: 0, stoppingMs: 0 };
const STEP_MS = 100;
const LATENCY_MS = 0.5;
const DRAIN_TIMEOUT_MS = 10_000;
/** The time that the kubelet takes to notice the exit of an application, and to signal its native sidecar. */
const SIGNAL_DELAY_MS = 300;
/** How long DNS lists a pod that has exited, and one whose node has died. */
const LISTED_MS = { exited: 3_000, lost: 340_000 };
/** Outlasts a pledge and the election of a witness with the default lease, so that every fault has had its effect. */
const SETTLE_MS = 15_000;
/** Outlasts every group lease. */
const LONGEST_WAIT_MS = LONGEST_DEFAULT_GROUP_LEASE_MS + 60_000;

export class Workload {
  readonly world: BlackBoxWorld;
  /** The number of replicas of each kind. */
  readonly wanted: Record<Kind, number>;
  /** The pods that are neither deleted nor lost, the oldest first. */
  readonly live: Record<Kind, readonly Instance[]> = { pods: [], witnesses: [], locksOnly: [] };
  readonly #shape: Shape;
  readonly #instances: Instance[] = [];
  readonly #tally = new Tally();
  readonly #links: LinkFaults;
  readonly #dnsOrder: Prng;
  /** The undo actions of the active cuts. */
  readonly #cuts: (() => void)[] = [];
  /** When the last action that has been scheduled with `after` is due. */
  #busyUntilMs = 0;
  #times = { ...NO_TIMES };
  readonly #nodes: ClusterNode[];

  /** @param seed determines the latencies, the clocks and the election timeouts */
  constructor(shape: Shape, release: Release, seed: number) {
    const prng = new Prng(seed);
    const timing = scaledTiming(DEFAULT_TIMING, shape.leaseMs / DEFAULT_TIMING.leaseDurationMs);
    const swarm = {
      ...faultless(drawSwarm(prng), [{ timing, priority: 0 }], LATENCY_MS),
      replicas: SLOT_COUNT,
      drainTimeoutMs: DRAIN_TIMEOUT_MS,
      // The transport's backoff is an eighth of this, which is then the shipped one.
      unitMs: 8_000,
    };
    this.world = new BlackBoxWorld(prng, swarm, timing, release);
    this.world.apiDelayMs = shape.apiLatencyMs / 2;
    this.#dnsOrder = new Prng(seed);
    this.wanted = { pods: shape.pods, witnesses: shape.witnesses, locksOnly: shape.locksOnly };
    this.#shape = shape;
    const { count = SLOT_COUNT, zones = SLOT_COUNT, labels = "none" } = shape.nodes ?? {};
    this.#nodes = createNodes(count, zones, labels);
    const { scheduler, network, listeners, machines, transcript } = this.world;
    const undoLater = (undo: () => void): boolean => this.#cuts.push(undo) > 0;
    this.#links = new LinkFaults({ scheduler, prng, network, listeners, machines, transcript, undoLater });
    for (const pod of machines) pod.hasApplication = false;
  }

  /** Runs the action, everything that it schedules, and the recovery. */
  measure(action: () => void): Cost {
    const tally = this.#tally;
    this.#times = { ...NO_TIMES };
    [tally.lostLeadership, tally.lostLocks, tally.repeatedJobs] = [0, 0, 0];
    const { scheduler, holds, sent } = this.world;
    [holds.tenures, sent.messages, sent.apiRequests] = [0, 0, 0];
    const settleMs = Math.max(SETTLE_MS, 2 * namedLockTtlMs(this.#shape.leaseMs));
    const settle = (): void => this.#runWhile(() => scheduler.nowMs < this.#busyUntilMs + settleMs);
    this.after(0, action);
    settle();
    const limitMs = scheduler.nowMs + LONGEST_WAIT_MS;
    if (this.#isLeaderless || this.#isLockless) {
      this.#runWhile(() => (this.#isLeaderless || this.#isLockless) && scheduler.nowMs < limitMs);
      this.#busyUntilMs = scheduler.nowMs;
      settle();
    }
    const { lostLeadership, lostLocks, repeatedJobs } = tally;
    return { ...this.#times, lostLeadership, lostLocks, repeatedJobs, tenures: holds.tenures, ...sent };
  }

  after(delayMs: number, action: () => void): void {
    const { scheduler } = this.world;
    this.#busyUntilMs = Math.max(this.#busyUntilMs, scheduler.nowMs + delayMs);
    scheduler.after(delayMs, action);
  }

  add(kind: Kind, name = `${NAME_PREFIXES[kind]}-${this.#instances.length}`): void {
    const { machines, timing } = this.world;
    const isFree = (pod: Pod): boolean =>
      !pod.paused && this.#instances.every((each) => each.pod !== pod || each.isGone);
    const pod = present(
      machines.find((each) => SLOTS[kind].includes(each.position) && isFree(each)),
      "a slot must be free",
    );
    pod.name = name;
    const node = present(this.#nodes[this.#instances.length % this.#nodes.length], "a node must exist");
    pod.node = node;
    pod.options = {
      maxMembers: kind === "pods" ? (this.#shape.maxMembers ?? null) : null,
      witness: kind === "witnesses",
      locksOnly: kind === "locksOnly",
      groupLeaseDurationMs: null,
      applicationTimeoutMs: 10 * timing.leaseDurationMs,
      renewalTimeoutMs: 2 * timing.leaseDurationMs,
      hasGracePeriod: true,
      addresses: () => Promise.resolve(this.#dnsOrder.shuffled(this.#listed())),
    };
    const address = present(parseHostPort(pod.address), "the address must be valid");
    const listedUntilMs = kind === "witnesses" ? 0 : Infinity;
    const instance: Instance = { kind, pod, address, node, application: null, listedUntilMs, isGone: false };
    this.#instances.push(instance);
    this.live[kind] = [...this.live[kind], instance];
    pod.start();
    this.#startApplication(instance);
  }

  /** Starts the missing pods. */
  fill(...kinds: readonly Kind[]): void {
    for (const kind of kinds) while (this.live[kind].length < this.wanted[kind]) this.add(kind);
  }

  /** Sends SIGTERM, and kills the pods that are still running after the grace period. */
  delete(instances: readonly Instance[], graceMs: number): void {
    const { scheduler } = this.world;
    const { onDeletion } = this.#shape;
    const drainMs = onDeletion === "drains" || onDeletion === "ignoresDrain" ? DRAIN_TIMEOUT_MS : 0;
    for (const instance of this.#forget(instances)) {
      const { pod, application } = instance;
      const remove = (): void => this.#remove(instance);
      if (application !== null) application.isCooperative = false;
      if (onDeletion === "exits") application?.exit();
      if (onDeletion === "drains") scheduler.after(2 * SIGNAL_DELAY_MS, () => application?.exit());
      scheduler.after(onDeletion === "exits" ? SIGNAL_DELAY_MS : 0, () => {
        if (!instance.isGone) pod.terminate(remove, drainMs);
      });
      scheduler.after(graceMs, remove);
    }
  }

  /** The nodes of these pods die. No connection is closed, so the peers notice only by a timeout. */
  lose(instances: readonly Instance[]): void {
    for (const instance of this.#forget(instances)) {
      this.#end(instance, LISTED_MS.lost);
      instance.pod.lose();
      this.after(CONNECTION_TIMEOUT_MS, () => undefined);
    }
  }

  /** Kills the pods. As in a StatefulSet, each replacement has the same name, but a new address and an empty disk. */
  replaceUnderSameName(instances: readonly Instance[], delayMs: number): void {
    for (const instance of this.#forget(instances)) {
      const { name } = instance.pod;
      this.#remove(instance);
      this.after(delayMs, () => this.add(instance.kind, name));
    }
  }

  /** Kills the sidecar, which the kubelet restarts after the given time. */
  crash(instance: Instance, durationMs: number): void {
    instance.pod.kill("kept");
    this.#laterIfLive(instance, durationMs, () => instance.pod.start());
  }

  crashApplication(instance: Instance, durationMs: number): void {
    instance.application?.kill();
    instance.application = null;
    this.#laterIfLive(instance, durationMs, () => this.#startApplication(instance));
  }

  stall({ pod }: Instance, durationMs: number): void {
    const { listeners } = this.world;
    pod.pause();
    if (durationMs > CONNECTION_TIMEOUT_MS) {
      this.after(CONNECTION_TIMEOUT_MS, () => {
        for (const other of listeners)
          other?.sidecar.machine.whenAwake(other.sidecar, () => other.timeOut(pod.position));
      });
    }
    this.after(durationMs, () => pod.resume());
  }

  /** Disconnects the pod from its peers until the network heals. */
  isolate({ pod }: Instance): void {
    this.#links.cut(this.#links.isolation(pod), 0);
  }

  /** Drops the messages from one kind of pod to another until the network heals, also for future pods. */
  cut(from: Kind, to: Kind): void {
    const links = SLOTS[from].flatMap((sender) => SLOTS[to].map((receiver) => [sender, receiver] as const));
    this.#links.cut(links, 0);
  }

  heal(): void {
    for (const undo of this.#cuts.splice(0)) undo();
  }

  cutFromApi(durationMs: number, pods = this.world.machines): void {
    for (const pod of pods) pod.apiCuts += 1;
    this.after(durationMs, () => {
      for (const pod of pods) pod.apiCuts -= 1;
    });
  }

  get #isLeaderless(): boolean {
    return this.live.pods.length > 0 && !this.#isHeld(DEFAULT_LOCK);
  }

  get #isLockless(): boolean {
    const users = [...this.live.pods, ...this.live.locksOnly].filter(({ kind }) => this.#hasLocks(kind));
    const lacksOwn = ({ pod, application }: Instance): boolean => application?.holds(pod.name) !== true;
    return users.length > 0 && (users.some(lacksOwn) || !this.#isHeld(SHARED_LOCK));
  }

  #hasLocks(kind: Kind): boolean {
    return this.#shape.hasLocks && (kind === "locksOnly" || this.#shape.maxMembers === undefined);
  }

  #isHeld(lock: string): boolean {
    return this.#instances.some(({ application }) => application?.holds(lock) === true);
  }

  #listed(): readonly PeerAddress[] {
    const { nowMs } = this.world.scheduler;
    return this.#instances.filter(({ listedUntilMs }) => nowMs < listedUntilMs).map(({ address }) => address);
  }

  #startApplication(instance: Instance): void {
    const usage = { leads: instance.kind === "pods", hasLocks: this.#hasLocks(instance.kind) };
    if (instance.kind === "witnesses") return;
    instance.application ??= new Application(this.world, instance.pod, usage, this.#tally);
  }

  #laterIfLive(instance: Instance, delayMs: number, action: () => void): void {
    this.after(delayMs, () => this.live[instance.kind].includes(instance) && action());
  }

  /** Returns the pods that were still live. */
  #forget(instances: readonly Instance[]): readonly Instance[] {
    const wereLive = instances.filter((instance) => this.live[instance.kind].includes(instance));
    for (const { kind } of wereLive) this.live[kind] = this.live[kind].filter((each) => !wereLive.includes(each));
    return wereLive;
  }

  #remove(instance: Instance): void {
    if (instance.isGone) return;
    instance.pod.kill("deleted");
    this.#end(instance, LISTED_MS.exited);
  }

  #end(instance: Instance, listedMs: number): void {
    instance.isGone = true;
    instance.listedUntilMs = Math.min(instance.listedUntilMs, this.world.scheduler.nowMs + listedMs);
    instance.application?.kill();
  }

  #runWhile(condition: () => boolean): void {
    const { scheduler } = this.world;
    while (condition()) {
      scheduler.runUntil(scheduler.nowMs + STEP_MS);
      const live = Object.values(this.live).flat();
      if (this.#isLeaderless) this.#times.leaderlessMs += STEP_MS;
      if (this.#isLockless) this.#times.locklessMs += STEP_MS;
      if (live.some(({ pod }) => !pod.isReady)) this.#times.unreadyMs += STEP_MS;
      if (this.#instances.some((each) => !each.isGone && !live.includes(each))) this.#times.stoppingMs += STEP_MS;
    }
  }
}
