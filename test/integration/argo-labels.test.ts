/** Replays the labels that Argo Rollouts 1.9.1 gives the pods of the Rollout in docs/guides/verified-rollouts.md. */
import { expect, it } from "vitest";
import { exclusionOf } from "../../src/config/environment.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import type { JobCall } from "../simulation/workloads/job-client.ts";
import { FeatureWorld } from "../simulation/engine/node-world.ts";
import { D } from "../support/timing.ts";
import { JobPods } from "./support/job-pods.ts";

/**
 * Each step gives a pod its value of tenure/promoted, and creates the pod if necessary, or deletes it. The controller
 * removes the label from a replaced revision. An undo after an abort creates a further revision, which starts as a
 * canary.
 */
const RELEASES = {
  canary: {
    "the first deployment": "0=true",
    "a promotion": "1=false 0=deleted 1=true",
    "an undo after the promotion": "2=false 1=deleted 2=true",
    "an abort": "3=false 3=deleted",
    "an undo after the abort": "4=false 2=deleted 4=true",
    "the next release": "5=false 4=deleted 5=true",
  },
  "blue-green": {
    "the first deployment": "0=true",
    "a promotion": "1=false 1=true 0=",
    "a rollback during the scale-down delay": "0=false 0=true 1=",
    "an abort": "2=false",
    "an undo after the abort": "3=false 2= 1=deleted 2=deleted 3=true 0=",
    "the next release": "4=false 0=deleted 4=true 3=",
  },
};

it.each(Object.entries(RELEASES))("only promoted pods work in a %s release, and no run is lost", async (_, actions) => {
  const world = new FeatureWorld(6);
  const jobs = new JobPods(world);
  const labels = new Map<number, string>();
  const isPromoted = (pod: number): boolean => labels.get(pod) === "true";

  async function apply(pod: number, value: string): Promise<void> {
    if (value === "deleted") {
      labels.delete(pod);
      return world.stop(pod);
    }

    const exclusion = exclusionOf("when-promoted", value);
    const exists = labels.has(pod);
    labels.set(pod, value);
    if (exists) return void new NodeApplication(world.node(pod)).setExcludedBy(exclusion);
    await world.add(pod, {}, (node) => void new NodeApplication(node).setExcludedBy(exclusion));
    await world.until("the pod has joined", () => world.isMember(pod));
  }

  const occurrences: (readonly JobCall[])[] = [];
  const startsWerePromoted: boolean[] = [];
  for (const [action, steps] of Object.entries(actions)) {
    for (const step of steps.split(" ")) {
      await apply(Number(step[0]), step.slice(2));
      await world.run(D / 2);

      const pods = [...labels.keys()];
      const dueAt = jobs.now();
      occurrences.push(
        pods.map((pod) => jobs.call(pod, { dueAt, onStart: () => void startsWerePromoted.push(isPromoted(pod)) })),
      );
      await world.run(5 * D);

      const expected = pods.some((pod) => isPromoted(pod)) ? [true] : [];
      expect(
        world.holders().map((pod) => isPromoted(pod)),
        `${action}: ${step}`,
      ).toEqual(expected);
    }
  }

  const starts = occurrences.map((calls) => calls.filter(({ result }) => result === "started").length);
  expect(starts).toEqual(occurrences.map(() => 1));
  expect(startsWerePromoted).toEqual(occurrences.map(() => true));
});
