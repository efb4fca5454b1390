/**
 * Liveness of the shutdown: pods that get SIGTERM and 2 s to run, in any order and whatever they hold, cost their
 * replacements no more than a notice (G9).
 */
import { maxStretchOf } from "../../../src/core/lease/stretch.ts";
import { usableLeaseMs } from "../../../src/core/lease/timing.ts";
import { NEW_GROUP_MS } from "../../../src/node/group-lease/duration.ts";
import { storedPodUid } from "../../../src/node/replica-manager.ts";
import { currentLeaseMs } from "../faults/disturbances.ts";
import type { JobSchedule } from "../workloads/job-schedule.ts";
import { checkRecovery, describeNodes, waitUntil } from "../invariants/liveness.ts";
import { lengthenGroupLease } from "./long-group-lease.ts";
import { type Machine, MAX_SURVIVAL_MS } from "../engine/machine.ts";
import { check } from "../invariants/violation.ts";
import type { World } from "../engine/world.ts";

/** The documented bound is this, or four times the longest lease if that is more. */
export const MAX_WAIT_MS = 20_000;
const MAX_WAIT_LEASES = 4;
/** The default of a sidecar that is not native. */
const DRAIN_TIMEOUT_MS = 10_000;
/** A stopping leader waits for a deadline that is at most this far away, instead of passing it on (L11). */
const NEAR_DEADLINE_MS = 1_700;
/** The rounding of a notice to whole seconds, the replacements' read interval, and their first election. */
const BOOTSTRAP_MS = 3_000;
const PROMPT_API = { requestMs: 10, responseMs: 10, timeoutMs: 20_000 };
const PROMPT_LINK = { latencyMs: 1, jitterMs: 1, ordered: true };
/** Long enough for a group that has just recovered to seat its voters and remove its dead members. */
const SETTLE_LEASES = 3;

/** Call this when all pods are in one group and no fault is active. The same holds when it returns. */
export function checkKubeletStop(world: World, jobs: JobSchedule | null): void {
  const { env, machines, scheduler, swarm, network } = world;
  const { prng } = env;
  if (!swarm.endsWithKubeletStop) return;
  if (machines.some(({ disk, uid }) => disk.identity?.podUid !== storedPodUid(uid))) return;
  for (const machine of machines) machine.apiTiming = PROMPT_API;
  network.settings = { ...swarm.healthyLink, ...PROMPT_LINK };
  const settings = new Map(machines.map((machine) => [machine, machine.settings]));
  const groupLeaseMs = longGroupLeaseMs(world);
  lengthenGroupLease(world, groupLeaseMs);
  const leaseMs = currentLeaseMs(env);
  if (prng.happens(0.5)) stretch(world, prng.pick(machines), 0.3 * leaseMs);
  settle(world, SETTLE_LEASES * leaseMs);
  scheduler.after(0, () => jobs?.startLongRuns());
  world.runUntil(scheduler.nowMs + prng.between(0, leaseMs));

  // A plain sidecar leads until its drain timeout, so only a stop that reaches the others meanwhile ends its group.
  const isNative = prng.happens(0.7);
  const gapMs = isNative ? prng.pick([0, 100, 1_000, MAX_SURVIVAL_MS, 3 * MAX_SURVIVAL_MS]) : 200;
  const waiting = [...machines];
  let longestMs = leaseMs;
  let isExempt = false;
  const killedDuringWait = new Set<string>();
  while (waiting.length > 0) {
    for (const machine of waiting.splice(prng.below(waiting.length), 1)) {
      longestMs = Math.max(longestMs, ...machines.map(longestPromiseMs));
      const signalledAt = machine.sidecar?.clock.monotonic() ?? -Infinity;
      const onKill = (): void => {
        const voters = machine.sidecar?.core?.configuration.voters ?? [];
        isExempt ||= awaitsLongerLease(machine, longestMs) || voters.some(({ id }) => killedDuringWait.has(id));
        isExempt ||= voters.length > 1 && awaitsNearDeadline(machine, signalledAt);
        const { identity } = machine.disk;
        if (identity !== null && machines.some((each) => awaitsLongerLease(each, longestMs)))
          killedDuringWait.add(identity.id);
        // A follower that has stalled stretches the lease when it takes over, which can be after the last signal.
        longestMs = Math.max(longestMs, longestPromiseMs(machine));
      };
      scheduler.after(0, () => evict(world, machine, isNative ? 0 : DRAIN_TIMEOUT_MS, onKill));
    }
    world.runUntil(scheduler.nowMs + (prng.happens(0.3) ? gapMs : prng.between(0, gapMs)));
  }
  world.runUntil(scheduler.nowMs + MAX_SURVIVAL_MS);

  scheduler.after(0, () => {
    for (const [machine, own] of settings) {
      machine.settings = machine.nextSettings ?? own;
      machine.present = true;
      machine.start();
    }
  });
  const boundMs =
    Math.max(MAX_WAIT_MS, MAX_WAIT_LEASES * longestMs, isNative ? 0 : drainWaitMs(settings.values())) /
    (1 - swarm.driftBound);
  if (isExempt) world.runUntil(scheduler.nowMs + groupLeaseMs / (1 - swarm.driftBound));
  else checkReplacements(world, boundMs);
  world.runUntil(scheduler.nowMs);
  for (const machine of machines) machine.apiTiming = null;
  network.settings = swarm.healthyLink;
  checkRecovery(world, env);
}

