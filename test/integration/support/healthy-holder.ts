/** Groups in which every pod works under a mutex and a share, and the time that remains until that work is stopped. */
import { namedLockTtlMs, usableLeaseMs } from "../../../src/core/lease/timing.ts";
import { featuresOf } from "../../simulation/engine/features.ts";
import { FeatureWorld, type NodeWorld } from "../../simulation/engine/node-world.ts";

const CLOCK_DRIFT = 0.1;
const SHARE_SIZE = 2;
/** The libraries stop the work when this part of a lock's lease is left. */
const STOP_FRACTION = 1 / 4;
/** The simulator derives its redial backoff from this unit, which gives that of a real sidecar. */
const UNIT_MS = 8_000;

export interface GroupSettings {
  readonly pods: number;
  readonly leaseMs: number;
  /** The duration of a request to the API server. */
  readonly apiMs: number;
  readonly seed: number;
}

/** A group in which every pod votes and has a published ticket. */
export async function settledGroup({ pods, leaseMs, apiMs, seed }: GroupSettings): Promise<NodeWorld> {
  const world = new FeatureWorld(pods, seed, () => ({ unitMs: UNIT_MS }));
  const timing = {
    leaseDurationMs: leaseMs,
    clockDrift: CLOCK_DRIFT,
    heartbeatIntervalMs: leaseMs / 5,
    maxLeaseStretch: 4,
  };
  world.syncMs = () => 2;
  for (let pod = 0; pod < pods; pod += 1) {
    await world.add(pod, { timing });
    world.setApiTiming(pod, { requestMs: apiMs / 2, responseMs: apiMs / 2, timeoutMs: 20_000 });
  }

  await world.run(3 * leaseMs, leaseMs);
  const isPublished = (): boolean => world.groupLease.object?.record?.tickets?.length === pods;
  await world.until("the Lease has every ticket", isPublished, 100 * leaseMs);
  return world;
}

/**
 * Acquires a mutex and a share, and keeps renewing them. The returned function gives the least time that has remained
 * until a library would have stopped the work, which is negative if it did.
 */
export async function startHolder(world: NodeWorld, pod: number, leaseMs: number): Promise<() => number> {
  const { locks } = featuresOf(world.node(pod));
  const client = "worker";
  const held = (): readonly { token: number | null; remainingMs: number }[] => {
    const mutex = locks.requestLock({ name: `own-${pod}`, client, wants: "lock" }).response;
    const share = locks.requestShare({ wants: "share", set: `set-${pod}`, size: SHARE_SIZE, more: true, client });
    const { locks: partitions, remainingMs } = share.response;
    return [mutex, ...partitions.map(({ token }) => ({ token, remainingMs }))].filter(({ token }) => token !== null);
  };
  await world.until("the locks are granted", () => held().length === 1 + SHARE_SIZE, 10 * leaseMs);

  const tokens = held().map(({ token }) => token);
  const stopTimeMs = STOP_FRACTION * usableLeaseMs(namedLockTtlMs(leaseMs), CLOCK_DRIFT);
  let stopAtMs = Infinity;
  let marginMs = Infinity;
  const renew = (): void => {
    const holds = held();
    const isKept = tokens.every((token, nth) => holds[nth]?.token === token);
    marginMs = Math.min(marginMs, isKept ? stopAtMs - world.clock.nowMs : -Infinity);
    stopAtMs = world.clock.nowMs + Math.min(...holds.map(({ remainingMs }) => remainingMs)) - stopTimeMs;
    world.after(Math.min(250, leaseMs / 20), renew);
  };
  world.after(0, renew);
  return () => marginMs;
}
