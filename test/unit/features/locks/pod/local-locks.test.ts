import { describe, expect, it } from "vitest";
import { ALL_RIGHTS, NO_RIGHTS } from "../../../../../src/ports/rights.ts";
import { WAITER_TIMEOUT_MS } from "../../../../../src/base/limits.ts";
import { RenewalGroup, type RenewedGrant } from "../../../../../src/features/locks/protocol/member/renewal-group.ts";
import type { LockNotification } from "../../../../../src/features/locks/api.ts";
import { APPLICATION_TIMEOUT_MS, lockOf, LocksFixture } from "./fixture.ts";

describe("a request", () => {
  it("waits with the state of the node while the pod is in no group, and is granted in the next one", () => {
    const pod = new LocksFixture();
    expect(pod.poll(lockOf("x"))).toMatchObject({ kind: "waiting", reason: "joining", isAnswered: false });
    expect([pod.locks.holds, pod.locks.table(pod.clock.now())]).toEqual([[], null]);
    expect(pod.join().locks.holdOf("x")).toMatchObject({ client: "a", issuedDeadline: null });
  });

  it("waits behind another process, and its status issues no deadline for a waiter of the holder itself", () => {
    const pod = new LocksFixture().join();
    const { deadline } = pod.hold("x");
    pod.run(500);
    const taken = { kind: "waiting", holder: "m0", client: "a", reason: "other-process", isTaken: true };
    expect(pod.poll(lockOf("x", "b"))).toMatchObject(taken);
    expect(pod.locks.waiterStatus(lockOf("x"), pod.clock.now())).toMatchObject(taken);
    expect(pod.locks.holdOf("x")?.issuedDeadline).toBe(deadline);
  });

  it.each([
    ["the group's", { maxLocks: 1 }, /limit of 1 locks per group.*raise TENURE_MAX_LOCKS/u],
    ["the pod's", { maxLockRequests: 1 }, /1 locks, the limit per pod/u],
  ])("is refused and ended at %s limit, and succeeds once there is room", (_, limits, message) => {
    const pod = new LocksFixture(limits).join();
    const hold = pod.hold("x");
    const error = { code: "too_many_locks", message: expect.stringMatching(message) as unknown };
    expect(pod.poll(lockOf("y"))).toMatchObject({ kind: "refused", error });
    expect(pod.locks.waiting).toEqual([]);
    pod.locks.release(hold);
    expect(pod.poll(lockOf("y")).kind).toBe("held");
  });

  it("expires without polls, unless it has a subscriber", () => {
    const pod = new LocksFixture();
    pod.poll(lockOf("polled"));
    pod.poll(lockOf("awaited"));
    const unsubscribe = pod.locks.subscribe(lockOf("awaited"), () => undefined);
    pod.run(2 * WAITER_TIMEOUT_MS);
    expect(pod.locks.waiters.map(({ name }) => name)).toEqual(["awaited"]);
    unsubscribe();
    pod.run(2 * WAITER_TIMEOUT_MS);
    expect(pod.locks.footprint.requests).toBe(0);
  });

  it("is passed over while it is suspended, and keeps its place", () => {
    const pod = new LocksFixture().join();
    const first = pod.hold("x");
    for (const client of ["b", "c", "d"]) pod.poll(lockOf("x", client));
    pod.locks.requests.suspend(lockOf("x", "b"));
    pod.locks.release(first);
    pod.poll(lockOf("x", "b"));
    pod.locks.release(pod.hold("x", "c"));
    expect(pod.locks.holdOf("x")?.client).toBe("b");
  });

  it("cannot be withdrawn while it has a subscriber", () => {
    const pod = new LocksFixture();
    pod.poll(lockOf("x"));
    const unsubscribe = pod.locks.subscribe(lockOf("x"), () => undefined);
    pod.locks.withdraw(lockOf("x"));
    expect(pod.locks.waiters).toHaveLength(1);
    unsubscribe();
    pod.locks.withdraw(lockOf("x"));
    expect(pod.locks.waiters).toEqual([]);
  });
});

describe("subscribers", () => {
  it("are notified once per turn and never from within a call, and only the holder receives a grant", async () => {
    const pod = new LocksFixture().join();
    const hold = pod.hold("x");
    const received: Record<string, LockNotification[]> = { b: [], c: [] };
    for (const client of ["b", "c"]) {
      pod.locks.subscribe(lockOf("x", client), (notification) => received[client]?.push(notification));
      pod.poll(lockOf("x", client));
    }
    pod.locks.release(hold);
    expect(received).toEqual({ b: [], c: [] });
    await Promise.resolve();
    expect(received).toEqual({ b: ["grant"], c: ["change"] });
  });
});

