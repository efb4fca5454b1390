/** A group with the default settings in simulated time, and a record of what its metrics showed every few seconds. */
import { createMetrics, type Metrics } from "../../../src/adapters/ops/metrics.ts";
import { present } from "../../../src/base/assert.ts";
import { programMetrics } from "../../../src/features/programs/metrics.ts";
import { NodeOverview } from "../../../src/node/services/overview.ts";
import { withDefaults } from "../../integration/support/kubelet.ts";
import { featuresOf } from "../../simulation/engine/features.ts";
import type { NodeProcess } from "../../simulation/engine/node-process.ts";
import { FeatureWorld, type PodOptions } from "../../simulation/engine/node-world.ts";
import { watchOptions } from "../../support/watch-options.ts";
import { type Behavior, Container, startScript } from "./container.ts";

export const STEP_S = 5;
/** Each pod is observed every 15 s, and the pods take turns. */
const STEPS_PER_OBSERVATION = 3;

const SLOTS = 12;
const DEFAULTS = { ...withDefaults(), applicationTimeoutMs: 20_000, renewalTimeoutMs: 4_000, drainTimeoutMs: 10_000 };

/** One pod at one step. */
export interface Observation {
  /** The response of /metrics, or null if the sidecar is down. */
  readonly metrics: string | null;
  readonly backoffStatus: number | null;
}

export interface RecordedPod {
  readonly name: string;
  readonly ordinal: number;
  /** By step, at those of the pod's turn while it exists. */
  readonly observations: (Observation | undefined)[];
}

interface Pod extends RecordedPod {
  readonly metrics: Metrics;
  readonly container: Container | null;
  readonly startS: number;
  readonly hasCrashingNeighbor: boolean;
  isDeleted: boolean;
}

interface NewPod extends PodOptions {
  /** The name of a pod that this one replaces, as in a StatefulSet. */
  readonly name?: string;
  /** The pause of each polling script that the pod runs instead of a library. */
  readonly scriptPausesS?: readonly number[];
  /** Another container, such as a log shipper, is in a crash loop. */
  readonly hasCrashingNeighbor?: boolean;
  readonly excludedBy?: string;
}

export class RecordedGroup {
  readonly world = new FeatureWorld(SLOTS);
  readonly behavior: Behavior = { ending: null, drainS: 0 };
  /** By ordinal. Prometheus does not scrape witnesses, and the Service does not list them. */
  readonly #pods = new Map<number, Pod>();
  #created = 0;
  #steps = 0;

  constructor() {
    const { world } = this;
    world.onEvent = (ordinal, event) => this.#pods.get(ordinal)?.metrics.observe(event);
    world.directory.isTerminating = (ordinal) => this.#pods.get(ordinal)?.isDeleted === false;
  }

  get pods(): readonly RecordedPod[] {
    return [...this.#pods.values()];
  }

  get nowS(): number {
    return this.#steps * STEP_S;
  }

  /** Creates a pod, whose ordinal is the number of earlier ones. */
  async add({ name, scriptPausesS, hasCrashingNeighbor = false, excludedBy, ...options }: NewPod = {}): Promise<void> {
    const { world } = this;
    const ordinal = this.#created++;
    const machine = world.machine(ordinal);
    machine.name = name ?? machine.name;
    await world.add(ordinal, { ...DEFAULTS, ...options }, () => {
      if (options.witness === true) return;
      const sidecar = present(machine.sidecar, "the sidecar has been created");
      if (excludedBy !== undefined) void sidecar.application.setExcludedBy(excludedBy);
      for (const [index, pauseS] of (scriptPausesS ?? []).entries()) startScript(world, sidecar, index, pauseS);
      this.#pods.set(ordinal, {
        name: machine.name,
        ordinal,
        observations: [],
        metrics: metricsOf(sidecar),
        container: scriptPausesS === undefined ? new Container(world, sidecar, this.behavior) : null,
        startS: this.nowS,
        hasCrashingNeighbor,
        isDeleted: false,
      });
    });
  }

  stopApplication(ordinal: number): void {
    this.#pods.get(ordinal)?.container?.stop();
  }

  /** Stops the application, and then its native sidecar. */
  async delete(ordinal: number): Promise<void> {
    this.stopApplication(ordinal);
    this.world.machine(ordinal).terminate(0, false);
    await this.run(STEP_S);
    this.remove(ordinal);
  }

  /** Removes the pod's object, and thereby its target. */
  remove(ordinal: number): void {
    present(this.#pods.get(ordinal), "the pod exists").isDeleted = true;
  }

  async run(seconds: number): Promise<void> {
    for (const endS = this.nowS + seconds; this.nowS < endS; this.#steps += 1) {
      for (const [ordinal, pod] of this.#pods) {
        if (pod.isDeleted || (this.#steps - ordinal) % STEPS_PER_OBSERVATION !== 0) continue;
        pod.observations[this.#steps] = await this.#observe(pod);
      }
      await this.world.run(1_000 * STEP_S, 1_000 * STEP_S);
    }
  }

  async #observe({ ordinal, metrics, container, startS, hasCrashingNeighbor }: Pod): Promise<Observation> {
    const text = this.world.machine(ordinal).running ? await metrics.render() : null;
    return {
      // All simulated sidecars share one real process.
      metrics: text?.replace(/(?<=^process_start_time_seconds ).*/mu, `${startS}.${ordinal}`) ?? null,
      backoffStatus: hasCrashingNeighbor ? 1 : (container?.backoffStatus ?? null),
    };
  }
}

/** As in src/sidecar.ts, with the only feature whose metrics can page. */
function metricsOf({ node, application, clock }: NodeProcess): Metrics {
  const overview = new NodeOverview(node, application);
  return createMetrics({
    version: "test",
    sample: () => overview.sample(),
    ready: () => application.ready(),
    alerting: watchOptions({ group: node.options.group, now: () => clock.now(), members: () => overview.members() }),
    extra: [programMetrics((token) => featuresOf(node).programs.sample(token))],
  });
}
