/**
 * What a calm world may still have: ineligible voters, and a minority that stays broken. A majority runs and is
 * connected, and one voter of it is eligible.
 */
import { majoritySize } from "../../src/lease/majority.ts";
import type { Configuration } from "../../src/raft/entry.ts";
import type { Machine } from "./machine.ts";
import type { Surroundings } from "./environment.ts";

const DAMAGES = ["down", "deaf", "mute", "isolated", "oneLink"] as const;

/** Every configuration of the present group that a member may act by: each on its own disk. */
function presentConfigurations({ machines, groupLease }: Surroundings): readonly Configuration[] {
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

/** Whether some configuration has no majority any more without these. */
function isHopeless(around: Surroundings, without: readonly Machine[]): boolean {
  const living = around.machines.filter((machine) => !without.includes(machine));
  return presentConfigurations(around).some((configuration) => {
    const voters = living.filter((machine) => votesIn(configuration, machine));
    return voters.length < majoritySize(configuration.voters.length);
  });
}

/** Spoils a calm that is otherwise perfect, as far as a group must bear it. */
export function spoilCalm(around: Surroundings): void {
  const { chance, swarm, tally, machines } = around;
  const configurations = presentConfigurations(around);
  const voters = machines.filter((machine) => configurations.some((each) => votesIn(each, machine)));
  const always = voters.filter((machine) => configurations.every((each) => votesIn(each, machine)));
  // The one with the most to catch up is the hardest choice for an only candidate.
  const byLog = always.toSorted((a, b) => a.disk.lastIndex - b.disk.lastIndex);
  const kept = chance.happens(0.5) ? byLog[0] : chance.maybe(always);
  if (kept === undefined) return;
  if (chance.happens(swarm.damageInCalm)) {
    const minority: Machine[] = [];
    for (const machine of voters) {
      if (machine === kept || isHopeless(around, [...minority, machine])) continue;
      minority.push(machine);
      damage(around, machine, kept);
      tally.calmDamage += 1;
    }
  }
  if (!chance.happens(swarm.ineligibleInCalm)) return;
  // A present leader would bring all others up to date, so it often restarts first.
  for (const machine of voters) if (machine.leads && chance.happens(0.7)) machine.restart();
  for (const machine of voters) machine.requests.setEligible(machine === kept || chance.happens(0.3));
}

function damage({ chance, network, machines }: Surroundings, machine: Machine, kept: Machine): void {
  const self = machine.position;
  const others = [...machines.keys()].filter((other) => other !== self);
  // An ineligible leader hands over only to whom it reaches, so the one that is surely eligible is spared.
  const spared = others.filter((other) => other !== kept.position);
  const kind = chance.pick(DAMAGES);
  const [only, out, into] = [chance.pick(spared.length > 0 ? spared : others), kind !== "deaf", kind !== "mute"];
  if (kind === "down") {
    machine.crash();
    return;
  }
  for (const other of kind === "oneLink" ? [only] : others) {
    if (out) network.cut(self, other);
    if (into) network.cut(other, self);
  }
}
