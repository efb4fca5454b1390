/** The wait for a new group after the loss of quorum or of all pods: probes, the countdown and `recover`. */
import { describe, expect, it } from "vitest";
import { recover, type RecoverResult } from "../../src/cli/recover.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

const GROUP_LEASE_MS = 300_000;
/** Without recovery tickets the Lease is renewed least often, so a live group is hardest to tell from a lost one. */
const SLOW_RENEWALS = { ...DEFAULTS, fastRecovery: false };

async function settled(options = {}): Promise<NodeWorld> {
  const world = await NodeWorld.formed(3, { ...DEFAULTS, ...options });
  await world.run(70_000, 500);
  return world;
}

/** Replaces pods 0 to 2 with pods 3 and 4. Returns the last token of the lost group. */
async function replaceAll(world: NodeWorld): Promise<number> {
  const { token } = world.status(world.leader());
  for (const pod of world.ordinals()) await world.kill(pod, "lost");
  for (const pod of [3, 4]) await world.add(pod, DEFAULTS);
  await world.run(5_000);
  return token ?? Infinity;
}

/** Adds pod 3, which reaches the API server but no peer. */
async function addUnreachablePod(world: NodeWorld): Promise<void> {
  await world.add(3, DEFAULTS, () => world.isolate(3));
  await world.run(2_000);
}

function overviewOf(world: NodeWorld, pod: number): NodeOverview {
  return new NodeOverview(world.node(pod), new NodeApplication(world.node(pod)));
}

function confirmationOf(world: NodeWorld): string | undefined {
  return world.groupLease.object?.record?.groupId.slice(0, 8);
}

async function runRecover(world: NodeWorld, pod: number, confirmation: string | undefined): Promise<RecoverResult> {
  const overview = overviewOf(world, pod);
  let isDone = false;
  const result = recover({
    store: world.groupLease.connect(),
    cluster: () => Promise.resolve(overview.cluster()),
    confirmation,
    sleep: (durationMs) => new Promise((resolve) => world.after(durationMs, resolve)),
    onProgress: () => undefined,
  }).finally(() => (isDone = true));
  await world.until("recover has finished", () => isDone, GROUP_LEASE_MS);
  return result;
}

describe("a pod that waits for a lost group", () => {
  it("lets its application start, and reports that it is neither the leader nor a member", async () => {
    const world = await settled();
    await replaceAll(world);
    const application = new NodeApplication(world.node(3));
    await world.until("the pod has found that the group is lost", () => application.recovering(), 10_000);
    expect([application.status().isLeader, application.ready()]).toEqual([false, false]);
  });

  // The first lookup often precedes the addresses of the other new pods, and CoreDNS repeats its response for 30 s.
  it.each([
    { listed: "only another waiting pod", pods: [3], mayStart: true },
    { listed: "a pod of the lost group too", pods: [0, 3], mayStart: false },
    { listed: "no pod", pods: [], mayStart: false },
  ])("lets its application start at once ($mayStart) if DNS lists $listed", async ({ pods, mayStart }) => {
    const world = await settled();
    for (const pod of world.ordinals()) await world.kill(pod, "lost");
    world.directory.size = 0;
    world.directory.isTerminating = (pod) => pods.includes(pod);
    for (const pod of [3, 4]) await world.add(pod, DEFAULTS);
    await world.run(5_000);
    expect(world.node(4).joining.awaitsLostGroup).toBe(mayStart);
  });

  it("does not let its application start if it cannot read the Lease", async () => {
    const world = await settled();
    await replaceAll(world);
    await world.run(110_000, 500);
    world.setApiTiming(3, UNREACHABLE);
    await world.run(2_000);
    expect([world.node(3).joining.awaitsLostGroup, world.node(4).joining.awaitsLostGroup]).toEqual([false, true]);
  });

  it("does not mistake a live group that it cannot reach for a lost one", async () => {
    const world = await settled(SLOW_RENEWALS);
    await addUnreachablePod(world);
    for (let second = 0; second < 400; second += 1) {
      await world.run(1_000, 500);
      expect(world.node(3).joining.awaitsLostGroup).toBe(false);
    }
  });

  it.each([
    ["all pods were replaced", {}, (world: NodeWorld) => replaceAll(world).then(() => 3)],
    ["it has a recovery ticket", {}, loseQuorum],
    ["it is a voter without a recovery ticket", SLOW_RENEWALS, loseQuorum],
  ])("counts down to the new group if %s", async (_situation, options, inject) => {
    const world = await settled(options);
    const pod = await inject(world);
    const promisedAtMs =
      world.clock.nowMs + (overviewOf(world, pod).cluster().groupLease.bootstrap?.leftMs ?? Infinity);
    await world.until("there is a leader", () => world.holders().length === 1, GROUP_LEASE_MS + 10_000);
    expect(Math.abs(world.clock.nowMs - promisedAtMs)).toBeLessThan(2_000);
  });
});

