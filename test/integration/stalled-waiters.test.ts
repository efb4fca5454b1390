/** A sidecar does not blame its clients for its own stall, and no number of waiters makes it stall again. */
import { expect, it, onTestFinished, vi } from "vitest";
import { WAITER_TIMEOUT_MS } from "../../src/base/limits.ts";
import { LocalLocks } from "../../src/features/locks/pod/local-locks.ts";
import { PendingRequests } from "../../src/features/locks/pod/requests.ts";
import { SLICE_SIZE } from "../../src/node/timers/sliced-pass.ts";
import { unixMs } from "../../src/ports/wall-clock.ts";
import { D } from "../support/timing.ts";
import { LockPods } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";

const STALL_MS = 3_000;
const idsUpTo = (count: number): readonly number[] => Array.from({ length: count }, (_, at) => at + 1);

/** The leader's client holds the locks, and a client of the first follower waits for all of them. */
async function startWaiters(count: number) {
  const pods = await LockPods.start(3);
  const [leader = 0, pod = 0] = pods.byRole;
  const [holder, waiter] = [new SessionClient(pods, leader, "holder"), new SessionClient(pods, pod, "waiter")];
  for (const client of [holder, waiter]) {
    client.send(...idsUpTo(count).map((id) => ({ op: "acquire", id, name: `account/${id}`, fifo: true }) as const));
    await pods.world.run(D);
  }
  expect([holder.all("granted").length, waiter.all("waiting").length >= count]).toEqual([count, true]);
  return { pods, pod, holder, waiter };
}

/** As in Node.js, the timers that are due run before the input is read. */
async function stall({ world }: LockPods, pod: number, readInput: () => void): Promise<void> {
  world.pause(pod);
  await world.run(STALL_MS);
  world.resume(pod);
  world.after(1, readInput);
}

/** Counts the waiters that are examined or suspended, by the simulated millisecond. */
function countVisits({ world }: LockPods) {
  const visits = { suspended: 0, mostInOneTurn: 0 };
  let turn = { atMs: 0, count: 0 };
  const count = (): void => {
    const atMs = world.clock.nowMs;
    turn = { atMs, count: atMs === turn.atMs ? turn.count + 1 : 1 };
    visits.mostInOneTurn = Math.max(visits.mostInOneTurn, turn.count);
  };

  const [examine, suspend] = [LocalLocks.prototype.waiterStatus, PendingRequests.prototype.suspend];
  vi.spyOn(LocalLocks.prototype, "waiterStatus").mockImplementation(function (this: LocalLocks, ...args) {
    count();
    return examine.apply(this, args);
  });
  vi.spyOn(PendingRequests.prototype, "suspend").mockImplementation(function (this: PendingRequests, interest) {
    count();
    visits.suspended += 1;
    suspend.call(this, interest);
  });
  onTestFinished(() => void vi.restoreAllMocks());
  return visits;
}

it("a stall of 3 s with 10,000 waiters pauses no waiter, loses no lock, and delays no job beside them", async () => {
  const { pods, pod, holder, waiter } = await startWaiters(10_000);
  const { world } = pods;
  const visits = countVisits(pods);

  waiter.isFrozen = true;
  await stall(pods, pod, () => {
    waiter.isFrozen = false;
    waiter.send({ op: "renew" });
  });
  await world.run(2 * D);
  expect(visits.suspended).toBe(0);
  expect(visits.mostInOneTurn).toBeLessThanOrEqual(2 * SLICE_SIZE);
  expect(holder.all("lost")).toEqual([]);

  const id = 10_001;
  holder.send({ op: "acquire", id, name: "report" });
  await holder.until("granted", id);
  const job = { run: "one", calledAt: Math.round(unixMs(world.node(pod).options.clock)), keepMs: 20_000 };
  waiter.send({ op: "acquire", id, name: "report", try: true, job });
  await world.run(3_000);
  expect(waiter.all("denied", id)).toHaveLength(1);
});

it("the waiters of a frozen client are paused and resumed in slices, and all are served afterward", async () => {
  const count = 5 * SLICE_SIZE;
  const { pods, holder, waiter } = await startWaiters(count);
  const visits = countVisits(pods);

  waiter.isFrozen = true;
  await pods.world.run(WAITER_TIMEOUT_MS + D);
  expect(visits.suspended).toBe(count);
  for (let from = 0; from < count; from += SLICE_SIZE) {
    holder.send(...idsUpTo(SLICE_SIZE).map((id) => ({ op: "release", id: from + id }) as const));
    await pods.world.run(10);
  }
  await pods.world.run(D);
  expect(waiter.all("granted")).toEqual([]);

  // The last request ends before its slice is resumed.
  waiter.isFrozen = false;
  waiter.send({ op: "renew" });
  waiter.send({ op: "release", id: count });
  await pods.world.run(D);
  expect(waiter.all("granted")).toHaveLength(count - 1);
  expect(pods.locks(pods.byRole[1] ?? 0).local.footprint.requests).toBe(count - 1);
  expect(visits.mostInOneTurn).toBeLessThanOrEqual(2 * SLICE_SIZE);
});

it("the loss of the leader reaches the waiters in slices", async () => {
  const count = 5 * SLICE_SIZE;
  const { pods, pod } = await startWaiters(count);
  const visits = countVisits(pods);
  pods.world.isolate(pod);
  await pods.world.run(3 * D);
  expect(visits.mostInOneTurn).toBeGreaterThan(0);
  expect(visits.mostInOneTurn).toBeLessThanOrEqual(2 * SLICE_SIZE);
});

it("a poller keeps its place in the queue when its sidecar stalls", async () => {
  const pods = await LockPods.start(3);
  const [leader = 0, pod = 0] = pods.byRole;
  await pods.holdAll(leader, ["report"]);
  const waitingSince = (): readonly number[] => pods.locks(pod).local.waiting.map(({ since }) => since);
  pods.request(pod, "report", "poller");
  const before = waitingSince();

  await stall(pods, pod, () => void pods.request(pod, "report", "poller"));
  await pods.world.run(D / 4);
  expect([before.length, waitingSince()]).toEqual([1, before]);
});
