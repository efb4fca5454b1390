/**
 * What the voters of a settled group must be (docs/internals/membership.md#voters-and-learners). The policy settles
 * random groups, and the rules below judge the result by brute force, without any of its code.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { Prng } from "../../../simulation/engine/prng.ts";
import { MINUTE, type Peer, type Scenario, stepsOf } from "../support/membership-steps.ts";

const SEED = Number(process.env["FUZZ_SEED"] ?? 1);
const GROUPS = 1_500;
const LEVELS = ["node", "zone"] as const;

/** What each kind of pod reports to the leader. */
const KINDS = {
  library: { hasClientId: true },
  poller: {},
  idle: { wantsLock: false },
  excluded: { eligible: false },
  unpromoted: { eligible: false, hasClientId: true },
  locksOnly: { eligible: false, locksOnly: true },
  witness: { eligible: false, wantsLock: false },
} satisfies Record<string, Peer>;
type Kind = keyof typeof KINDS;
/** The eligible kinds, by descending demand. */
const ELIGIBLE: readonly Kind[] = ["library", "poller", "idle"];

interface Pod {
  readonly id: string;
  readonly kind: Kind;
  readonly node: string;
  /** Empty if it is unknown. */
  readonly zone: string;
  readonly priority: number;
}

/** The leader is first in both lists. */
interface Group {
  readonly pods: readonly Pod[];
  readonly voters: readonly Pod[];
}

const count = (pods: readonly Pod[], ...kinds: readonly Kind[]) =>
  pods.filter(({ kind }) => kinds.includes(kind)).length;
const idsOf = (pods: readonly Pod[]) => pods.map(({ id }) => id).join(" ");

function draw(prng: Prng): Group {
  const zones = prng.pick(["", "x", "xy", "xxxy", "xyz", "xyz"]);
  const nodes = prng.pick([2, 3, 6, 9]);
  const preference = prng.pick(["none", "zone", "random"] as const);
  const podOf = (id: string, kind: Kind): Pod => {
    const node = prng.below(nodes);
    const zone = zones.charAt(node % zones.length);
    const priority = { none: 0, zone: zone === "x" ? 100 : 0, random: prng.below(3) }[preference];
    return { id, kind, node: String(node), zone, priority };
  };

  // A leader hands over to any pod with more demand.
  const leader = podOf("a", prng.pick(["library", "library", "poller", "idle"]));
  const possible: Kind[] = [...ELIGIBLE.slice(ELIGIBLE.indexOf(leader.kind)), "excluded", "unpromoted", "locksOnly"];
  const kinds: [Kind, ...Kind[]] = [leader.kind, ...possible.filter(() => prng.happens(0.5))];
  const others = [
    ...Array.from("bcdefghijk".slice(0, prng.below(11)), (id) => podOf(id, prng.pick(kinds))),
    ...Array.from("UVW".slice(0, prng.pick([0, 0, 0, 1, 2, 2, 3])), (id) => podOf(id, "witness")),
  ];

  // A group often begins in one place, and an earlier leader may have left any number of voters.
  const beginsTogether = prng.happens(0.5);
  const arrivals = others.map((pod) => ({
    pod,
    at: prng.between(0, 1) - (beginsTogether ? nearness(pod, leader) : 0),
  }));
  const pods = [leader, ...arrivals.toSorted((a, b) => a.at - b.at).map(({ pod }) => pod)];
  return { pods, voters: pods.slice(0, prng.pick([1, 2, 3, 4, 5, 5, 5, 6])) };
}

function scenarioOf({ pods, voters }: Group): Scenario {
  return {
    ...KINDS[pods[0]?.kind ?? "idle"],
    voters: idsOf(voters),
    learners: idsOf(pods.filter((pod) => !voters.includes(pod))),
    places: pods.map(({ id, node, zone }) => `${id}:${node}${zone}`).join(" "),
    peers: Object.fromEntries(pods.map(({ id, kind, priority }) => [id, { ...KINDS[kind], priority }])),
  };
}