/** Returns the only surviving voter. */
async function loseQuorum(world: NodeWorld): Promise<number> {
  const survivor = world.follower();
  for (const pod of world.ordinals()) if (pod !== survivor) await world.kill(pod, "lost");
  await world.run(5_000);
  return survivor;
}

describe("recover", () => {
  it("ends the wait, and the new group's tokens exceed the old ceiling", async () => {
    const world = await settled();
    const token = await replaceAll(world);
    const [startMs, lost] = [world.clock.nowMs, world.groupLease.object?.record];
    const { kind, message } = await runRecover(world, 3, confirmationOf(world));
    expect([kind, message]).toEqual(["released", expect.stringContaining(`app-${world.leader()} is the leader`)]);
    expect(world.holders()).toHaveLength(1);
    expect(world.clock.nowMs - startMs).toBeLessThan(110_000);
    expect(world.status(world.leader()).token).toBeGreaterThan(Math.max(token, lost?.tokenCeiling ?? Infinity));
  });

  it.each(["the survivor", "a replacement pod"])("works in %s while a voter without a ticket runs", async (place) => {
    const world = await settled(SLOW_RENEWALS);
    const survivor = world.follower();
    const missing = world.ordinals().filter((pod) => pod !== survivor);
    for (const pod of missing) await world.kill(pod);
    await world.add(3, SLOW_RENEWALS);
    await world.run(60_000, 500);
    const [startMs, lost] = [world.clock.nowMs, world.groupLease.object?.record];
    expect([world.holders(), world.status(survivor).reason]).toEqual([[], "no-quorum"]);

    const { kind, message } = await runRecover(world, place === "the survivor" ? survivor : 3, confirmationOf(world));
    expect(message).toContain(`app-${world.leader()} is the leader of the new group`);
    expect(kind).toBe("released");
    expect(world.clock.nowMs - startMs).toBeLessThan(60_000);
    expect(await world.maxHolders(10_000)).toBe(1);
    expect(world.members()).toHaveLength(2);
    expect(world.status(world.leader()).token).toBeGreaterThan(lost?.tokenCeiling ?? Infinity);

    // The missing pods are a quorum of the old group, and return with its state before its group lease would expire.
    for (const pod of missing) await world.start(pod);
    expect(await world.maxHolders(20_000)).toBe(1);
    expect(world.members()).toHaveLength(4);
  });

  it("does not count the members that the lost group had removed", async () => {
    const world = await settled();
    const last = world.leader();
    const removed = world.ordinals().filter((pod) => pod !== last);
    for (const pod of removed) world.machine(pod).stopKeepingDisk(0);
    await world.until("the removed pods have exited", () => world.ordinals().length === 1);
    await world.kill(last, "lost");
    for (const pod of removed) await world.start(pod);
    await world.run(5_000);
    expect(await runRecover(world, removed[0] ?? 0, confirmationOf(world))).toMatchObject({ kind: "released" });
    expect(world.holders()).toHaveLength(1);
  });

  it.each([undefined, "00000bad"])("states the risk and changes nothing with the confirmation %s", async (given) => {
    const world = await settled();
    await replaceAll(world);
    const before = world.groupLease.object;
    const { kind, message } = await runRecover(world, 3, given);
    expect(kind).toBe("unconfirmed");
    expect(message).toContain("two pods can hold the same lock");
    expect(message).toContain("It has found none running,\nbut probes at most 256 addresses");
    expect(message).toContain(`--confirm ${confirmationOf(world)}\nIt will first watch the Lease for renewals`);
    expect(world.groupLease.object).toBe(before);
  });

  it("refuses while a group that the pod cannot reach renews the Lease", async () => {
    const world = await settled(SLOW_RENEWALS);
    await addUnreachablePod(world);
    const { kind, message } = await runRecover(world, 3, confirmationOf(world));
    expect([kind, message]).toEqual(["refused", expect.stringContaining("is being renewed")]);
    expect(await world.maxHolders(10_000)).toBe(1);
  });

  it("refuses in a member of a healthy group", async () => {
    const world = await settled();
    const { kind, message } = await runRecover(world, world.follower(), confirmationOf(world));
    expect([kind, message]).toEqual(["refused", expect.stringContaining("is not waiting")]);
  });
});

