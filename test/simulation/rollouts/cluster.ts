/** Deployments and StatefulSets whose rollouts follow the readiness of simulated sidecars, with all safety checks. */
import { assert, present } from "../../../src/base/assert.ts";
import { MAX_TRIALS } from "../../../src/base/limits.ts";
import type { RevisionStatus } from "../../../src/ports/rollout.ts";
import { NodeWorld } from "../node-world.ts";
import { RolloutPod, type Template } from "./pod.ts";

const STEP_MS = 250;
const SLOTS = 12;

export interface Workload {
  readonly name: string;
  /** A Deployment surges by one pod, and a StatefulSet replaces one pod at a time. */
  readonly kind: "Deployment" | "StatefulSet";
  replicas: number;
  template: Template;
}

export class RolloutCluster {
  readonly world = new NodeWorld(SLOTS);
  readonly workloads: Workload[] = [];
  /** The total time in which no application has served. */
  outageMs = 0;
  /** The revisions that have had a ready pod. */
  readonly everReady = new Set<string>();
  /** Suspends the controllers, as a slow rollout would. */
  isPaused = false;
  #pods: readonly RolloutPod[] = [];
  /** The template with which a workload replaces a lost pod, until a rollout has completed. */
  readonly #stable = new Map<Workload, Template>();

  /** Installs a workload and waits until its first revision has had the time to be proven. */
  static async of(
    replicas: number,
    template: Template,
    kind: Workload["kind"] = "Deployment",
  ): Promise<RolloutCluster> {
    const cluster = new RolloutCluster();
    cluster.workloads.push({ name: "app", kind, replicas, template });
    await cluster.untilComplete();
    await cluster.run(template.kind === "poller" ? 20_000 : 10_000);
    cluster.outageMs = 0;
    return cluster;
  }

  get workload(): Workload {
    return present(this.workloads[0], "a workload must exist");
  }

  /** The pods that are not terminating. */
  get pods(): readonly RolloutPod[] {
    return this.#pods.filter(({ isTerminating }) => !isTerminating);
  }

  /** The revision of the application that is serving. */
  get serving(): string | null {
    return this.pods.find(({ isServing }) => isServing)?.template.revision ?? null;
  }

  get leader(): RolloutPod {
    return present(
      this.pods.find(({ api }) => api?.status().isLeader === true),
      "a pod must lead",
    );
  }

  podsOf(revision: string): readonly RolloutPod[] {
    return this.pods.filter(({ template }) => template.revision === revision);
  }

  podOf(revision: string): RolloutPod {
    return present(this.podsOf(revision)[0], `${revision} must have a pod`);
  }

  /** The verdict in each running pod, without duplicates. */
  verdicts(revision: string): readonly (string | undefined)[] {
    return [
      ...new Set(this.pods.filter(({ api }) => api !== null).map((pod) => this.statusIn(pod, revision)?.verdict)),
    ];
  }

  statusIn({ slot }: RolloutPod, revision: string): RevisionStatus | undefined {
    return this.world.node(slot).pod.revisions.statuses.find((each) => each.revision === revision);
  }

  /** The number of times that a leader has been drained for this cause. */
  drains(cause: string): number {
    return this.world.events.filter(({ event }) => event.kind === "draining" && event.cause === cause).length;
  }

  get tenures(): number {
    return this.world.events.filter(({ event }) => event.kind === "holding").length;
  }

  isComplete({ name, replicas, template }: Workload): boolean {
    const own = this.#pods.filter(({ workload }) => workload === name);
    return own.length === replicas && own.every((pod) => pod.template.revision === template.revision && pod.isReady);
  }

  async untilComplete(limitMs = 120_000): Promise<void> {
    await this.until("the rollout", () => this.workloads.every((each) => this.isComplete(each)), limitMs);
  }

  async until(description: string, condition: () => boolean, limitMs = 120_000): Promise<void> {
    const endMs = this.world.clock.nowMs + limitMs;
    while (!condition()) {
      if (this.world.clock.nowMs >= endMs) assert(false, `timed out waiting for ${description}: ${this.describe()}`);
      await this.run(STEP_MS);
    }
  }

  async run(durationMs: number): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= STEP_MS) {
      this.#pods = this.#pods.filter(({ slot }) => this.world.machine(slot).present);
      for (const workload of this.isPaused ? [] : this.workloads) await this.#reconcile(workload);
      await this.world.run(STEP_MS, STEP_MS);
      if (this.serving === null) this.outageMs += STEP_MS;
      for (const pod of this.pods.filter(({ api }) => api !== null)) this.#check(pod);
    }
  }

  describe(): string {
    const describePod = ({ name, template, api, isServing, isTerminating }: RolloutPod): string =>
      `${name} ${JSON.stringify([template, api?.status().reason, api?.objection(), { isServing, isTerminating }])}`;
    return this.#pods.map((pod) => `\n${describePod(pod)}`).join("");
  }

  async addPod({ name }: Workload, template: Template): Promise<RolloutPod> {
    const slot = Array.from({ length: SLOTS }).findIndex((_, each) => !this.world.machine(each).present);
    const pod = new RolloutPod(this.world, slot, name, template);
    this.#pods = [...this.#pods.filter((other) => other.slot !== slot), pod];
    await pod.start();
    return pod;
  }

  #check(pod: RolloutPod): void {
    const { revision } = pod.template;
    if (pod.isReady) this.everReady.add(revision);
    assert((this.statusIn(pod, revision)?.trials ?? 0) <= MAX_TRIALS, "the number of trials is bounded");
  }

  async #reconcile(workload: Workload): Promise<void> {
    const { name, kind, replicas, template } = workload;
    if (this.isComplete(workload) || !this.#stable.has(workload)) this.#stable.set(workload, template);
    const all = this.#pods.filter((pod) => pod.workload === name);
    const own = all.filter(({ isTerminating }) => !isTerminating);
    const updated = own.filter((pod) => pod.template.revision === template.revision);
    const outdated = own.filter((pod) => !updated.includes(pod));
    const stable = this.#stable.get(workload) ?? template;
    const surge = kind === "Deployment" ? 1 : 0;
    const abandoned = outdated.find((pod) => !pod.isReady && pod.template.revision !== stable.revision);
    const readyCount = own.filter(({ isReady }) => isReady).length;
    const hasRoom = (kind === "Deployment" ? own : all).length < replicas + surge;
    const isHealthy = updated.every(({ isReady }) => isReady);
    const isDone = isHealthy && updated.length === replicas;
    if (updated.length > replicas) updated.at(-1)?.terminate();
    else if (abandoned !== undefined) abandoned.terminate();
    else if (hasRoom && (updated.length < replicas || (!isHealthy && stable !== template)))
      await this.addPod(workload, isHealthy ? template : stable);
    else if (isDone || own.length > replicas + surge || readyCount >= replicas + surge) outdated.at(-1)?.terminate();
  }
}
