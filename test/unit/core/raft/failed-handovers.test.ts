/** Handovers that fail because the message is lost or the successor has crashed. */
import { expect, it } from "vitest";
import { Cluster, memberAt } from "../../../support/cluster.ts";

const D = 2_000;

function afterLostHandover(
  size: number,
  seed: number,
): { readonly waitedMs: number; readonly kinds: readonly string[] } {
  const cluster = new Cluster({ size, seed, leaseDurationMs: D, heartbeatIntervalMs: 250 });
  cluster.run(10_000 + seed * 17);
  const from = cluster.nowMs;
  cluster.step(cluster.leader(), { kind: "resign", to: null, stopped: true });
  cluster.inFlight = cluster.inFlight.filter(({ message }) => message.kind !== "handover");
  while (cluster.holders().length === 0) cluster.run(5);
  const kinds = cluster.events.filter(({ atMs }) => atMs >= from).map(({ event }) => event.kind);
  return { waitedMs: cluster.nowMs - from, kinds };
}

it("a lost handover message is reported as a failed transfer", () => {
  expect(afterLostHandover(3, 1).kinds).toContain("transferFailed");
});

it.each([2, 3, 4, 5])("one of %i voters holds the lock within D of a lost handover message", (size) => {
  const waits = Array.from({ length: 100 }, (_, seed) => afterLostHandover(size, seed + 1).waitedMs);
  expect(Math.max(...waits)).toBeLessThanOrEqual(D);
});

it("a handover to a pod that has just crashed takes no longer than a failover", () => {
  const cluster = new Cluster({ size: 4, leaseDurationMs: D, heartbeatIntervalMs: 250 });
  cluster.run(10_000);
  const leader = cluster.leader();
  const [dead = 0, other = 0] = [0, 1, 2, 3].filter((position) => position !== leader);
  cluster.crash(dead);
  cluster.run(50);
  cluster.step(leader, { kind: "change", change: { kind: "demote", id: memberAt(other).id } });
  cluster.settle();
  const from = cluster.nowMs;
  cluster.step(leader, { kind: "resign", to: memberAt(dead).name, stopped: true });
  while (cluster.holders().length === 0) cluster.run(5);
  expect(cluster.nowMs - from).toBeLessThanOrEqual(D);
});

it.each([500, 900, 1_250, 1_400, 1_550])("a named successor that has been dead for %i ms is passed over", (deadMs) => {
  const heartbeatIntervalMs = 250;
  const cluster = new Cluster({ size: 3, leaseDurationMs: D, heartbeatIntervalMs });
  cluster.run(10_000);
  const leader = cluster.leader();
  const dead = (leader + 1) % 3;
  cluster.crash(dead);
  cluster.run(deadMs);
  const from = cluster.nowMs;
  cluster.step(leader, { kind: "resign", to: memberAt(dead).name, stopped: true });
  while (cluster.holders().length === 0) cluster.run(5);
  expect(cluster.leader()).toBe((leader + 2) % 3);
  expect(cluster.nowMs - from).toBeLessThanOrEqual(2 * heartbeatIntervalMs + 20);
});
