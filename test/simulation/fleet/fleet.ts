/**
 * A Deployment of any size in simulated time, whose sidecars have the default settings and may be of any version. Every
 * application requests leadership, and `Holds` checks exclusion. CPU time is free. As in CoreDNS, every DNS response
 * is shuffled, and lists the pods of dead nodes.
 */
import { createDnsDiscovery } from "../../../src/adapters/discovery/dns-discovery.ts";
import { assert, present } from "../../../src/base/assert.ts";
import { parseHostPort } from "../../../src/base/host-port.ts";
import type { PeerAddress } from "../../../src/ports/discovery.ts";
import { type ClusterNode, createNodes } from "../engine/locations.ts";
import { outsideMicrotasks } from "../engine/microtasks.ts";
import { Prng } from "../engine/prng.ts";
import { DEFAULT_LOCK } from "../black-box/holds.ts";
import { CURRENT } from "../upgrade/releases.ts";
import { createWorld } from "../upgrade/simulate.ts";
import type { BlackBoxWorld } from "../black-box/world.ts";
import { FleetPod, type Template } from "./pod.ts";

const STEP_MS = 100;
/** A workload has half as many pods as slots, which leaves room for a rollout. */
const SLOTS_PER_NODE = 50;
const ZONES = 3;
/** Selects a random sequence that is independent of the world's. */
const KUBERNETES_STREAM = 2 ** 48;
const SERVICE = "app-peers.default.svc.cluster.local";
const LINK = { latencyMs: 0.5, jitterMs: 0.2, loss: 0, duplicate: 0, replay: 0, longDelay: 0, ordered: true };

/** The limits of a Deployment's rolling update, as fractions of the replicas, or the update of a StatefulSet. */
export type Strategy = { readonly maxSurge: number; readonly maxUnavailable: number } | "statefulSet";

export const DEFAULT_STRATEGY: Strategy = { maxSurge: 0.25, maxUnavailable: 0.25 };

export class Fleet {
  readonly world: BlackBoxWorld;
  readonly prng: Prng;
  /** The nodes that are alive. They take turns in receiving a new pod. */
  nodes: readonly ClusterNode[];
  replicas = 0;
  /** Assigning a new object starts a rollout. */
  template: Template;
  strategy = DEFAULT_STRATEGY;
  /** A pod's sidecar starts at a random time in this range after its creation. */
  startMs: readonly [number, number] = [1_000, 4_000];
  /** How long an application keeps running after it has left the election on SIGTERM. Its sidecar stops after it. */
  exitMs = 0;
  /** Adds further work to each application that starts. The returned function is called when the application exits. */
  startWork: (pod: FleetPod) => () => void = () => () => undefined;
  /** The pods that belong to the Deployment, including those that are terminating. */
  readonly #own = new Set<FleetPod>();
  readonly #bySlot: (FleetPod | undefined)[] = [];
  readonly #dnsOrder: Prng;
  /** The addresses of lost pods, which the Service lists until their Node object is deleted. */
  readonly #deadAddresses: string[] = [];
  #created = 0;
  #longestGapMs = 0;
  dnsQueries = 0;

  /** @param slots the most pods that exist at once */
  constructor(seed: number, slots: number, template: Template) {
    const link = { ...LINK, replayMs: 0, longDelayMs: 0 };
    const swarm = { replicas: slots - 1, rates: "exact", link, healthyLink: link, fastRecovery: true } as const;
    this.world = createWorld(seed, CURRENT, swarm);
    this.world.directory.size = slots;
    for (const machine of this.world.machines) machine.hasApplication = false;
    this.template = template;
    this.prng = new Prng(seed + KUBERNETES_STREAM);
    this.#dnsOrder = new Prng(this.prng.below(2 ** 32));
    this.nodes = createNodes(Math.max(ZONES, Math.floor(slots / SLOTS_PER_NODE)), ZONES, "zones");
  }

  get nowMs(): number {
    return this.world.scheduler.nowMs;
  }

