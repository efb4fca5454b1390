/** Deployments and StatefulSets whose rollouts follow the readiness of simulated sidecars. */
import { assert, present } from "../../../src/base/assert.ts";
import { NodeOverview } from "../../../src/node/services/overview.ts";
import type { ClusterResponse } from "../../../src/ports/application.ts";
import type { RevisionStatus } from "../../../src/features/rollouts/api.ts";
import { advance, CurrentHosts, type Hosts } from "./hosts.ts";
import { RolloutPod, type Template } from "./pod.ts";
import { type Controller, controllerOf, type Workload } from "./workloads.ts";
import { featuresOf } from "../engine/features.ts";

const STEP_MS = 250;
const SLOTS = 14;

export class RolloutCluster<World extends Hosts = CurrentHosts> {
  readonly world: World;
  readonly workloads: Workload[] = [];
  /** The total time in which no application has served. */
  outageMs = 0;
  /** The revisions that have had a ready pod. */
  readonly everReady = new Set<string>();
  /** Suspends the controllers, as a slow rollout or a pending pod would. */
  isPaused = false;
  onStep: () => void = () => undefined;
  #pods: readonly RolloutPod[] = [];
  #created = 0;
  readonly #controllers = new Map<Workload, Controller>();

  constructor(world: World) {
    this.world = world;
  }

  static of(replicas: number, template: Template, kind: Workload["kind"] = "Deployment"): Promise<RolloutCluster> {
    return new RolloutCluster(new CurrentHosts(SLOTS)).install({ name: "app", kind, replicas, template });
  }

  /** Waits until the workload's first revision has had the time to be proven. */
  async install(workload: Workload): Promise<this> {
    this.workloads.push(workload);
    await this.untilComplete();
    await this.run(workload.template.kind === "poller" ? 20_000 : 10_000);
    this.outageMs = 0;
    return this;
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
    return this.pods.find(({ application }) => application?.isServing === true)?.template.revision ?? null;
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
  verdicts(this: RolloutCluster, revision: string): readonly (string | undefined)[] {
    return [
      ...new Set(this.pods.filter(({ api }) => api !== null).map((pod) => this.statusIn(pod, revision)?.verdict)),
    ];
  }

  statusIn(this: RolloutCluster, { slot }: RolloutPod, revision: string): RevisionStatus | undefined {
    return featuresOf(this.world.node(slot)).rollouts.revisions.statuses.find((each) => each.revision === revision);
  }

  /** The pod's response to `GET /cluster`. */
  overviewIn(this: RolloutCluster, { slot, api }: RolloutPod): ClusterResponse {
    return new NodeOverview(this.world.node(slot), present(api, "the sidecar must run")).cluster();
  }

  /** The number of times that a leader has been drained for this cause. */
  drains(cause: string): number {
    return this.world.events.filter(({ event }) => event.kind === "draining" && event.cause === cause).length;
  }

  /** The verdicts that pods have reached, in order. */
  get judgements(): readonly { readonly revision: string; readonly verdict: string; readonly reason: string | null }[] {
    return this.world.events.flatMap(({ event }) => (event.kind === "revisionJudged" ? [event] : []));
  }

  get tenures(): number {
    return this.world.events.filter(({ event }) => event.kind === "holding").length;
  }

  isComplete({ name, replicas, template }: Workload): boolean {
    const own = this.#pods.filter(({ workload, isGone }) => workload === name && !isGone);
    return own.length === replicas && own.every((pod) => pod.template.revision === template.revision && pod.isReady);
  }

  async untilComplete(limitMs = 180_000): Promise<void> {
    await this.until("the rollout", () => this.workloads.every((each) => this.isComplete(each)), limitMs);
  }

  async until(description: string, condition: () => boolean, limitMs = 120_000): Promise<void> {
    const { scheduler } = this.world;
    const endMs = scheduler.nowMs + limitMs;
    while (!condition()) {
      if (scheduler.nowMs >= endMs) assert(false, `timed out waiting for ${description}: ${this.describe()}`);
      await this.run(STEP_MS);
    }
  }

  async run(durationMs: number): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= STEP_MS) {
      this.#pods = this.#pods.filter(({ isGone }) => !isGone);
      for (const workload of this.isPaused ? [] : this.workloads) this.#reconcile(workload);
      await advance(this.world, STEP_MS);
      if (this.serving === null) this.outageMs += STEP_MS;
      for (const { isReady, template } of this.pods) if (isReady) this.everReady.add(template.revision);
      const working = this.#pods.filter(({ application }) => application?.isWorking === true);
      assert(working.length <= 1, `two applications work at once: ${working.map(({ name }) => name).join(" and ")}`);
      this.onStep();
    }
  }

  describe(): string {
    const describePod = ({ name, template, api, isReady, isTerminating }: RolloutPod): string =>
      `${name} ${JSON.stringify([template, api?.status().reason, api?.objection(), { isReady, isTerminating }])}`;
    return this.#pods.map((pod) => `\n${describePod(pod)}`).join("");
  }

  /** Adds a pod that only a paused controller leaves alone. */
  async addPod(workload: Workload, template: Template): Promise<RolloutPod> {
    const pod = present(this.#create(workload, template), "a slot must be free");
    await advance(this.world, 0);
    return pod;
  }

  /** Returns null if the pod has to wait for a slot. */
  #create({ name }: Workload, template: Template, ordinal?: number): RolloutPod | null {
    const slots = Array.from({ length: this.world.slots }, (_, each) => each);
    const slot = slots.find((each) => !this.#pods.some((pod) => pod.slot === each && !pod.isGone));
    if (slot === undefined) return null;
    this.#created += 1;
    const suffix = ordinal ?? `${template.revision}-x${String(this.#created).padStart(4, "0")}`;
    const pod = new RolloutPod(this.world, slot, `${name}-${suffix}`, name, template);
    this.#pods = [...this.#pods, pod];
    return pod;
  }

  #reconcile(workload: Workload): void {
    const controller = this.#controllers.get(workload) ?? controllerOf(workload);
    this.#controllers.set(workload, controller);
    const pods = this.#pods.filter((pod) => pod.workload === workload.name);
    controller(pods, (template, ordinal) => void this.#create(workload, template, ordinal));
  }
}
