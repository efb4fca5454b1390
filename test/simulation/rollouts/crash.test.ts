/** One crash of a good release, at any point of its rollout, costs no more ready pods than without verification. */
import { expect, it } from "vitest";
import { RolloutCluster } from "./cluster.ts";
import { CurrentHosts } from "./hosts.ts";
import type { RolloutPod, Template } from "./pod.ts";
import type { Workload } from "./workloads.ts";

interface Scene extends Pick<Workload, "kind" | "replicas"> {
  /** The leader crashes once it is a new pod, and at most this many old pods are left. */
  readonly oldPods: number;
  readonly client: NonNullable<Template["kind"]>;
}

/** The lowest number of ready pods, and the other pods that have lost their readiness. */
async function play({ kind, replicas, oldPods, client }: Scene, verifyRollouts: boolean) {
  const release = (revision: string): Template => ({
    revision,
    behavior: "works",
    kind: client,
    options: { verifyRollouts },
  });
  const workload = { name: "app", kind, replicas, template: release("v1"), minReadyMs: 10_000 };
  const cluster = await new RolloutCluster(new CurrentHosts(2 * replicas + 1)).install(workload);
  let [leastReady, crashed]: [number, RolloutPod | null] = [replicas, null];
  const lost = new Set<string>();
  cluster.onStep = () => {
    const unready = cluster.pods.filter((pod) => !pod.isReady && pod.wasReady && pod !== crashed);
    for (const { name } of unready) lost.add(name);
    leastReady = Math.min(leastReady, cluster.pods.filter((pod) => pod.isReady || pod === crashed).length);
  };
  workload.template = release("v2");
  const isDue = (): boolean =>
    cluster.podsOf("v1").length <= oldPods && cluster.podsOf("v2").some((pod) => pod.isReady);
  await cluster.until(
    "the moment of the crash",
    () => isDue() && cluster.serving === (verifyRollouts ? "v2" : (cluster.serving ?? "")),
  );
  crashed = cluster.leader;
  crashed.application?.crash(client === "library" && oldPods > 1 ? "throws" : "crashes");
  await cluster.run(45_000);
  return { leastReady, lost: [...lost], serving: cluster.serving };
}

it.each<Scene>([
  { kind: "Deployment", replicas: 1, oldPods: 1, client: "tenure-run" },
  { kind: "Deployment", replicas: 3, oldPods: 3, client: "library" },
  { kind: "Deployment", replicas: 3, oldPods: 1, client: "tenure-run" },
  { kind: "Deployment", replicas: 3, oldPods: 0, client: "library" },
  { kind: "Deployment", replicas: 8, oldPods: 4, client: "library" },
  { kind: "StatefulSet", replicas: 4, oldPods: 1, client: "library" },
])("case %#: $replicas replicas, $oldPods old", async (scene) => {
  const [ordinary, verified] = [await play(scene, false), await play(scene, true)];
  expect([verified.lost, ordinary.lost]).toEqual([[], []]);
  expect(verified.leastReady).toBeGreaterThanOrEqual(ordinary.leastReady);
  expect(verified.serving).not.toBeNull();
});
