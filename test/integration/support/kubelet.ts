/** What the kubelet does to pods whose applications ignore SIGTERM. */
import { present } from "../../../src/base/assert.ts";
import { TenureError } from "../../../src/base/errors.ts";
import type { FencingToken } from "../../../src/base/types.ts";
import { MAX_SURVIVAL_MS } from "../../simulation/engine/machine.ts";
import type { NodeWorld, PodOptions } from "../../simulation/engine/node-world.ts";
import type { NodeProcess } from "../../simulation/engine/node-process.ts";

const POLL_MS = 250;
/** Longer than the group lease. */
const LONGEST_WAIT_MS = 330_000;

/** The sidecar's default timing, with the given lease. */
export function withDefaults(leaseDurationMs = 2_000): PodOptions {
  return { timing: { leaseDurationMs, clockDrift: 0.1, heartbeatIntervalMs: leaseDurationMs / 5, maxLeaseStretch: 4 } };
}

/** Stalls the leader for as long as it can bear. */
export async function stretchLease(world: NodeWorld, leaseMs: number): Promise<void> {
  const leader = world.leader();
  world.pause(leader);
  await world.run(0.6 * leaseMs, 100);
  world.resume(leader);
  await world.run(leaseMs, 100);
}

/** Pauses the leader from just before a heartbeat, so that the heartbeat is about `delayMs` late. */
export async function stallLeader(world: NodeWorld, delayMs = 1_100): Promise<void> {
  const leader = world.leader();
  const core = present(world.core(leader), "the leader has a core");
  await world.until("a heartbeat is due", () => core.wakeAt(world.clock.now()) - world.clock.nowMs <= 10);
  world.pause(leader);
  await world.run(delayMs);
  world.resume(leader);
  await world.run(50);
}

/** In each pod, an application polls for leadership and extends its deadlines, until its sidecar has exited. */
export function startWorkers(world: NodeWorld, wantsNamedLock: (pod: number) => boolean = () => false): void {
  for (const pod of world.ordinals()) {
    const { sidecar } = world.machine(pod);
    if (sidecar === null) continue;
    const tokens: Tokens = { leader: null, lock: null };
    const poll = (): void => {
      if (sidecar.ended) return;
      if (!sidecar.machine.paused) work(sidecar, tokens, wantsNamedLock(pod) ? `lock-${pod}` : null);
      world.after(POLL_MS, poll);
    };
    poll();
  }
}

interface Tokens {
  leader: FencingToken | null;
  lock: FencingToken | null;
}

function work(sidecar: NodeProcess, tokens: Tokens, name: string | null): void {
  const { application } = sidecar;
  const leader = application.leader(null, { acceptsStretch: true, isContinuous: false });
  tokens.leader = leader.token ?? tokens.leader;
  if (leader.reason === "draining") attempt(tokens.leader, (token) => application.extend(token, true));
  if (name === null) return;
  const { response } = sidecar.locks.requestLock({ name, client: "worker", wants: "lock" });
  tokens.lock = response.token ?? tokens.lock;
  if (response.reason === "draining") attempt(tokens.lock, (token) => sidecar.locks.extend(name, token));
}

function attempt(token: FencingToken | null, extend: (token: FencingToken) => unknown): void {
  try {
    if (token !== null) extend(token);
  } catch (error) {
    if (!(error instanceof TenureError)) throw error;
  }
}

/** Sends SIGTERM, and deletes the pod when its sidecar exits or `graceMs` have passed. */
export function evict(world: NodeWorld, pod: number, drainTimeoutMs = 0, graceMs = MAX_SURVIVAL_MS): void {
  const machine = world.machine(pod);
  const { pods } = machine;
  machine.terminate(drainTimeoutMs, false);
  world.after(graceMs, () => {
    if (machine.pods === pods) machine.deletePod();
  });
}

/** Waits until all pods are gone, and starts their replacements. Returns how long those take to have a leader. */
export async function replaceAll(world: NodeWorld, size: number): Promise<number> {
  await world.until("all pods are gone", () => world.ordinals().length === 0, LONGEST_WAIT_MS);
  const startedAtMs = world.clock.nowMs;
  world.directory.size = size;
  for (let pod = 0; pod < size; pod += 1) await world.start(pod);
  await world.until("a replacement leads", () => world.holders().length === 1, LONGEST_WAIT_MS);
  return world.clock.nowMs - startedAtMs;
}