/**
 * Leaves two of three voters running, unable to reach each other or the API server, and adds pod 3. The survivors have
 * no quorum, but their group lease is still valid.
 */
async function splitMajority(world: NodeWorld, lost: number): Promise<readonly [number, number]> {
  const [first = 0, second = 0] = world.ordinals().filter((pod) => pod !== lost);
  await world.kill(lost, "lost");
  world.cut(first, second);
  for (const pod of [first, second]) world.setApiTiming(pod, UNREACHABLE);
  await world.add(3, SLOW_RENEWALS);
  await world.run(5_000);
  return [first, second];
}

/** Runs `recover` in pod 3 and restores the network when the command ends. Fails if two pods then hold the lock. */
async function recoverAndHeal(world: NodeWorld): Promise<RecoverResult> {
  const result = await runRecover(world, 3, confirmationOf(world));
  world.heal();
  expect(await world.maxHolders(10_000)).toBe(1);
  return result;
}

describe("recover next to survivors that could have a leader", () => {
  it.each(["leader", "follower"] as const)("refuses if a majority is split after the loss of the %s", async (role) => {
    const world = await settled(SLOW_RENEWALS);
    const survivors = await splitMajority(world, world[role]());
    await world.run(110_000, 500);
    for (const pod of survivors) expect(world.status(pod).reason).toBe("no-quorum");
    const { kind, message } = await recoverAndHeal(world);
    expect([kind, message]).toEqual(["refused", expect.stringContaining("2 pods of the lost group are still running")]);
    for (const pod of survivors) expect(message).toContain(`app-${pod}`);
  });

  it("refuses if the second survivor becomes reachable during the wait", async () => {
    const world = await settled(SLOW_RENEWALS);
    const [, second] = await splitMajority(world, world.leader());
    await world.kill(second);
    await world.run(3_000);
    world.after(60_000, () => world.machine(second).start(() => undefined));
    const { kind, message } = await recoverAndHeal(world);
    expect([kind, message]).toEqual(["refused", expect.stringContaining(`stop app-${second} and repeat`)]);
  });

  it("refuses in one of two survivors among five voters, and works once the other has stopped", async () => {
    const world = await NodeWorld.formed(5, SLOW_RENEWALS);
    await world.run(70_000, 500);
    const [first = 0, second = 0, ...lost] = world.ordinals();
    for (const pod of lost) await world.kill(pod, "lost");
    await world.run(5_000);
    const { kind, message } = await runRecover(world, second, confirmationOf(world));
    expect([kind, message]).toEqual(["refused", expect.stringContaining(`stop app-${first} and repeat`)]);

    await world.kill(first);
    await world.run(5_000);
    expect((await runRecover(world, second, confirmationOf(world))).kind).toBe("released");
    expect(world.holders()).toEqual([second]);
  });

  it("counts a connected survivor that the Service no longer lists", async () => {
    const world = await NodeWorld.formed(5, SLOW_RENEWALS);
    await world.run(70_000, 500);
    const [first = 0, second = 0] = world.ordinals().filter((pod) => pod !== world.leader());
    for (const pod of world.ordinals()) if (pod !== first && pod !== second) await world.kill(pod, "lost");
    world.directory.isEmpty = true;
    await world.run(5_000);
    const { kind, message } = await runRecover(world, first, confirmationOf(world));
    expect([kind, message]).toEqual(["refused", expect.stringContaining(`stop app-${second} and repeat`)]);
  });

  it("works in a surviving leader, to which a replacement pod refers the operator", async () => {
    const world = await settled(SLOW_RENEWALS);
    const leader = world.leader();
    for (const pod of world.ordinals()) if (pod !== leader) await world.kill(pod, "lost");
    await world.add(3, SLOW_RENEWALS);
    await world.run(10_000);
    const { kind, message } = await runRecover(world, 3, confirmationOf(world));
    expect([kind, message]).toEqual(["refused", expect.stringContaining(`kubectl exec app-${leader} `)]);
    expect((await runRecover(world, leader, confirmationOf(world))).message).toContain("released the lost group");
    expect(await world.maxHolders(10_000)).toBe(1);
  });
});
