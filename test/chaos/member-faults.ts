/**
 * Membership faults: a pod returns as a new member, after losing its data directory or after a graceful shutdown. Such
 * a fault is injected only while every pod is a voter, because replacing two of three members would lose the quorum.
 */
import type { ClusterResponse } from "../../src/ports/application.ts";
import type { Pod } from "./pod.ts";
import type { Executors, Injection, FaultContext } from "./executor.ts";
import { within } from "./wait.ts";

/** Covers detecting the failure, admitting the new member, catching it up and removing the old member. */
const TIMEOUT_MS = 30_000;
const POLL_MS = 100;
/** The drain timeout, the grace period of the HTTP servers, and a margin for a busy machine. */
const MAX_DRAIN_MS = 15_000;

async function clusterOf(pod: Pod): Promise<ClusterResponse | null> {
  try {
    const { text } = await pod.agent.get(pod.running.ports.api, "/cluster");
    // The lock API guarantees this shape.
    return JSON.parse(text) as ClusterResponse;
  } catch {
    return null;
  }
}

/** Whether the pod's own view has as many voters as there are pods, including itself. */
async function isVoter(pod: Pod, pods: number): Promise<boolean> {
  const voters = (await clusterOf(pod))?.members.filter(({ voter }) => voter) ?? [];
  return voters.length === pods && voters.some(({ self }) => self);
}

function incarnationOf(pod: Pod): unknown {
  return pod.running.log.findLast(({ event }) => event === "started")?.["incarnation"];
}

/** Stops a pod and deletes its data, so that it returns as a new incarnation. */
async function replaced({ testbed, pod }: FaultContext, end: () => Promise<string | null>): Promise<Injection> {
  const { pods } = testbed;
  for (const one of pods) {
    if (!(await isVoter(one, pods.length))) throw new Error(`${one.name} is not a voter yet`);
  }
  const before = incarnationOf(pod);
  pod.expectsExit = true;
  const proof = await end();
  await pod.options.volume.empty();
  const heal = async (): Promise<string | null> => {
    await testbed.startPod(pod);
    const joined = await within(TIMEOUT_MS, () => isVoter(pod, pods.length), POLL_MS);
    if (!joined) {
      const known = JSON.stringify(await clusterOf(pod));
      testbed.timeouts.push(`${pod.name} rejoined as a new member but is not a voter after ${TIMEOUT_MS} ms: ${known}`);
    }
    return joined && before !== incarnationOf(pod) ? proof : null;
  };
  return { impaired: [pod], heal };
}

function emptied(context: FaultContext): Promise<Injection> {
  return replaced(context, async () => {
    await context.pod.running.crash();
    return "a new incarnation became a voter";
  });
}

/** Never sends a second SIGTERM: a sidecar that does not exit after the first has failed. */
function terminate(context: FaultContext): Promise<Injection> {
  const { pod, testbed } = context;
  return replaced(context, async () => {
    const sidecar = pod.running;
    sidecar.kill("SIGTERM");
    const hasEnded = await within(MAX_DRAIN_MS, () => !sidecar.running);
    if (!hasEnded) await sidecar.crash();
    const exit = await sidecar.exited;
    if (exit.code === 0) return "exit status 0";
    if (hasEnded) testbed.violations.push(`${pod.name} exited with ${JSON.stringify(exit)} after SIGTERM`);
    else testbed.timeouts.push(`${pod.name} was still running ${MAX_DRAIN_MS} ms after SIGTERM`);
    return null;
  });
}

export const MEMBER_FAULTS: Executors = { "directory-emptied": emptied, terminate };