/** A group lease that exceeds the bound even if the lease is stretched. */
function longGroupLeaseMs({ machines, swarm }: World): number {
  const stretchedMs = machines.map(({ settings: { timing } }) => (swarm.maxLeaseStretch || 1) * timing.leaseDurationMs);
  return Math.max(NEW_GROUP_MS, 1_000 * Math.ceil((2 * MAX_WAIT_LEASES * Math.max(...stretchedMs)) / 1_000));
}

/** A notice covers the drain timeout and its drift margin, which exceeds the usual bound at a drift of about 30%. */
function drainWaitMs(settings: Iterable<Machine["settings"]>): number {
  const clockDrift = Math.max(...Array.from(settings, ({ timing }) => timing.clockDrift));
  return DRAIN_TIMEOUT_MS / usableLeaseMs(1, clockDrift) + BOOTSTRAP_MS;
}

function longestPromiseMs({ sidecar }: Machine): number {
  return sidecar?.core?.promise.largestMs ?? 0;
}

function checkReplacements(world: World, boundMs: number): void {
  const { env, machines, scheduler, swarm } = world;
  const record = env.groupLease.object?.record;
  check(
    record?.isReleased === true || (record?.durationMs ?? 0) < boundMs,
    "shutdown",
    () => `the pods have left the Lease ${JSON.stringify(record)}`,
  );
  const untilMs = scheduler.nowMs + boundMs;
  const isHeld = (): boolean => machines.some(({ sidecar }) => (sidecar?.lastView?.held ?? null) !== null);
  waitUntil(world, isHeld, { untilMs, stepMs: swarm.unitMs / 10, rule: "shutdown", missing: "a replacement" });
  env.counters.kubeletStop += 1;
}

/**
 * The documented exception for a rollout that shortens the lease: a successor whose settings do not let it cover its
 * predecessor's deadline may not demote the other voters before that deadline (L11). It cannot pass the wait on
 * either, so it may have stepped down and been elected again.
 */
function awaitsLongerLease({ sidecar }: Machine, longestMs: number): boolean {
  const leading = sidecar?.core?.leadershipView().leading ?? null;
  if (sidecar === null || leading === null) return false;
  const { timing } = sidecar.node.options;
  return maxStretchOf(timing) * timing.leaseDurationMs < longestMs && sidecar.clock.monotonic() < leading.waitUntil;
}

/**
 * The documented exception for a slow clock: a leader that is killed while it waits for a near deadline has not handed
 * over yet. The kubelet's 2 s end before that deadline only on a clock that is more than 15% slow.
 */
function awaitsNearDeadline({ sidecar }: Machine, signalledAt: number): boolean {
  const lock = sidecar?.node.replica?.lock;
  if (sidecar === null || lock?.drainer.isWaiting !== true) return false;
  const now = sidecar.clock.now();
  const leftMs = lock.drainer.drain?.remainingMs(now) ?? 0;
  return leftMs > 0 && now.monotonicMs + leftMs <= signalledAt + NEAR_DEADLINE_MS;
}

/** The application may confirm that it has stopped, or act until it is killed. */
function evict({ env }: World, machine: Machine, drainTimeoutMs: number, onKill: () => void): void {
  const { pods } = machine;
  machine.present = false;
  machine.terminate(drainTimeoutMs, env.prng.happens(0.3));
  env.scheduler.after(MAX_SURVIVAL_MS, () => {
    if (machine.pods !== pods) return;
    onKill();
    machine.deletePod();
  });
}

function stretch({ scheduler }: World, machine: Machine, stallMs: number): void {
  scheduler.after(0, () => machine.pause());
  scheduler.after(stallMs, () => machine.resume("socketsFirst"));
}

/** Waits until the group has had a holder and no dead member for the given time. */
function settle(world: World, durationMs: number): void {
  const { machines, scheduler } = world;
  const isHealthy = (): boolean =>
    machines.some(({ sidecar }) => sidecar?.lastView?.held && sidecar.core?.members.length === machines.length);
  const limitMs = scheduler.nowMs + 100 * durationMs;
  do {
    check(scheduler.nowMs < limitMs, "heals", () => `the group does not settle; ${describeNodes(world)}`);
    world.runUntil(scheduler.nowMs + durationMs);
  } while (!isHealthy() && scheduler.nowMs < limitMs + durationMs);
}
