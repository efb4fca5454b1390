/** Rollbacks to the released programs while a pod that is cut off holds a stretched named lock (N13). */
import { describe, expect, it, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { TenureError } from "../../src/base/errors.ts";
import { GUARD_GROUP_ID } from "../../src/ports/group-lease.ts";
import type { TenureNode } from "../../src/node/node.ts";
import { outsideMicrotasks } from "../simulation/engine/microtasks.ts";
import type { Pod } from "../simulation/black-box/pod.ts";
import { CURRENT, type Release, RELEASES } from "../simulation/upgrade/releases.ts";
import { createWorld, runUntil } from "../simulation/upgrade/simulate.ts";
import type { BlackBoxWorld } from "../simulation/black-box/world.ts";
import { featuresOf } from "../simulation/engine/features.ts";

const releaseOf = (version: string): Release =>
  present(
    RELEASES.find((each) => each.version === version),
    "the release must be recorded",
  );
const [V05, V07] = [releaseOf("0.5.0"), releaseOf("0.7.0")];

/** Valid for 0.7.0 and later. */
const nodeOf = ({ sidecar }: Pod) => present(sidecar, "the pod must run").services.node as TenureNode;

/** A group of the current version that has stalled. Its last pod holds the lock, and its first pod leads. */
class StalledGroup {
  readonly world: BlackBoxWorld;
  readonly leader: Pod;
  readonly holder: Pod;
  readonly #callers: readonly Pod[];
  #holders: readonly Pod[] = [];

  constructor(replicas: number, foundedBy: Release = CURRENT) {
    const settings = { rates: "exact", groupLeaseMs: 120_000, fastRecovery: true, drainTimeoutMs: 0 } as const;
    this.world = createWorld(1, V05, { replicas, ...settings });
    const { pods, machines, directory } = this.world;
    directory.faulty = false;
    for (const pod of machines) pod.hasApplication = false;
    this.holder = present(pods.at(-1), "there must be a pod");
    this.leader = present(pods[0], "there must be a pod");
    if (foundedBy !== CURRENT) {
      this.start(this.leader, foundedBy);
      this.run(10_000);
      this.leader.kill("kept");
    }
    for (const pod of pods) {
      this.start(pod, CURRENT);
      runUntil(this.world, 20_000, () => pod.isReady);
    }
    this.#callers = [this.holder];
    this.#poll();
    this.run(10_000);
    for (const ms of [700, 1_500]) this.stall(ms);
    expect(this.#holders.map(({ name }) => name)).toEqual([this.holder.name]);
    expect(nodeOf(this.leader).replica?.core.promise.largestMs).toBe(8_000);
    this.#callers = machines;
  }

  run(ms: number): void {
    runUntil(this.world, ms, () => false);
  }

  stall(ms: number): void {
    this.leader.pause();
    this.run(ms);
    this.leader.resume();
    this.run(2_000);
  }

  start(pod: Pod, release: Release): void {
    pod.image = release;
    pod.start();
  }

  /** Returns how long the shutdown took. */
  stop(pod: Pod, graceMs = 30_000): number {
    const { scheduler } = this.world;
    const startMs = scheduler.nowMs;
    let hasExited = false;
    pod.terminate(() => (hasExited = true));
    runUntil(this.world, graceMs, () => hasExited);
    pod.kill("deleted");
    return scheduler.nowMs - startMs;
  }

  /** Starts an additional pod. */
  surge(release: Release): Pod {
    this.world.directory.size += 1;
    const pod = present(this.world.pods.at(-1), "there must be a pod");
    this.start(pod, release);
    return pod;
  }

  cutOffHolder(): void {
    const { machines, network } = this.world;
    for (const { position } of machines.filter((pod) => pod !== this.holder)) {
      network.cut(position, this.holder.position);
      network.cut(this.holder.position, position);
    }
    this.holder.apiCuts = 1;
  }

  /** Stops every pod but the holder, and returns how long the last one took. */
  stopOthers(graceMs?: number): number {
    for (const pod of this.world.pods.slice(1, -1)) this.stop(pod);
    return this.stop(this.leader, graceMs);
  }

  expectNewHolder(): void {
    expect(runUntil(this.world, 35_000, () => this.#holders.some((pod) => pod !== this.holder))).toBe(true);
  }

  #poll(): void {
    this.#holders = this.#callers.filter(
      ({ paused, sidecar, name }) =>
        !paused && sidecar?.services.requestLock({ name: "billing", client: name, wants: "lock" }).isLeader === true,
    );
    if (this.#holders.length > 1) this.world.fail(new Error("the lock has two holders"));
    this.world.scheduler.after(100, () => this.#poll());
  }
}

describe.each([2, 3])("a stalled group of %i pods", (replicas) => {
  it.each([...RELEASES, CURRENT])("is released at once, and $version waits for the lock", (release) =>
    outsideMicrotasks(() => {
      const group = new StalledGroup(replicas);
      for (const pod of group.world.pods.slice(1, -1)) group.stop(pod);
      group.run(1_000);
      group.cutOffHolder();
      group.run(5_000);
      expect(group.stop(group.leader)).toBeLessThan(5_000);
      group.start(group.leader, release);
      if (release === CURRENT)
        expect(runUntil(group.world, 3_000, () => nodeOf(group.leader).groupId !== null)).toBe(true);
      group.expectNewHolder();
    }),
  );

  it("is released for every version if the holder has shut down too", () =>
    outsideMicrotasks(() => {
      const group = new StalledGroup(replicas);
      group.stop(group.holder);
      group.stopOthers();
      expect(group.world.lease.annotations["tenure/released"]).toBe("true");
    }));

  it("is released with a ticket if the holder is the leader", () =>
    outsideMicrotasks(() => {
      const group = new StalledGroup(replicas);
      group.stop(group.leader);
      group.start(group.leader, CURRENT);
      group.run(3_000);
      for (const pod of group.world.pods.slice(1, -1)) {
        void pod.sidecar?.services.application.resign(group.holder.name, null).catch(() => undefined);
      }
      group.run(3_000);
      group.cutOffHolder();
      for (const pod of group.world.pods.slice(1, -1)) pod.kill("deleted");
      group.stop(group.leader);
      group.start(group.leader, V05);
      group.expectNewHolder();
    }));

  it("admits 0.5.0 during further stalls, once no stretched grant is left", () =>
    outsideMicrotasks(() => {
      const group = new StalledGroup(replicas);
      const { node } = present(group.surge(V05).sidecar, "the pod must run").services;
      group.run(5_000);
      expect(node.groupId).toBeNull();
      for (let count = 0; count < 4; count += 1) group.stall(2_000);
      expect(node.groupId).not.toBeNull();
    }));
});

it("0.5.0 cannot join, take over and release the group while a stretched grant lasts", () =>
  outsideMicrotasks(() => {
    const group = new StalledGroup(2);
    const old = group.surge(V05);
    runUntil(group.world, 30_000, () => old.sidecar?.services.node.groupId !== null);
    group.run(500);
    group.cutOffHolder();
    group.stop(group.leader);
    group.stop(old);
    group.start(old, V05);
    group.expectNewHolder();
  }));

it("no grant is stretched while 0.5.0 could resume a member from its disk", () =>
  outsideMicrotasks(() => {
    const group = new StalledGroup(2, V05);
    group.cutOffHolder();
    group.run(5_000);
    expect(featuresOf(nodeOf(group.holder)).locks.local.holdOf("billing")).toBeNull();
  }));

it.each([
  { next: V07, graceMs: 30_000 },
  { next: CURRENT, graceMs: 5_000 },
  { next: V05, graceMs: 30_000 },
  { next: V05, graceMs: 5_000 },
])("a group with job records passes to $next.version after a grace period of $graceMs ms", ({ next, graceMs }) =>
  outsideMicrotasks(() => {
    const group = new StalledGroup(2);
    featuresOf(nodeOf(group.leader)).jobs.operations.submit(() => ({ kind: "keep", name: "report", keepMs: 600_000 }));
    group.run(1_000);
    group.cutOffHolder();
    group.run(5_000);
    group.stopOthers(graceMs);
    group.start(group.leader, next);
    group.expectNewHolder();
    if (next !== V05) expect(nodeOf(group.leader).replica?.core.jobs.get("report")).toBeDefined();
  }),
);

describe("the last pod of a group with job records", () => {
  /** Shuts the leader down, and returns once it has written the guard. */
  function guard() {
    const group = new StalledGroup(2);
    const { world, leader } = group;
    const { options } = nodeOf(leader);
    featuresOf(nodeOf(leader)).jobs.operations.submit(() => ({ kind: "keep", name: "report", keepMs: 600_000 }));
    group.run(1_000);
    group.cutOffHolder();
    group.run(5_000);
    let hasExited = false;
    // `terminate` would also report an exit at the end of the grace period.
    void nodeOf(leader)
      .leave(0)
      .then(() => (hasExited = true));
    expect(runUntil(world, 20_000, () => world.lease.annotations["tenure/group"] === GUARD_GROUP_ID)).toBe(true);
    const expectExit = (): void => expect(runUntil(world, 30_000, () => hasExited)).toBe(true);
    return { group, store: options.groupLease, expectExit };
  }

  it("passes them to 0.7.0 although its first attempt to lift the guard fails", () =>
    outsideMicrotasks(() => {
      const { group, store, expectExit } = guard();
      vi.spyOn(store, "write").mockRejectedValueOnce(new TenureError("group_lease_unavailable", "500"));
      expectExit();
      group.leader.kill("deleted");
      group.start(group.leader, V07);
      group.expectNewHolder();
      expect(nodeOf(group.leader).replica?.core.jobs.get("report")).toBeDefined();
    }));

  it("exits in time if the API server hangs while it lifts the guard", () =>
    outsideMicrotasks(() => {
      const { store, expectExit } = guard();
      const { promise: never } = Promise.withResolvers<never>();
      vi.spyOn(store, "write").mockImplementation(() => {
        vi.spyOn(store, "read").mockReturnValue(never);
        return never;
      });
      expectExit();
    }));
});

it("grants stretch after an upgrade from 0.5.0 in a group without recovery tickets", () =>
  outsideMicrotasks(() => {
    const settings = { rates: "exact", groupLeaseMs: 120_000, fastRecovery: false, drainTimeoutMs: 0 } as const;
    const world = createWorld(1, V05, { replicas: 5, ...settings });
    const run = (ms: number): boolean => runUntil(world, ms, () => false);
    world.directory.faulty = false;
    for (const pod of world.machines) pod.hasApplication = false;
    for (const pod of world.pods) {
      pod.image = V05;
      pod.start();
    }
    run(25_000);
    for (const pod of world.pods) {
      let hasExited = false;
      pod.terminate(() => (hasExited = true));
      runUntil(world, 30_000, () => hasExited);
      pod.kill("deleted");
      pod.image = CURRENT;
      pod.start();
      run(10_000);
    }
    const leading = (pod: Pod) => nodeOf(pod).replica?.core.leadershipView().leading;
    const leader = present(world.pods.find(leading), "there must be a leader");
    for (const ms of [700, 1_500]) {
      leader.pause();
      run(ms);
      leader.resume();
      run(2_000);
    }
    expect(leading(leader)?.ttlStretchOf(present(nodeOf(leader).self, "the pod must be a member").id)).toBe(4);
  }));
