/**
 * Faults that may persist in the liveness phase: ineligible voters and a broken minority. A majority stays running and
 * connected, and at least one of its voters is eligible.
 */
import { majoritySize } from "../../../src/core/lease/majority.ts";
import type { Configuration } from "../../../src/core/raft/entry.ts";
import { stretchedLeaseMs } from "./disturbances.ts";
import { LONGEST_WAIT_BESIDE_INELIGIBLE } from "../invariants/liveness.ts";
import type { Machine } from "../engine/machine.ts";
import type { Environment } from "../engine/environment.ts";

const DAMAGES = ["down", "deaf", "mute", "isolated", "oneLink"] as const;

/** Every configuration of the current group that is on some disk, and that a member may therefore use. */
function currentConfigurations({ machines, groupLease }: Environment): readonly Configuration[] {
  const groupId = groupLease.object?.record?.groupId;
  return machines.flatMap(({ disk }) => {
    if (disk.snapshot === null || disk.snapshot.groupId !== groupId) return [];
    const later = disk.entries.flatMap((entry) => (entry.kind === "config" ? [entry.configuration] : []));
    return [disk.snapshot.configuration, ...later];
  });
}

function votesIn({ voters }: Configuration, { disk }: Machine): boolean {
  return voters.some(({ id }) => id === disk.identity?.id);
}

/** Whether any configuration loses its quorum without these machines. */
function losesQuorum(env: Environment, without: readonly Machine[]): boolean {
  const living = env.machines.filter((machine) => !without.includes(machine));
  return currentConfigurations(env).some((configuration) => {
    const voters = living.filter((machine) => votesIn(configuration, machine));
    return voters.length < majoritySize(configuration.voters.length);
  });
}

/** Injects residual faults, up to the most that the group must tolerate. */
export function injectResidualFaults(env: Environment): void {
  const { prng, swarm, counters, machines } = env;
  const configurations = currentConfigurations(env);
  const voters = machines.filter((machine) => configurations.some((each) => votesIn(each, machine)));
  const always = voters.filter((machine) => configurations.every((each) => votesIn(each, machine)));
  // The voter with the shortest log is the hardest choice for the only eligible candidate.
  const byLog = always.toSorted((a, b) => a.disk.lastIndex - b.disk.lastIndex);
  const kept = prng.happens(0.5) ? byLog[0] : prng.pickOrUndefined(always);
  if (kept === undefined) return;
  const minority: Machine[] = [];
  if (prng.happens(swarm.residualDamage)) {
    for (const machine of voters) {
      if (machine === kept || losesQuorum(env, [...minority, machine])) continue;
      minority.push(machine);
      damage(env, machine, kept);
      counters.residualFault += 1;
    }
  }
  if (!prng.happens(swarm.residualIneligible)) return;
  // A current leader would bring all followers up to date, so it is often restarted first.
  for (const machine of voters) if (machine.leads && prng.happens(0.7)) machine.restart();
  const successors = mayExpireInElection(env) ? minority : [];
  for (const machine of voters) {
    machine.requests.setEligible(machine === kept || prng.happens(0.3) || successors.includes(machine));
  }
}

/**
 * Whether the group lease can expire while ineligible voters delay an election. A partitioned pod may then bootstrap
 * the next group (G6), which has a holder only if that pod is eligible. The factor allows for drift and for the age of
 * the last renewal.
 */
function mayExpireInElection(env: Environment): boolean {
  const durationMs = env.groupLease.object?.record?.durationMs ?? Infinity;
  return durationMs < 2 * LONGEST_WAIT_BESIDE_INELIGIBLE * stretchedLeaseMs(env);
}

function damage({ prng, network, machines }: Environment, machine: Machine, kept: Machine): void {
  const self = machine.position;
  const others = [...machines.keys()].filter((other) => other !== self);
  // An ineligible leader can hand over only to a reachable voter, so the link to the eligible voter is spared.
  const spared = others.filter((other) => other !== kept.position);
  const kind = prng.pick(DAMAGES);
  const [only, out, into] = [prng.pick(spared.length > 0 ? spared : others), kind !== "deaf", kind !== "mute"];
  if (kind === "down") {
    machine.crash();
    return;
  }
  for (const other of kind === "oneLink" ? [only] : others) {
    if (out) network.cut(self, other);
    if (into) network.cut(other, self);
  }
}