/** Returns the voters after each change, and throws unless the changes end however much time passes. */
function historyOf(group: Group, overrides: Partial<Scenario> = {}): (readonly Pod[])[] {
  const history = [group.voters];
  let scenario = { ...scenarioOf(group), ...overrides };
  while (history.length < 30) {
    const steps = stepsOf({ ...scenario, votersStableMs: 2 * MINUTE });
    if (steps.length === 0) return history;
    for (const step of steps) {
      ({ scenario } = step);
      history.push(scenario.voters.split(" ").flatMap((id) => group.pods.filter((pod) => pod.id === id)));
    }
  }
  throw new Error(`the changes do not end: ${JSON.stringify(scenario)}`);
}

function nearness(a: Pod, b: Pod): number {
  return LEVELS.filter((level) => a[level] !== "" && a[level] === b[level]).length;
}

function mostVotes(voters: readonly Pod[], level: (typeof LEVELS)[number]): number {
  return Math.max(...voters.map((a) => voters.filter((b) => b[level] !== "" && a[level] === b[level]).length));
}

function subsetsOf(pods: readonly Pod[], size: number): Pod[][] {
  if (size === 0) return [[]];
  return pods.flatMap((pod, at) => subsetsOf(pods.slice(at + 1), size - 1).map((rest) => rest.concat(pod)));
}

/** Every choice of as many voters that keeps the leader and as many witnesses, and adds no other ineligible pod. */
function choicesOf({ pods, voters }: Group): Pod[][] {
  const able = pods.slice(1).filter((pod) => voters.includes(pod) || count([pod], "witness", ...ELIGIBLE) > 0);
  return subsetsOf(able, voters.length - 1)
    .map((rest) => pods.slice(0, 1).concat(rest))
    .filter((choice) => count(choice, "witness") === count(voters, "witness"));
}

function hasAvoidableMajority(group: Group, isAllowed: (choice: readonly Pod[]) => boolean = () => true): boolean {
  const majorities = (voters: readonly Pod[]) =>
    LEVELS.filter((level) => 2 * mostVotes(voters, level) > voters.length).length;
  const current = majorities(group.voters);
  return current > 0 && choicesOf(group).some((choice) => majorities(choice) < current && isAllowed(choice));
}

const witnessSeatsOf = ({ pods, voters }: Group) => Math.min(count(pods, "witness"), Math.floor(voters.length / 2));