  /** The pods of the Deployment that are not terminating. */
  get pods(): readonly FleetPod[] {
    return [...this.#own].filter(({ isTerminating }) => !isTerminating);
  }

  get members(): readonly FleetPod[] {
    return this.pods.filter(({ isMember }) => isMember);
  }

  get waiting(): readonly FleetPod[] {
    return this.pods.filter(({ isMember }) => !isMember);
  }

  /** Empty without a leader. */
  get voters(): readonly FleetPod[] {
    const names = this.leader?.sidecar.voters ?? [];
    return this.pods.filter(({ name }) => names.includes(name));
  }

  /** The pod whose application may work now. */
  get leader(): FleetPod | undefined {
    const hold = this.world.holds.latest.get(DEFAULT_LOCK);
    if (hold === undefined || hold.untilMs <= this.nowMs) return undefined;
    return this.#bySlot.find((pod) => pod?.name === hold.client && !pod.isGone);
  }

  /** Whether exactly the wanted pods exist, all of them are ready, and one leads. */
  get isComplete(): boolean {
    const areCurrent = [...this.#own].every((pod) => pod.template === this.template && pod.isReady);
    return areCurrent && this.#own.size === this.replicas && this.leader !== undefined;
  }

  /** Returns the longest time without a leading application since the last call. */
  takeLongestGapMs(): number {
    const longestMs = Math.max(this.#longestGapMs, this.#currentGapMs());
    this.#longestGapMs = 0;
    return longestMs;
  }

  /** Call this before a grant is recorded. */
  noteGap(): void {
    this.#longestGapMs = Math.max(this.#longestGapMs, this.#currentGapMs());
  }

  /** Adds a pod of another workload, which the controller leaves alone. */
  addPod(template: Template, name = `app-${this.#created + 1}`): FleetPod {
    const slot = this.world.machines.findIndex(({ paused }, each) => !paused && this.#bySlot[each]?.isGone !== false);
    const node = present(this.nodes[this.#created % this.nodes.length], "a node must be alive");
    this.#created += 1;
    const pod = new FleetPod(this, present(this.world.machines[slot], "a slot must be free"), node, name, template);
    this.#bySlot[slot] = pod;
    return pod;
  }

  /**
   * The pods die with their nodes, and stay in DNS. Kubernetes takes minutes to replace them, so `replicas` is reduced
   * until the test raises it again.
   */
  lose(pods: readonly FleetPod[]): void {
    for (const pod of pods.filter(({ isGone }) => !isGone)) {
      if (pod.machine.sidecar !== null) this.#deadAddresses.push(pod.machine.address);
      if (this.#own.has(pod) && !pod.isTerminating) this.replicas -= 1;
      pod.lose();
    }
  }

  loseNodes(nodes: readonly ClusterNode[]): void {
    this.nodes = this.nodes.filter((node) => !nodes.includes(node));
    this.lose(this.#bySlot.flatMap((pod) => (pod !== undefined && nodes.includes(pod.node) ? pod : [])));
  }

  /** Resolves to the time until all pods are ready. */
  scale(replicas: number): Promise<number> {
    this.replicas = replicas;
    return this.until(`${replicas} ready pods`, () => this.isComplete);
  }

  /** Resolves to the duration of the rollout. */
  rollOut(template: Template): Promise<number> {
    this.template = { ...template };
    return this.until("the rollout", () => this.isComplete);
  }

  /** Resolves to the time that has passed. */
  async until(description: string, condition: () => boolean, limitMs = 120_000): Promise<number> {
    const fromMs = this.nowMs;
    while (!condition()) {
      const state = `${this.members.length} members, ${this.pods.filter(({ isReady }) => isReady).length} ready pods`;
      assert(this.nowMs - fromMs < limitMs, `timed out waiting for ${description}: ${state}`);
      await this.run(STEP_MS);
    }
    return this.nowMs - fromMs;
  }

  async run(durationMs: number): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= STEP_MS) {
      this.#reconcile();
      await outsideMicrotasks(() => this.world.scheduler.runUntil(this.nowMs + STEP_MS));
    }
  }

  /** The sidecar's own discovery, over a server that lists all running and lost pods, and counts the queries. */
  addresses(): Promise<readonly PeerAddress[]> {
    const running = this.world.machines.filter(({ sidecar, isGone }) => sidecar !== null && !isGone);
    const listed = [...running.map(({ address }) => address), ...this.#deadAddresses];
    const hosts = this.#dnsOrder.shuffled(listed).flatMap((address) => parseHostPort(address)?.host ?? []);
    const respond = <T>(queries: number, records: T): Promise<T> => {
      this.dnsQueries += queries;
      return Promise.resolve(records);
    };
    const client = {
      srv: () =>
        respond(
          1,
          hosts.map((name) => ({ name, port: 7_400, priority: 0, weight: 0 })),
        ),
      // One query for each address family.
      addresses: (name: string) => respond(2, name === SERVICE ? hosts : [name]),
      close: () => undefined,
    };
    return createDnsDiscovery({ service: SERVICE, defaultPort: 7_400, server: null }, () => client).addresses();
  }

  #currentGapMs(): number {
    return this.nowMs - (this.world.holds.latest.get(DEFAULT_LOCK)?.untilMs ?? this.nowMs);
  }

  #reconcile(): void {
    const gone = [...this.#own].filter(({ isGone }) => isGone);
    for (const pod of gone) this.#own.delete(pod);
    if (this.strategy === "statefulSet") this.#reconcileStatefulSet(gone);
    else this.#reconcileDeployment(this.strategy.maxSurge, this.strategy.maxUnavailable);
  }

  /** Replaces one pod at a time, under the same name. It does not scale. */
  #reconcileStatefulSet(gone: readonly FleetPod[]): void {
    for (const { name } of gone) this.#own.add(this.addPod(this.template, name));
    const pods = [...this.#own];
    if (pods.every(({ isReady }) => isReady)) pods.findLast(({ template }) => template !== this.template)?.terminate();
  }

  /** The Deployment controller deletes unready pods first, and then the newest. */
  #reconcileDeployment(maxSurge: number, maxUnavailable: number): void {
    const { pods, replicas, template } = this;
    const remove = (candidates: readonly FleetPod[], count: number): void => {
      const ordered = candidates.toReversed().toSorted((a, b) => Number(a.isReady) - Number(b.isReady));
      for (const pod of ordered.slice(0, Math.max(0, count))) pod.terminate();
    };
    const current = pods.filter((pod) => pod.template === template);
    remove(current, current.length - replicas);
    const missing = Math.min(replicas - current.length, replicas + Math.ceil(replicas * maxSurge) - pods.length);
    for (let count = 0; count < missing; count += 1) this.#own.add(this.addPod(template));
    const minAvailable = replicas - Math.max(Math.floor(replicas * maxUnavailable), maxSurge === 0 ? 1 : 0);
    const old = pods.filter((pod) => pod.template !== template);
    remove(old, pods.length - minAvailable - current.filter(({ isReady }) => !isReady).length);
  }
}
