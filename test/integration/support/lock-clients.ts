/** Applications that poll a simulated pod for a named lock or a share. */
import type { NodeLocks } from "../../../src/features/locks/service.ts";
import type { LockResponse } from "../../../src/features/locks/api.ts";
import type { NodeWorld, PodOptions } from "../../simulation/engine/node-world.ts";
import { shareRequestFor } from "./lock-pods.ts";
import { featuresOf } from "../../simulation/engine/features.ts";

export function withLease(leaseDurationMs: number): PodOptions {
  return { timing: { leaseDurationMs, clockDrift: 0.1, heartbeatIntervalMs: leaseDurationMs / 5 } };
}

/** The sidecar's default timing. */
export const DEFAULTS = withLease(2_000);

function locksOf(world: NodeWorld, pod: number): NodeLocks {
  return featuresOf(world.node(pod)).locks;
}

/** Returns a function that polls for one named lock. */
export function lockClient(world: NodeWorld, pod: number, name = "report"): () => LockResponse {
  const locks = locksOf(world, pod);
  return () => locks.requestLock({ name, client: "worker", wants: "lock" }).response;
}

/** Returns a function that polls for a share of `size` partitions, and lists the names of those that it holds. */
export function shareClient(world: NodeWorld, pod: number, size: number): () => readonly string[] {
  const locks = locksOf(world, pod);
  return () => locks.requestShare(shareRequestFor(size, "worker")).response.locks.map((lock) => lock.name);
}