const RULES: Record<string, (group: Group) => boolean> = {
  "one, two, three or five members vote, and as many as possible": ({ pods, voters }) =>
    voters.length === [1, 2, 3, 5].findLast((size) => size <= pods.length - count(pods, "locksOnly")),

  "no locks-only pod votes": ({ voters }) => count(voters, "locksOnly") === 0,

  "witnesses have one of two or three votes, and two of five": (group) =>
    count(group.voters, "witness") >= witnessSeatsOf(group),

  "no node or zone has all votes if an eligible pod runs elsewhere": ({ pods, voters }) =>
    LEVELS.every((level) => {
      const all = [...new Set([...voters, ...pods.filter(({ kind }) => ELIGIBLE.includes(kind))])];
      return mostVotes(voters, level) < voters.length || mostVotes(all, level) === all.length;
    }),

  "candidates have a quorum of the votes, unless the previous rule needs one of those": ({ pods, voters }) => {
    const quorum = Math.floor(voters.length / 2) + 1;
    const hasOutsider = LEVELS.some((level) => mostVotes(voters, level) === voters.length - 1);
    const owed = quorum - Number(hasOutsider && count(voters, "witness") > 0);
    return count(voters, "library", "poller") >= Math.min(owed, count(pods, "library", "poller"));
  },

  "unpromoted and excluded pods never keep eligible ones from that quorum, even idle ones": ({ pods, voters }) => {
    const hasOutsider = LEVELS.some((level) => mostVotes(voters, level) === voters.length - 1);
    const owed = Math.floor(voters.length / 2) + 1 - Number(hasOutsider && count(voters, "witness") > 0);
    return count(voters, ...ELIGIBLE) >= Math.min(owed, count(pods, ...ELIGIBLE));
  },

  "among pods of equal demand, no priority leaves a node or zone an avoidable majority": (group) => {
    const kinds = new Set([...group.pods.map(({ kind }) => kind), "witness", "locksOnly"]);
    return kinds.size > 3 || !hasAvoidableMajority(group);
  },

  "no follower votes beside a witness if a pod of its kind could vote apart from all others": ({ pods, voters }) =>
    voters.slice(1).every((voter) => {
      const others = voters.filter((other) => other !== voter);
      const isApart = (pod: Pod) => others.every((other) => nearness(pod, other) === 0);
      const isBesideWitness = others.some((other) => other.kind === "witness" && nearness(voter, other) > 0);
      return !isBesideWitness || !pods.some((pod) => pod.kind === voter.kind && isApart(pod));
    }),

  "nothing changes under another leader of the same kind, except for a better placement": (group) => {
    const next = group.voters.findLast(({ kind }) => kind === group.voters[0]?.kind);
    const ledByNext = (pods: readonly Pod[]) => pods.toSorted((a, b) => Number(b === next) - Number(a === next));
    const history = historyOf({ pods: ledByNext(group.pods), voters: ledByNext(group.voters) });
    const crowding = (voters: readonly Pod[] = []) =>
      voters.flatMap((a) => voters.map((b) => nearness(a, b) + Number(nearness(a, b) > 0))).reduce((a, b) => a + b);
    return history.length === 1 || crowding(history.at(-1)) < crowding(history[0]);
  },

  "the changes also come to an end if the followers' applications pause": (group) => {
    const { peers = {} } = scenarioOf(group);
    const paused = group.voters
      .filter(({ kind }) => kind === "library")
      .map(({ id }): [string, Peer] => [id, { ...peers[id], wantsLock: false, hasClientId: false, recentDemand: 2 }]);
    return (
      historyOf(group, { peers: { ...peers, ...Object.fromEntries(paused) } }).at(-1)?.length === group.voters.length
    );
  },

  "any candidate gets a seat for a handover, and no witness loses its own meanwhile": (group) => {
    const target = group.pods.findLast(({ kind }) => kind === group.pods[0]?.kind);
    const history = historyOf(group, { requested: target?.id ?? "" });
    const keepsWitnesses = history.every((voters) => count(voters, "witness") >= witnessSeatsOf(group));
    return keepsWitnesses && history.at(-1)?.some((voter) => voter === target) === true;
  },
};

describe("in a settled group,", () => {
  const groups: Group[] = [];

  beforeAll(() => {
    const prng = new Prng(SEED);
    while (groups.length < GROUPS) {
      const group = draw(prng);
      groups.push({ ...group, voters: historyOf(group).at(-1) ?? [] });
    }
  });

  it.for(Object.entries(RULES))("%s", ([, holds]) => {
    const [smallest] = groups.filter((group) => !holds(group)).toSorted((a, b) => a.pods.length - b.pods.length);
    expect(smallest && JSON.stringify(scenarioOf(smallest))).toBeUndefined();
  });

  it("a majority that another choice with a quorum of candidates would avoid is rare", async ({ annotate }) => {
    const remaining = groups.filter((group) => {
      const candidates = (voters: readonly Pod[]) =>
        Math.min(count(voters, group.pods[0]?.kind ?? "idle"), Math.floor(voters.length / 2) + 1);
      return hasAvoidableMajority(group, (choice) => candidates(choice) >= candidates(group.voters));
    });
    await annotate(`${remaining.length} of ${GROUPS} groups keep an avoidable majority`);
    expect(remaining.length / GROUPS).toBeLessThan(0.03);
  });
});
