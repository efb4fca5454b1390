/**
 * Measures a large Deployment with TENURE_MAX_MEMBERS in simulated time, so the results do not depend on the machine.
 *
 *     node bench/fleet.ts [--pods 1000] [--runs 3]
 */
import { parseArgs } from "node:util";
import { present } from "../src/base/assert.ts";
import { Fleet } from "../test/simulation/fleet/fleet.ts";
import type { FleetPod } from "../test/simulation/fleet/pod.ts";
import { percentile } from "./statistics.ts";

const MAX_MEMBERS = 16;
const TEMPLATE = { maxMembers: MAX_MEMBERS };
/** Long enough for the leader to close its connections to the pods that it has refused. */
const SETTLE_MS = 15_000;
const IDLE_MS = 30_000;
/** A web server may leave the election on SIGTERM, and then serve its open requests for this long. */
const SLOW_EXIT_MS = 30_000;

const { values } = parseArgs({
  options: { pods: { type: "string", default: "1000" }, runs: { type: "string", default: "3" } },
});
const [pods, runs] = [Number(values.pods), Number(values.runs)];
const results = new Map<string, number[]>();

function record(label: string, value: number): void {
  results.set(label, [...(results.get(label) ?? []), value]);
}

const leaderOf = (fleet: Fleet): FleetPod => present(fleet.leader, "a pod must lead");

async function settle(fleet: Fleet): Promise<void> {
  const wanted = Math.min(fleet.replicas, MAX_MEMBERS);
  await fleet.until("a full group", () => fleet.isComplete && fleet.members.length === wanted);
  await fleet.run(SETTLE_MS);
  fleet.takeLongestGapMs();
}

/** A rollout has a quarter more pods, and as many again may be terminating. */
async function start(seed: number, replicas: number, isAtOnce = false): Promise<Fleet> {
  const fleet = new Fleet(seed, 2 * replicas + 10, TEMPLATE);
  if (isAtOnce) {
    await fleet.scale(1);
    fleet.replicas = 0;
    await fleet.run(SETTLE_MS);
    [fleet.startMs, fleet.dnsQueries] = [[0, 0], 0];
  }
  await fleet.scale(replicas);
  await settle(fleet);
  return fleet;
}

async function measureIdle(fleet: Fleet): Promise<void> {
  const { sidecar } = leaderOf(fleet);
  const waiting = fleet.waiting.map((pod) => pod.sidecar);
  const read = (): Readonly<Record<string, number>> => ({
    "messages sent by the leader": sidecar.messages,
    "handshakes of the leader": sidecar.handshakes,
    "API requests of the leader": sidecar.apiRequests,
    "API requests of a waiting pod": waiting.reduce((sum, each) => sum + each.apiRequests, 0) / waiting.length,
  });
  const before = read();
  await fleet.run(IDLE_MS);
  for (const [name, count] of Object.entries(read()).filter(([, each]) => !Number.isNaN(each)))
    record(`idle, ${fleet.replicas} pods: ${name} per second`, (count - (before[name] ?? 0)) / (IDLE_MS / 1_000));
}

async function measureCrash(fleet: Fleet): Promise<void> {
  leaderOf(fleet).kill();
  await fleet.until("a successor", () => fleet.leader !== undefined);
  record(`crash of the leader, ${fleet.replicas} pods: gap (s)`, fleet.takeLongestGapMs() / 1_000);
}

async function measureFreePlace(fleet: Fleet): Promise<void> {
  const leader = leaderOf(fleet);
  const before = leader.sidecar.handshakes;
  const leaver = present(
    fleet.members.find((pod) => pod !== leader),
    "the group must have a follower",
  );
  leaver.terminate();
  const filledMs = await fleet.until("a new member", () => leaver.isGone && fleet.members.length === MAX_MEMBERS);
  await settle(fleet);
  record("one place becomes free: time to fill it (s)", filledMs / 1_000);
  record("one place becomes free: handshakes of the leader", leader.sidecar.handshakes - before);
}

async function measureChange(fleet: Fleet, label: string, change: () => Promise<number>): Promise<void> {
  record(`${label}: duration (s)`, (await change()) / 1_000);
  record(`${label}: longest gap (s)`, fleet.takeLongestGapMs() / 1_000);
  await settle(fleet);
}

async function measureLargeFleet(seed: number): Promise<void> {
  const fleet = new Fleet(seed, 2 * pods + 10, TEMPLATE);
  await fleet.scale(3);
  await settle(fleet);
  fleet.dnsQueries = 0;
  await measureChange(fleet, `scaling from 3 to ${pods}`, () => fleet.scale(pods));
  record(`scaling from 3 to ${pods}: DNS queries`, fleet.dnsQueries);
  const job = fleet.addPod({ locksOnly: true });
  await fleet.until("the Job's sidecar to start", () => job.machine.sidecar !== null);
  record("a Job's pod after that: time to join (s)", (await fleet.until("it to join", () => job.isMember)) / 1_000);
  job.terminate();
  await settle(fleet);
  await measureIdle(fleet);
  await measureFreePlace(fleet);
  await measureChange(fleet, "default rollout", () => fleet.rollOut(TEMPLATE));
  await measureChange(fleet, "all members deleted gracefully", () => {
    for (const member of fleet.members) member.terminate();
    return fleet.until("a new leader", () => fleet.leader?.isTerminating === false);
  });
  fleet.exitMs = SLOW_EXIT_MS;
  await measureChange(fleet, "rollout of applications that exit slowly", () => fleet.rollOut(TEMPLATE));
  fleet.exitMs = 0;
  await measureChange(fleet, `scaling from ${pods} to 3`, () => fleet.scale(3));
}

for (let seed = 1; seed <= runs; seed += 1) {
  await measureLargeFleet(seed);
  await measureCrash(await start(seed, 3));
  await measureIdle(await start(seed, MAX_MEMBERS));
  for (const replicas of [pods / 4, pods / 2, pods].map((each) => Math.ceil(each))) {
    const fleet = await start(seed, replicas, true);
    record(`scaling from 0 to ${replicas} pods in one instant: DNS queries`, fleet.dnsQueries);
    if (replicas === pods) await measureCrash(fleet);
  }
}

console.log(`| Measurement, in ${runs} runs | Least | Most |\n| --- | --- | --- |`);
for (const [label, samples] of results)
  console.log(`| ${label} | ${[0, 1].map((part) => Number(percentile(samples, part).toFixed(2))).join(" | ")} |`);
