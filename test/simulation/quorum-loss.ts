/** Liveness of recovery tickets: a healthy group publishes them, and any voter recovers from losing the rest. */
import { recoveryTimingOf } from "../../src/node/group-lease/recovery-timing.ts";
import { storedPodUid } from "../../src/node/replica-manager.ts";
import { checkRecovery, longestLeaseMs, ticketOwners, waitUntil } from "./liveness.ts";
import type { World } from "./world.ts";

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
  const stepMs = swarm.unitMs / 10;
  const arePublished = (): boolean => {
    const voters = machines.find(({ leads }) => leads)?.sidecar?.core?.configuration.voters.length ?? 0;
    return voters >= Math.min(3, machines.length) && ticketOwners(env).length === voters;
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
  // Up to three requests, each of which takes at most a thirtieth of the group lease, and one lease for the disk.
  const boundMs = (pledgeMs + leaseMs + READ_INTERVAL_MS) / (1 - swarm.driftBound) + swarm.groupLeaseMs / 10;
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
  scheduler.after(0, () => machines.forEach((machine) => machine.start()));
  world.runUntil(scheduler.nowMs);
  checkRecovery(world, env);
}
