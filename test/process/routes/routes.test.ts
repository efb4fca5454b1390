/**
 * Takes three replicas of each route in docs/guides/leader-election.md through a sequence of faults, with TLS and
 * default timings. Work must never overlap or be completed twice, and must resume after each fault.
 */
import { setTimeout as delay } from "node:timers/promises";
import { expect, it } from "vitest";
import type { Sidecar } from "../../support/sidecar.ts";
import { expectWithin, WAIT_TIMEOUT_MS } from "../../support/timeout.ts";
import { type Entry, type Pods, uptimeMs } from "./pods.ts";
import { type Route, ROUTES } from "./routes.ts";
import { startPods } from "./start.ts";

/** Covers the default lease when it is stretched, but not the application timeout. */
const RESUMES_WITHIN_MS = 18_000;
/** Longer than any deadline that has not been stretched, with the default lease. */
const LONGEST_STALL_MS = 2_400;

/** A fault strikes the pod that has just begun `task`, and ends when the work has resumed. */
type Fault = (pods: Pods, task: Entry, route: Route) => Promise<void>;

/** Waits for a task with a newer token. */
async function resumed(pods: Pods, { token, atMs }: Entry, limitMs = RESUMES_WITHIN_MS): Promise<Entry> {
  const began = await pods.next("a successor", (entry) => entry.token > token && entry.event === "began", atMs);
  expectWithin("the takeover", began.atMs - atMs, limitMs);
  return began;
}

async function awaitFailover(pods: Pods, task: Entry, route: Route): Promise<void> {
  pods.outages.push([task, await resumed(pods, task, route.failoverMs)]);
}

/** Checks that the task was completed, and that the successor did not start it again. */
function expectFinished(pods: Pods, { token, task }: Entry): void {
  const own = pods.entries().filter((entry) => entry.task === task && entry.token >= token);
  expect(own.at(-1)).toMatchObject({ token, event: "done" });
}

const kill: Fault = async (pods, task, route) => {
  pods.signal(task.name, "SIGKILL");
  await awaitFailover(pods, task, route);
};

const terminate: Fault = async (pods, task) => {
  const { exited } = pods.container(task.name);
  pods.signal(task.name, "SIGTERM");
  await resumed(pods, task);
  expect(await Promise.race([exited, delay(WAIT_TIMEOUT_MS, "still running", { ref: false })])).toBe(0);
  expectFinished(pods, task);
};

const restartSidecar: Fault = async (pods, task, route) => {
  await pods.group.member(task.name).crash();
  await awaitFailover(pods, task, route);
  await pods.group.startMember(task.name);
  await pods.group.untilFormed();
};

const freeze: Fault = async (pods, task, route) => {
  const thaw = pods.freeze(task.name);
  await awaitFailover(pods, task, route);
  thaw();
};

const drain: Fault = async (pods, task) => {
  const sidecar = pods.group.member(task.name);
  await sidecar.request("PUT", "/eligibility", { body: { eligible: false } });
  // An unconfirmed drain would last for 10 s.
  await resumed(pods, task, 9_000);
  await sidecar.request("PUT", "/eligibility", { body: { eligible: true } });
  expectFinished(pods, task);
};

/** The task never ends by itself and no renewal arrives, so only the example can prevent an overlap. */
const freezeSidecar: Fault = async (pods, task, route) => {
  if (route.breakPod === undefined) pods.write("hang");
  const hung = route.breakPod ? task : await pods.next("a hung task", ({ event }) => event === "hung", task.atMs);
  const sidecar = pods.group.member(hung.name);
  await sidecar.pause();
  await awaitFailover(pods, hung, route);
  sidecar.resume();
  await pods.group.untilFormed();
};

const breakWork: Fault = async (pods, task, route) => {
  if (route.breakPod === undefined) pods.write("break");
  else route.breakPod(pods, task.name);
  const failed = route.breakPod ? task : await pods.next("a failure", ({ event }) => event === "failed", task.atMs);
  expect((await resumed(pods, failed)).name).not.toBe(failed.name);
};

/** Returns a stall that a holder survives, but that stretches the lease further. */
async function nextStallMs(sidecar: Sidecar): Promise<number> {
  const configured = await sidecar.metric("tenure_lease_duration_seconds");
  const current = await sidecar.metric("tenure_lease_current_duration_seconds");
  return 330 * (Number(current) - 0.3 * Number(configured));
}

/** Stalls the whole pod for longer and longer. A named lock does not stretch, so a scheduled run may be interrupted. */
const stall: Fault = async (pods, task, route) => {
  const sidecar = pods.group.member(task.name);
  for (let [round, stallMs] = [1, 0]; stallMs < LONGEST_STALL_MS; round += 1) {
    if (round > 30) throw new Error("the stalls did not stretch the lease");
    stallMs = Math.min(LONGEST_STALL_MS, route.isScheduled ? 600 * round : await nextStallMs(sidecar));
    const thaw = pods.freeze(task.name);
    await sidecar.pause();
    await delay(stallMs);
    sidecar.resume();
    thaw();
    // With a constant gap, each stall could begin just after a heartbeat, and delay the next one too little to count.
    await delay(route.isScheduled ? 800 : 800 + ((110 * round) % 400));
  }
  const next = await pods.next("a task after the stalls", ({ event }) => event === "began");
  pods.outages.push([task, next]);
  const { token } = await pods.next("its completion", ({ event }) => event === "done", next.atMs);
  if (!route.isScheduled) expect(token, "the leader survives the stalls").toBe(task.token);
};

/** The stalls come last, because the lease stays stretched for a minute. */
const FAULTS = { kill, terminate, restartSidecar, freeze, breakWork, stall };

it.concurrent.for(ROUTES)("$file does its work once through every fault", async (route, context) => {
  const pods = await startPods(context, route);
  let stage = "start";
  context.onTestFailed(() => console.error(`${route.file} failed in or after "${stage}"\n${pods.logs()}`));

  await route.start(pods);
  await pods.next("the first task", ({ event }) => event === "done", 0);
  // A scheduled job has no leadership to hand over, and its faults take longest.
  for (const [name, fault] of Object.entries(route.isScheduled ? FAULTS : { drain, freezeSidecar, ...FAULTS })) {
    await route.settle?.(pods);
    stage = name;
    // Usually the first task of the previous fault's successor.
    const current = pods.entries().findLast(({ event }) => event === "began");
    const sinceMs = Math.max(current?.atMs ?? 0, uptimeMs() - 150);
    await fault(pods, await pods.next("a new task", ({ event }) => event === "began", sinceMs), route);
  }
  expect((await route.missing?.(pods)) ?? [], "the work that was not completed").toEqual([]);
});
