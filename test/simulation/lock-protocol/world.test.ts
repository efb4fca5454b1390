/** The named-lock protocol in simulation: only the deterministic core, without disks and sockets. */
import { describe, expect, it } from "vitest";
import { LockWorld } from "./world.ts";

/** One TTL and an election, with a margin. */
const FAILOVER_MS = 5_000;

describe("named locks", () => {
  it("are granted in FIFO order", () => {
    const world = new LockWorld({ workers: 6, idleMs: 5, workMs: 5 });
    world.run(10_000);
    expect(world.acquisitions).toBeGreaterThan(1_000);
    expect(world.starvedLocks(250)).toEqual([]);
    // One message in a hundred takes up to 100 ms.
    expect(world.overtakenMs).toBeLessThan(100);
  });

  it.each([1, 2, 3, 4, 5])("have one holder at a time under faults, with %i pods", (size) => {
    const faults = { faultsMs: 2_000, loss: 0.005, crashes: 0.05, keeps: 0.1, drift: 1 };
    const world = new LockWorld({ seed: size, size, workMs: 200, ...faults });
    world.run(60_000);
    world.endFaults();
    world.run(FAILOVER_MS);
    const { acquisitions } = world;
    world.run(FAILOVER_MS);
    expect(world.acquisitions).toBeGreaterThan(acquisitions + 20);
    expect(world.starvedLocks(500)).toEqual([]);
  });

  it.each([3, 4, 5])("are shared safely among clients that join and leave under faults, with %i pods", (size) => {
    const faults = { faultsMs: 10_000, loss: 0.005, crashes: 0.3, drift: 1 };
    const world = new LockWorld({ seed: size, size, workers: 0, sharers: 2, workMs: 50, ...faults });
    world.run(60_000);
    const { acquisitions } = world;
    expect(acquisitions).toBeGreaterThan(50);
    world.endFaults();
    world.run(2 * FAILOVER_MS);
    expect(world.acquisitions).toBeGreaterThan(acquisitions + 20);
  });
});
