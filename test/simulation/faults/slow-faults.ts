/** Faults that make a component slow instead of stopping it. Each lasts until the returned function is called. */
import { KUBERNETES_TIMEOUT_MS } from "../../../src/base/limits.ts";
import type { Environment } from "../engine/environment.ts";
import type { Machine } from "../engine/machine.ts";

export type Undo = () => void;

/** The latency of a healthy API server. */
const API_LATENCY_MS = 20;
/** How often one request is throttled at most. Without a limit, no recovery time would have an upper bound. */
const MAX_REJECTIONS = 3;

export function slowDownDisks(machines: readonly Machine[], syncMs: () => number): Undo {
  for (const machine of machines) machine.syncMs = syncMs;
  return () => {
    for (const machine of machines) if (machine.syncMs === syncMs) machine.syncMs = null;
  };
}

export interface ApiLoad {
  /** The mean duration of a write. Reads stay fast, as they do when etcd's disk is slow. */
  readonly writeMs?: number;
  /** The fraction of requests that are rejected with status 429, and repeated after `retryAfterMs`. */
  readonly throttled?: number;
  readonly retryAfterMs?: number;
}

export function slowDownApi({ api, prng }: Environment, load: ApiLoad): Undo {
  const { writeMs = API_LATENCY_MS, throttled = 0, retryAfterMs = 0 } = load;
  const timing: Environment["api"]["timing"] = (request) => {
    let requestMs = (request === "write" ? writeMs : API_LATENCY_MS / 2) * prng.between(0.75, 1.25);
    for (let rejections = 0; rejections < MAX_REJECTIONS && prng.happens(throttled); rejections += 1)
      requestMs += retryAfterMs;
    return { requestMs, responseMs: 1, timeoutMs: KUBERNETES_TIMEOUT_MS };
  };
  api.timing = timing;
  return () => {
    if (api.timing === timing) api.timing = null;
  };
}

/**
 * Starves the machines of CPU time: each alternates between a stall and a moment of progress.
 *
 * @param onsetMs the time in which the longest possible stall grows to `longestMs`
 */
export function starve(env: Environment, machines: readonly Machine[], longestMs: number, onsetMs: number): Undo {
  const { scheduler, prng } = env;
  const startMs = scheduler.nowMs;
  const stalled = new Set<Machine>();
  let isOver = false;
  const resume = (machine: Machine): void => {
    if (stalled.delete(machine)) machine.resume();
  };
  const stall = (machine: Machine): void => {
    if (isOver) return;
    stalled.add(machine);
    machine.pause();
    const severity = Math.min(1, (scheduler.nowMs - startMs + 1) / (onsetMs + 1));
    scheduler.after(prng.between(0.05, 1) * longestMs * severity, () => {
      resume(machine);
      scheduler.after(prng.between(0.02, 0.2) * longestMs, () => stall(machine));
    });
  };
  for (const machine of machines) stall(machine);
  return () => {
    isOver = true;
    for (const machine of machines) resume(machine);
  };
}

/**
 * Injects a slow fault of the fault phase, at the target or at all machines. It lasts for many lease durations, so that
 * other faults meet a core that is ahead of its disk, a stretched lease or a write of the Lease in flight.
 */
export function injectSlowFault(env: Environment, fault: "slowDisks" | "slowApi" | "starvation", at: Machine): boolean {
  const { prng, machines, swarm, undoLater } = env;
  const targets = prng.happens(0.5) ? [at] : machines;
  const delayMs = swarm.unitMs * prng.logUniform(0.1, 1);
  // A few syncs last long enough to count as stalled.
  const syncMs = (): number => (prng.happens(0.02) ? 4 * swarm.unitMs : delayMs * prng.between(0.5, 1.5));
  if (fault === "slowDisks") return undoLater(slowDownDisks(targets, syncMs), 10);
  if (fault === "starvation") return undoLater(starve(env, targets, delayMs, 0), 10);
  const load = prng.happens(0.5) ? { writeMs: 2 * delayMs } : { throttled: 0.3, retryAfterMs: delayMs };
  return undoLater(slowDownApi(env, load), 10);
}
