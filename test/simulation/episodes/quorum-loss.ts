/** Liveness of recovery tickets: a healthy group publishes them, and any voter recovers from losing the rest. */
import { recoveryTimingOf } from "../../../src/node/group-lease/recovery-timing.ts";
import { storedPodUid } from "../../../src/node/replica-manager.ts";
import { checkRecovery, longestLeaseMs, ticketOwners, waitUntil } from "../invariants/liveness.ts";
import { lengthenGroupLease } from "./long-group-lease.ts";
import type { Machine } from "../engine/machine.ts";
import type { World } from "../engine/world.ts";

/** Allowance for promotions, and for the retries of requests that failed in the fault phase. */
const PUBLISH_MS = 20_000;
/** The interval between two reads of the Lease by a pod without a leader. */
const READ_INTERVAL_MS = 1_000;
/** A terminated pod without a ticket waits 10 s for a leader, on a slow clock. */
const EXIT_MS = 20_000;

/** Call this when all pods are in one group and no fault is active. The same holds when it returns. */
export function checkQuorumLoss(world: World): void {
  const { env, machines, scheduler, swarm } = world;
  const supportsTickets = machines.every(({ disk, uid }) => disk.identity?.podUid === storedPodUid(uid));
  if (!swarm.endsWithQuorumLoss || !supportsTickets || machines.length < 2) return;
  if (!swarm.fastRecovery && machines.length > 2) return;

  const leaseMs = longestLeaseMs(world);
  const timing = { leaseDurationMs: leaseMs, clockDrift: swarm.driftBound, heartbeatIntervalMs: leaseMs / 5 };
  const limits = swarm.minPledgeMs > 0 ? { minPledgeMs: swarm.minPledgeMs } : {};
  const pledgeMs = recoveryTimingOf({ fastRecovery: true, limits, timing }).pledgeMs ?? 0;
  // Up to three requests, each of at most a thirtieth of the seed's group lease, and one lease for the disk.
  const boundMs = (pledgeMs + leaseMs + READ_INTERVAL_MS) / (1 - swarm.driftBound) + swarm.groupLeaseMs / 10;

  // The survivor has seen the last renewal for up to half of the group lease, and its clock may be fast.
  const groupLeaseMs = 1_000 * Math.ceil((3 * boundMs) / 1_000);
  const settings = new Map(machines.map((machine) => [machine, machine.settings]));
  lengthenGroupLease(world, Math.max(groupLeaseMs, swarm.groupLeaseMs));

  const stepMs = swarm.unitMs / 10;
  const arePublished = (): boolean => {
    const voters = machines.find(({ leads }) => leads)?.sidecar?.core?.configuration.voters.length ?? 0;
    const owners = ticketOwners(env);
    const isExpiryTooLate = owners.every((owner) => bootstrapWaitMs(owner) > boundMs * (1 + swarm.driftBound));
    return voters >= Math.min(3, machines.length) && owners.length === voters && isExpiryTooLate;
  };
  const publishedByMs = scheduler.nowMs + 20 * leaseMs + PUBLISH_MS;
  waitUntil(world, arePublished, { untilMs: publishedByMs, stepMs, rule: "recovery", missing: "published tickets" });
  const survivor = env.prng.pickOrUndefined(ticketOwners(env));
  const replica = survivor?.sidecar?.node.replica ?? null;
  if (survivor === undefined || replica === null) return;

  const { id: ticket } = replica.core.ticket;
  const lost = machines.filter((machine) => machine !== survivor);
  scheduler.after(0, () => lost.forEach((machine) => machine.crash()));
  // A terminated survivor releases the group instead (R6), unless it has already started its bootstrap.
  const [isTerminated, { pods }] = [env.prng.happens(0.4), survivor];
  if (isTerminated) scheduler.after(env.prng.between(0, leaseMs), () => survivor.terminate(0));
  // If its ticket was already being waived or revoked, the survivor must wait for the group lease to expire.
  const isWithdrawn = (): boolean => {
    const { groupId, tickets = [] } = env.groupLease.object?.record ?? {};
    return replica.core.ticket.id !== ticket || (groupId === replica.groupId && !tickets.includes(ticket));
  };
  const hasRecovered = (): boolean => {
    survivor.poll();
    const { groupId, isReleased } = env.groupLease.object?.record ?? {};
    if (isReleased === true && groupId === replica.groupId) env.counters.releaseWithTicket += 1;
    // A released Lease has no tickets.
    if (isTerminated) return groupId !== replica.groupId || isWithdrawn();
    const isAlone = survivor.sidecar?.core?.configuration.voters.length === 1;
    return (isAlone && survivor.holds) || isWithdrawn();
  };
  const untilMs = scheduler.nowMs + boundMs;
  waitUntil(world, hasRecovered, { untilMs, stepMs, rule: "recovery", missing: "a recovery from quorum loss" });
  env.counters.recoveryTimed += 1;
  if (isTerminated)
    waitUntil(world, () => survivor.pods > pods, {
      untilMs: untilMs + EXIT_MS,
      stepMs,
      rule: "recovery",
      missing: "an exit",
    });

  scheduler.after(0, () => {
    for (const [machine, own] of settings) {
      machine.settings = machine.nextSettings ?? own;
      machine.start();
    }
  });
  // The usual bound on a recovery does not cover the longer group lease, which a withdrawn ticket leaves to expire.
  const mustExpire = !survivor.holds && env.groupLease.object?.record?.isReleased !== true;
  world.runUntil(scheduler.nowMs + (mustExpire ? groupLeaseMs / (1 - swarm.driftBound) : 0));
  checkRecovery(world, env);
}

/** How long the pod would still wait without its ticket, by its own clock. */
function bootstrapWaitMs({ sidecar }: Machine): number {
  const observed = sidecar?.node.groupLease.observed ?? null;
  if (sidecar === null || observed === null) return 0;
  return observed.unchangedSince + (observed.record?.durationMs ?? 0) - sidecar.clock.monotonic();
}
