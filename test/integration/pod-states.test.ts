/** Checks each cell of the table in docs/reference/labels.md#pod-states on whole nodes. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { UNPROMOTED } from "../../src/ports/rights.ts";
import { FeatureWorld, type NodeWorld, type PodOptions } from "../simulation/engine/node-world.ts";
import { RolloutCluster } from "../simulation/rollouts/cluster.ts";
import { D } from "../support/timing.ts";
import { JobPods } from "./support/job-pods.ts";
import { LockPods } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";

interface Scene {
  readonly world: NodeWorld;
  /** The pod that is in the state. */
  readonly pod: number;
  readonly isIdle?: true;
}

const PAGE = readFileSync(new URL("../../docs/reference/labels.md", import.meta.url), "utf8");
const SECTION = present(
  PAGE.split(/^## /mu).find((text) => text.startsWith("Pod states\n")),
  "the page must have the section",
);
const ROWS = SECTION.replaceAll(/\[(.*?)\]\(.*?\)/gu, "$1")
  .split("\n")
  .filter((line) => line.startsWith("|"))
  .slice(2)
  .map((line) => line.slice(2, -2).split(" | "));

/** What a cell with a condition means in these scenes. */
const MEANINGS: Readonly<Record<string, string>> = {
  "As a last resort": "No",
  "Until it leaves": "Yes",
  "After joining": "Yes",
};

async function thirdPod(options: PodOptions, prepare?: (api: NodeApplication) => Promise<void>): Promise<Scene> {
  const world = await FeatureWorld.formed(2, { priority: 1 });
  await world.add(2, { priority: 1, ...options }, (node) => void prepare?.(new NodeApplication(node)));
  await world.run(10 * D);
  return { world, pod: 2 };
}

const SCENES: Readonly<Record<string, () => Promise<Scene>>> = {
  "Ordinary, or promoted": () => thirdPod({}),
  "Low priority": () => thirdPod({ priority: 0 }),
  Idle: async () => ({ ...(await thirdPod({})), isIdle: true }),
  async "Failed its trial"() {
    const cluster = await RolloutCluster.of(2, { revision: "v1", behavior: "works" });
    cluster.isPaused = true;
    await cluster.addPod(cluster.workload, { revision: "v2", behavior: "hangs" });
    await cluster.until("the verdict", () => cluster.verdicts("v2").join() === "failed");
    return { world: cluster.world, pod: cluster.podOf("v2").slot };
  },
  "Locks-only": () => thirdPod({ locksOnly: true }),
  Unpromoted: () => thirdPod({}, (api) => api.setExcludedBy(UNPROMOTED)),
  "Excluded by its label": () => thirdPod({}, (api) => api.setExcludedBy("tenure/eligible=false")),
  "Made ineligible by its application": () => thirdPod({}, (api) => api.setEligible(false)),
  Witness: () => thirdPod({ witness: true }),
  async "Shutting down"() {
    const { world, pod } = await thirdPod({});
    // A lock that its client does not release keeps the pod in its drain.
    const holder = new SessionClient(new LockPods(world), pod, "holder");
    holder.send({ op: "acquire", id: 1, name: "slow" });
    await holder.until("granted");
    void world.leave(pod, 100 * D);
    return { world, pod };
  },
  async "Waiting outside"() {
    const options = { maxMembers: 3, applicationTimeoutMs: 20_000 };
    const world = await FeatureWorld.formed(3, options);
    await world.add(3, options);
    await world.run(10 * D);
    return { world, pod: 3 };
  },
};

/** Makes all other pods ineligible. */
async function leadsAlone({ world, pod, isIdle }: Scene): Promise<boolean> {
  for (const other of world.ordinals()) {
    if (other !== pod) void new NodeApplication(world.node(other)).setEligible(false);
  }

  const api = new NodeApplication(world.node(pod));
  for (let poll = 0; poll < 80; poll += 1) {
    if ((isIdle ? api.status() : api.leader()).isLeader) return true;
    await world.run(D / 4);
  }
  return false;
}

it("has a row for each state", () => {
  expect(ROWS.map(([state]) => state)).toEqual(Object.keys(SCENES));
});

it.each(ROWS)("gives a pod the rights of its state: %s", async (state, ...cells) => {
  const [votes, leads, jobs, work, mutexes] = cells.map((cell) => MEANINGS[cell] ?? cell);
  const scene = await present(SCENES[state], "the state must have a scene")();
  const { world, pod } = scene;
  const isVoter = world.configuration().voters.some(({ id }) => id === world.node(pod).self?.id);

  const client = new SessionClient(new LockPods(world), pod, "app");
  client.send(
    { op: "acquire", id: 1, name: "job", job: { run: "a", calledAt: new JobPods(world).now(pod), keepMs: 0 } },
    { op: "acquire", id: 2, name: "worker" },
    { op: "share", id: 3, name: "share", of: 2 },
    { op: "acquire", id: 4, name: "mutex", fifo: true },
    { op: "acquire", id: 5, name: "try", try: true },
    { op: "acquire", id: 6, name: "permit", permits: 2 },
  );
  await world.run(5 * D);
  const resultOf = (id: number): string => {
    if (client.all("error", id).length > 0) return "Error";
    return client.all("granted", id).length > 0 ? "Yes" : "No";
  };

  expect([1, 2, 3, 4, 5, 6].map(resultOf)).toEqual([jobs, work, work, mutexes, mutexes, mutexes]);
  expect(isVoter ? "Yes" : "No").toBe(votes);
  expect((await leadsAlone(scene)) ? "Yes" : "No").toBe(leads);
});
