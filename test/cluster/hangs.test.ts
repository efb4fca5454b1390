/** A sidecar that is starting or hung must not cost a pod its grace period, which is half an hour here. */
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, IMAGE, machine, Namespace, TIMEOUT_FLAG } from "./support/kubernetes.ts";

const reason = faultSkipReason();
const MINUTE_MS = 60_000;
const POLL_MS = 200;
const SIDECAR = ".status.initContainerStatuses[0]";
/** Keeps a throttled Node.js busy before the sidecar's code runs, because a pod's status lags by several seconds. */
const SLOW_START = `--set-json=sidecar=${JSON.stringify({
  resources: { limits: { cpu: "100m" } },
  env: [{ name: "NODE_OPTIONS", value: "--import=data:text/javascript,while(performance.now()<40000);" }],
})}`;

const read = ({ namespace }: Group, pod: string, path: string): Promise<string> =>
  namespace.kubectl("get", "pod", pod, `-o=jsonpath={${path}}`);

/** Waits until the field of the pod exists, and returns it. */
function fieldOf(group: Group, pod: string, path: string): Promise<string> {
  const attempt = async (): Promise<string> => {
    const value = await read(group, pod, path);
    expect(value, path).not.toBe("");
    return value;
  };
  return waitFor(attempt, CLUSTER_TIMEOUT_MS, POLL_MS);
}

/** Returns a function that sends a signal to all processes of the pod's current sidecar container. */
async function sidecarOf(group: Group, pod: string): Promise<(signal: string) => Promise<unknown>> {
  const node = await fieldOf(group, pod, ".spec.nodeName");
  const id = (await fieldOf(group, pod, `${SIDECAR}.containerID`)).replace("containerd://", "");
  return (signal) => machine("in", node, "ctr", "--namespace=k8s.io", "tasks", "kill", "--all", "--signal", signal, id);
}

/** Scales down while a sidecar is starting. A finalizer keeps the pod's status, which shows how the sidecar ended. */
async function expectPromptEnd(group: Group, pod: string, untilStarting: () => Promise<unknown>): Promise<void> {
  const { namespace } = group;
  const setFinalizers = (finalizers: readonly string[]): Promise<string> =>
    namespace.kubectl("patch", "pod", pod, "--type=merge", `--patch=${JSON.stringify({ metadata: { finalizers } })}`);
  await waitFor(() => setFinalizers(["example.com/test"]), CLUSTER_TIMEOUT_MS, POLL_MS);
  try {
    await untilStarting();
    await namespace.kubectl("scale", "statefulset/app", "--replicas=0");
    const sinceMs = performance.now();
    const status = await fieldOf(group, pod, `${SIDECAR}.state.terminated.exitCode`);
    const tookMs = performance.now() - sinceMs;
    console.log(`the starting sidecar exited with ${status} after ${Math.round(tookMs)} ms`);
    expect(status).toBe("143");
    expectWithin("the end of a starting sidecar", tookMs, MINUTE_MS / 2);
  } finally {
    await setFinalizers([]);
  }
  await namespace.kubectl("wait", "--for=delete", `pod/${pod}`, TIMEOUT_FLAG);
}

describe.skipIf(reason !== null).concurrent(`with a long grace period${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();

  async function install(name: string, ...args: readonly string[]): Promise<Group> {
    const group = await Group.prepare(name);
    defer(() => group.checkAndRemove());
    await group.install("StatefulSet", "--set=replicas=1,stopping.applicationSeconds=1800", ...args);
    return group;
  }

  it("a pod ends promptly if it is scaled down just after it was scaled up", async () => {
    const group = await install("tenure-early", SLOW_START, "--set=replicas=0");
    for (let round = 0; round < 3; round += 1) {
      await group.namespace.kubectl("scale", "statefulset/app", "--replicas=1");
      await expectPromptEnd(group, "app-0", () => fieldOf(group, "app-0", `${SIDECAR}.state.running`));
    }
  });

  it("a pod ends promptly if it is deleted while its sidecar restarts", async () => {
    const group = await install("tenure-restart", SLOW_START, "--wait", TIMEOUT_FLAG);
    const signal = await sidecarOf(group, "app-0");
    await expectPromptEnd(group, "app-0", async () => {
      await signal("SIGKILL");
      await fieldOf(group, "app-0", ".status.initContainerStatuses[?(@.restartCount==1)].state.running");
    });
  });

  it("a hung sidecar is restarted within a minute", async () => {
    const group = await install("tenure-hung", "--wait", TIMEOUT_FLAG);
    const holder = await group.nextHolder(null, CLUSTER_TIMEOUT_MS);
    const signal = await sidecarOf(group, holder.name);
    await signal("SIGSTOP");
    const sinceMs = performance.now();
    await fieldOf(group, holder.name, ".status.initContainerStatuses[?(@.restartCount==1)].state.running");
    const tookMs = performance.now() - sinceMs;
    console.log(`the hung sidecar was restarted after ${Math.round(tookMs)} ms`);
    await group.nextHolder(holder, CLUSTER_TIMEOUT_MS);
    expectWithin("the restart of a hung sidecar", tookMs, MINUTE_MS);
  });

  it("the probes do not kill the sidecar of a leader whose application is still stopping", async () => {
    const slowStop = { preStop: { exec: { command: ["node", "-e", "setTimeout(() => {}, 90_000)"] } } };
    const lifecycle = `--set-json=workload.lifecycle=${JSON.stringify(slowStop)}`;
    const group = await install("tenure-drains", lifecycle, "--wait", TIMEOUT_FLAG);
    const { name } = await group.nextHolder(null, CLUSTER_TIMEOUT_MS);
    const signal = await sidecarOf(group, name);
    await group.namespace.kubectl("delete", "pod", name, "--wait=false");
    await signal("SIGSTOP");
    await delay(MINUTE_MS);
    // This fails if the container has ended.
    await signal("SIGCONT");
    expect(await read(group, name, `${SIDECAR}.restartCount`)).toBe("0");
  });

  it("an out-of-memory kill of the sidecar is reported as one", async () => {
    const namespace = await Namespace.create("tenure-memory");
    defer(() => namespace.remove());
    const container = { name: "tenure", image: IMAGE, args: ["dev"], resources: { limits: { memory: "16Mi" } } };
    const spec = { restartPolicy: "Never", containers: [container] };
    await namespace.create({ apiVersion: "v1", kind: "Pod", metadata: { name: "small" }, spec });
    await namespace.kubectl("wait", "--for=jsonpath={.status.phase}=Failed", "pod/small", TIMEOUT_FLAG);
    const state = await namespace.kubectl("get", "pod/small", "-o=jsonpath={.status.containerStatuses[0].state}");
    expect(JSON.parse(state)).toMatchObject({ terminated: { exitCode: 137, reason: "OOMKilled" } });
  });
});
