/**
 * The part of a seed's configuration that shapes the load on named locks, beyond the steady clients of scenario.ts.
 * lock-load.ts generates the load, and lock-episodes.ts disturbs it once the group is healthy.
 */
import type { LoweredLimits } from "./limits.ts";
import type { Prng } from "../engine/prng.ts";

/** One disturbance of a healthy group, during which named locks must keep making progress. */
export interface Episode {
  /** A follower crashes, a follower stalls for longer than the TTL, or share clients leave and join again. */
  readonly event: "none" | "crash" | "stall" | "share";
  /** Whether leadership is handed over repeatedly meanwhile. */
  readonly hasHandovers: boolean;
}

export interface Workload {
  /** The largest number of distinct locks that one pod requests at once; 0 disables bursts. */
  readonly burstLocks: number;
  /** Whether all pods take turns with one lock, while some of them hold another lock with the same prefix. */
  readonly hasNestedLocks: boolean;
  /** Whether one pod requests a stream of distinct names, each with a short timeout. */
  readonly hasStream: boolean;
  /** The permits of a semaphore for which all pods queue, or 0. */
  readonly permits: number;
  /** The partition count of the shared set. */
  readonly partitions: number;
  /** The only pod in which clients start requests, except for those that take turns. Null: all pods. */
  readonly hotPod: "leader" | "first" | null;
  /** The interval between frequent handovers, as a fraction of the TTL or of the join window, whichever is shorter. */
  readonly handoverInterval: number;
  /** Whether frequent handovers and long stalls also occur during the fault phase. */
  readonly disturbsFaultPhase: boolean;
  readonly episodes: readonly Episode[];
  /** Whether the clients finish during an outage of the API server, when the leader cannot grant. */
  readonly endsWithOutage: boolean;
}

export const NO_WORKLOAD: Workload = {
  burstLocks: 0,
  hasNestedLocks: false,
  hasStream: false,
  permits: 0,
  partitions: 8,
  hotPod: null,
  handoverInterval: 1,
  disturbsFaultPhase: false,
  episodes: [],
  endsWithOutage: false,
};

/** A burst or a share fills at most this many messages. In production, a full table fills 16. */
const MAX_MESSAGES = 8;

export function drawWorkload(prng: Prng, { maxLockRows = Infinity }: LoweredLimits): Workload {
  const drawLocks = (counts: readonly number[]): number => Math.min(prng.pick(counts), MAX_MESSAGES * maxLockRows);
  const drawEpisode = (): Episode => {
    const event = prng.pick(["none", "crash", "stall", "stall", "share"] as const);
    // A new leader receives every request again, which would hide a request that a stall has lost.
    return { event, hasHandovers: event === "none" || prng.happens(event === "stall" ? 0.15 : 0.8) };
  };
  return {
    burstLocks: prng.happens(0.4) ? drawLocks([12, 24, 48]) : 0,
    hasNestedLocks: prng.happens(0.4),
    hasStream: prng.happens(0.2),
    permits: prng.happens(0.3) ? prng.pick([2, 3, 5]) : 0,
    partitions: prng.happens(0.15) ? drawLocks([20, 48]) : NO_WORKLOAD.partitions,
    hotPod: prng.happens(0.15) ? prng.pick(["leader", "leader", "first"] as const) : null,
    handoverInterval: prng.between(0.3, 0.8),
    disturbsFaultPhase: prng.happens(0.15),
    episodes: Array.from({ length: prng.pick([0, 2, 3, 4]) }, drawEpisode),
    endsWithOutage: prng.happens(0.25),
  };
}
