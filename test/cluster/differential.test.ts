/**
 * Compares a singleton with the same program in a plain pod, under a real kubelet.
 * test/process/tenure-run-differential.test.ts covers more programs with a simulated container runtime.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { CHART } from "../support/chart/helm.ts";
import { waitFor } from "../support/timeout.ts";
import {
  CLUSTER_TIMEOUT_MS,
  CODE,
  faultSkipReason,
  IMAGE,
  machine,
  Namespace,
  TIMEOUT_FLAG,
} from "./support/kubernetes.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = faultSkipReason();
const recorder = (...args: readonly string[]): readonly string[] => ["node", `${CODE}/recorder.mjs`, ...args];
const CONTAINER = {
  image: IMAGE,
  command: recorder(),
  lifecycle: {
    postStart: { exec: { command: recorder("postStart") } },
    preStop: { exec: { command: recorder("preStop") } },
  },
  volumeMounts: [
    { name: "code", mountPath: CODE },
    { name: "journal", mountPath: "/journal" },
  ],
};
const VOLUMES = [
  { name: "code", configMap: { name: "code" } },
  { name: "journal", persistentVolumeClaim: { claimName: "journal" } },
];
const PODS = ["app-0", "app-1", "app-2"];

describe.skipIf(reason !== null)(`a singleton beside a plain pod${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let namespace: Namespace;
  let directory: string;

  beforeAll(async () => {
    namespace = await Namespace.create("tenure-differential");
    defer(() => namespace.remove());
    const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } };
    await namespace.create({
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name: "journal" },
      spec: claim,
    });
    const spec = { containers: [{ name: "app", ...CONTAINER }], volumes: VOLUMES };
    await namespace.create({ apiVersion: "v1", kind: "Pod", metadata: { name: "plain" }, spec });
    const [repository, tag] = IMAGE.split(/:(?=[^/]*$)/u);
    const workload = { ...CONTAINER, volumes: VOLUMES, singleton: true, stopSignal: "SIGTERM", hooks: "program" };
    const values = `image=${JSON.stringify({ repository, tag })},workload=${JSON.stringify(workload)}`;
    await namespace.helm("install", "app", CHART, "--set-json", values);
    await namespace.kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);
    const volume = await namespace.kubectl("get", "pvc", "journal", "-o", "jsonpath={.spec.volumeName}");
    directory = await namespace.kubectl("get", "pv", volume, "-o", "jsonpath={.spec.hostPath.path}");
  });

  const eventsOf = async (pod: string): Promise<readonly string[]> => {
    const text = await machine("in", "control", "sh", "-c", 'test ! -e "$0" || cat "$0"', `${directory}/${pod}`);
    return text.split("\n").slice(0, -1);
  };
  /** Waits until one of the pods has started the program and its hook, in either order. */
  const started = (pods: readonly string[]): Promise<string> =>
    waitFor(
      async () => {
        for (const pod of pods) if ((await eventsOf(pod)).toSorted().join(",") === "child,postStart") return pod;
        throw new Error("no program has started");
      },
      CLUSTER_TIMEOUT_MS,
      500,
    );
  const stopOf = async (pod: string): Promise<readonly string[]> => (await eventsOf(pod)).slice(2, 5);

  it("runs the same hooks and sends the same signals in a transfer and a deletion, and none in a standby", async () => {
    await namespace.kubectl("delete", "pod", await started(["plain"]));
    const expected = await stopOf("plain");
    expect(expected).toEqual(["preStop", "main SIGTERM", "saved"]);

    const first = await started(PODS);
    await namespace.kubectl("exec", first, "--container=tenure", "--", "tenure", "transfer");
    const second = await started(PODS);
    expect(await stopOf(first)).toEqual(expected);

    const standby = PODS.find((pod) => pod !== first && pod !== second) ?? "";
    await namespace.kubectl("delete", "pod", standby);
    expect(await eventsOf(standby)).toEqual([]);

    await namespace.kubectl("delete", "pod", second);
    expect(await stopOf(second)).toEqual(expected);
  });
});
