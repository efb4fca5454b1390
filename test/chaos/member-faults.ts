/**
 * Faults of membership: a pod comes back as a new member, because its data directory is gone or because it left in
 * order. The next follows only when the new member votes: two of three lost at once are a lost majority.
 */
import type { ClusterResponse } from "../../src/ports/application.ts";
import type { Pod } from "./pod.ts";
import type { Executors, Injection, Scene } from "./scene.ts";
import { within } from "./wait.ts";

/** It must first be seen to be dead, then the new one joins, catches up, and the old one is removed. */
const PATIENCE_MS = 30_000;
const POLL_MS = 100;
/** The drain timeout, the grace of the HTTP ports, and time for a busy machine. */
const MAX_DRAIN_MS = 15_000;

async function clusterOf(pod: Pod): Promise<ClusterResponse | null> {
  try {
    const { text } = await pod.agent.get(pod.running.ports.api, "/cluster");
    // The lock API's contract.
    return JSON.parse(text) as ClusterResponse;
  } catch {
    return null;
  }
}

/** As it knows itself: one of as many voters as there are pods. */
async function isVoter(pod: Pod, pods: number): Promise<boolean> {
  const voters = (await clusterOf(pod))?.members.filter(({ voter }) => voter) ?? [];
  return voters.length === pods && voters.some(({ self }) => self);
}

function incarnationOf(pod: Pod): unknown {
  return pod.running.log.findLast(({ event }) => event === "started")?.["incarnation"];
}

/** Ends a pod for good; it comes back as another incarnation. */
async function replaced({ testbed, pod }: Scene, end: () => Promise<string | null>): Promise<Injection> {
  const { pods } = testbed;
  for (const one of pods) {
    if (!(await isVoter(one, pods.length))) throw new Error(`${one.name} is not a voter yet`);
  }
  const before = incarnationOf(pod);
  pod.expectsEnd = true;
  const proof = await end();
  await pod.options.volume.empty();
  const heal = async (): Promise<string | null> => {
    await testbed.startPod(pod);
    const joined = await within(PATIENCE_MS, () => isVoter(pod, pods.length), POLL_MS);
    if (!joined) {
      const known = JSON.stringify(await clusterOf(pod));
      testbed.timeouts.push(`${pod.name} came back as a new member and is no voter ${PATIENCE_MS} ms later: ${known}`);
    }
    return joined && before !== incarnationOf(pod) ? proof : null;
  };
  return { impaired: [pod], heal };
}

function emptied(scene: Scene): Promise<Injection> {
  return replaced(scene, async () => {
    await scene.pod.running.crash();
    return "a new incarnation, a voter";
  });
}

/** A second SIGTERM is never sent: a sidecar that does not end by itself is a finding. */
function terminate(scene: Scene): Promise<Injection> {
  const { pod, testbed } = scene;
  return replaced(scene, async () => {
    const sidecar = pod.running;
    sidecar.kill("SIGTERM");
    const hasEnded = await within(MAX_DRAIN_MS, () => !sidecar.running);
    if (!hasEnded) await sidecar.crash();
    const exit = await sidecar.exited;
    if (exit.code === 0) return "exit status 0";
    const what = hasEnded ? `ended by ${JSON.stringify(exit)}` : `has not ended ${MAX_DRAIN_MS} ms`;
    testbed.broken.push(`${pod.name} ${what} after SIGTERM`);
    return null;
  });
}

export const MEMBER_FAULTS: Executors = { "directory-emptied": emptied, terminate };