describe("a hold", () => {
  it.each([
    ["its client is gone", () => undefined],
    ["it is revoked", (pod: LocksFixture) => pod.locks.requests.revoke("x")],
    ["a drain times out", (pod: LocksFixture) => pod.locks.requests.setRights(NO_RIGHTS, 0)],
  ])("is released at its issued deadline, and not before, when %s", (_, event) => {
    const pod = new LocksFixture().join();
    const { deadline } = pod.hold("x");
    event(pod);
    pod.run(deadline - pod.clock.nowMs - 1);
    expect(pod.locks.holdOf("x")).not.toBeNull();
    pod.run(50);
    expect(pod.locks.holdOf("x")).toBeNull();
  });

  it("stays with a connected client until the application timeout", () => {
    const pod = new LocksFixture().join();
    pod.locks.requests.trackConnection("a");
    pod.hold("x");
    pod.run(APPLICATION_TIMEOUT_MS - 1);
    expect(pod.locks.holds).toHaveLength(1);
    pod.run(50);
    expect(pod.locks.holds).toEqual([]);
  });

  it.each(["ineligible", "draining"] as const)("gets no deadline in a drain, in which new requests are %s", (cause) => {
    const pod = new LocksFixture().join();
    pod.hold("x");
    pod.locks.requests.setRights({ ...NO_RIGHTS, cause }, 10_000);
    expect(pod.poll(lockOf("y"))).toMatchObject({ kind: "waiting", reason: cause, isAnswered: true });
    pod.locks.requests.setRights(ALL_RIGHTS, 0);
    expect(pod.poll(lockOf("x"))).toMatchObject({ kind: "waiting", reason: "draining" });
    expect(pod.poll(lockOf("y")).kind).toBe("held");
  });
});

describe("a renewal group", () => {
  function twoHolds() {
    const pod = new LocksFixture().join();
    pod.locks.requests.trackConnection("a");
    const group = new RenewalGroup<RenewedGrant>();
    const [x, y] = [pod.hold("x"), pod.hold("y")];
    for (const grant of [x, y]) pod.locks.joinRenewal(group, grant, "a", pod.clock.now());
    pod.run(500);
    return { pod, group, x, y, deadline: pod.locks.renew(group, pod.clock.now()) ?? 0 };
  }

  it("records its deadline for every hold, and a hold that leaves keeps that one", () => {
    const { pod, group, x, deadline } = twoHolds();
    expect(deadline).toBeGreaterThan(x.deadline);
    group.remove(x);
    pod.run(500);
    const next = pod.locks.renew(group, pod.clock.now());
    expect(next).toBeGreaterThan(deadline);
    expect(pod.locks.holds.map(({ issuedDeadline }) => issuedDeadline)).toEqual([deadline, next]);
  });

  it("drops a revoked hold, and issues no deadline until its owner has removed it", () => {
    const { pod, group, x, deadline } = twoHolds();
    pod.locks.requests.revoke("x");
    expect([[...group.dropped], pod.locks.holdOf("x")?.issuedDeadline]).toEqual([[x], deadline]);
    expect(() => pod.locks.renew(group, pod.clock.now())).toThrow(/lost locks/u);
    expect(pod.locks.joinRenewal(new RenewalGroup(), x, "a", pod.clock.now())).toBeNull();
  });

  it("drops all holds when the pod leaves its group", () => {
    const { pod, group, x, y } = twoHolds();
    pod.leave();
    expect([...group.dropped]).toEqual([x, y]);
  });

  it("admits no hold of another client", () => {
    const { pod, x } = twoHolds();
    expect(pod.locks.joinRenewal(new RenewalGroup(), x, "b", pod.clock.now())).toBeNull();
  });
});

it("reports the expiry of the group lease as a change, although the group's reason stays the same", () => {
  const fixture = new LocksFixture().join();
  const { locks } = fixture;
  locks.subscribe({ kind: "lock", name: "orders", client: "a" }, () => undefined);
  locks.onGroupChange();
  const changed: string[] = [];
  locks.onChange((topics) => changed.push(...topics));

  locks.onGroupChange();
  expect(changed).toEqual([]);
  fixture.isGroupLeaseExpired = true;
  locks.onGroupChange();
  expect(changed).toEqual(["orders"]);
});
