/** Named locks in a small world: the pure rooms alone, without disks and sockets. */
import { describe, expect, it } from "vitest";
import { LockWorld } from "./world.ts";

/** S and an election, with some room. */
const FAILOVER_MS = 5_000;

describe("named locks", () => {
  it("move from one process to the next, in the order in which they came", () => {
    const world = new LockWorld({ workers: 6, idleMs: 5, workMs: 5 });
    world.run(10_000);
    expect(world.changes).toBeGreaterThan(1_000);
    expect(world.forgotten(250)).toEqual([]);
    // One message in a hundred takes up to 100 ms.
    expect(world.overtakenMs).toBeLessThan(100);
  });

  it.each([1, 2, 3, 4, 5])("have one holder each, whatever happens to %i pods", (size) => {
    const faults = { faultsMs: 2_000, loss: 0.005, crashes: 0.05, keeps: 0.1, drift: 1 };
    const world = new LockWorld({ seed: size, size, workMs: 200, ...faults });
    world.run(60_000);
    world.calm();
    world.run(FAILOVER_MS);
    const { changes } = world;
    world.run(FAILOVER_MS);
    expect(world.changes).toBeGreaterThan(changes + 20);
    expect(world.forgotten(500)).toEqual([]);
  });

  it.each([3, 4, 5])("are shared by processes that come and go, whatever happens to %i pods", (size) => {
    const faults = { faultsMs: 10_000, loss: 0.005, crashes: 0.3, drift: 1 };
    const world = new LockWorld({ seed: size, size, workers: 0, sharers: 2, workMs: 50, ...faults });
    world.run(60_000);
    const { changes } = world;
    expect(changes).toBeGreaterThan(50);
    world.calm();
    world.run(2 * FAILOVER_MS);
    expect(world.changes).toBeGreaterThan(changes + 20);
  });
});
