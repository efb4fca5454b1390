/** How the Raft leader spreads the votes across nodes and zones, and which waiting pods it admits for that. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Location } from "../../../../src/base/types.ts";
import { compareRoom, isFull } from "../../../../src/node/group-lease/census.ts";
import { crowdedDomains } from "../../../../src/node/membership/spread.ts";
import { MINUTE, type Scenario, stepsOf } from "../support/membership-steps.ts";
import { D } from "../../../support/timing.ts";

/** Lets a moment pass after each swap, and returns the changes and the voters at the end. */
function settle(scenario: Scenario): { changes: string; voters: readonly string[] } {
  const labels: string[] = [];
  for (let current = scenario; labels.length < 40;) {
    const steps = stepsOf({ ...current, votersStableMs: D });
    if (steps.length === 0) return { changes: labels.join(", "), voters: current.voters.split(" ") };
    labels.push(...steps.map(({ label }) => label));
    current = steps.at(-1)?.scenario ?? current;
  }
  throw new Error(`the swaps do not end: ${labels.join(", ")}`);
}

const FIVE = { voters: "a b c d e", learners: "f" };
const CROWDED = { ...FIVE, places: "a:1 b:1 c:1 d:2 e:3 f:2" };
const IDLE = { wantsLock: false };
const INELIGIBLE = { eligible: false };

describe("the votes", () => {
  it.for<readonly [string, Scenario, string]>([
    ["leave a node that has a majority", CROWDED, "promote f, demote b"],
    ["leave a zone that has a majority", { ...FIVE, places: "a:1x b:2x c:3x d:4y e:5z f:4y" }, "promote f, demote b"],
    ["leave a node whose zone is unknown", { ...FIVE, places: "a:1 b:1 c:1 d:2x e:3y f:2x" }, "promote f, demote b"],
    ["do not crowd a node whose zone is unknown", { ...FIVE, places: "a:1x b:2x c:3x d:4 e:4 f:4" }, ""],
    ["stay if no node has a majority", { ...FIVE, places: "a:1 b:1 c:2 d:2 e:3 f:4" }, ""],
    ["stay on the only node", { ...FIVE, places: "a:1 b:1 c:1 d:1 e:1 f:1" }, ""],
    ["stay if two nodes share them evenly", { ...FIVE, places: "a:1 b:1 c:1 d:2 e:2 f:2" }, ""],
    ["stay without locations", FIVE, ""],
    ["do not move to a pod without a location", { ...FIVE, places: "a:1 b:1 c:1 d:1 e:1" }, ""],
    ["move although a voter has no location", { ...FIVE, places: "a:1 b:1 c:1 d:1 f:2" }, "promote f, demote b"],
    ["do not move to less demand", { ...CROWDED, peers: { f: IDLE } }, ""],
    [
      "move to less demand if one node has them all",
      { ...FIVE, places: "a:1 b:1 c:1 d:1 e:1 f:2", peers: { f: IDLE } },
      "promote f, demote b",
    ],
    [
      "move to a lower priority",
      { ...CROWDED, peers: { b: { priority: 1 }, c: { priority: 1 } } },
      "promote f, demote b",
    ],
    [
      "go to a higher priority",
      { voters: "a b c d", learners: "e f", places: "a:1 b:2 c:3 d:4 e:1 f:5", peers: { e: { priority: 1 } } },
      "promote e",
    ],
    [
      "do not go to a higher priority that would make a majority",
      { voters: "a b c d", learners: "e f", places: "a:1 b:1 c:3 d:4 e:1 f:5", peers: { e: { priority: 1 } } },
      "promote f",
    ],
    ["stay with a witness", { voters: "a W b", learners: "c", places: "a:1x W:2x b:3y c:4z" }, ""],
    [
      "leave a witness's node",
      { voters: "a b c V W", learners: "d", places: "a:1 b:2 c:3 V:3 W:4 d:5" },
      "promote d, demote c",
    ],
    [
      "move from one witness to another",
      { voters: "a b V", learners: "W", places: "a:1 b:2 V:1 W:3" },
      "promote W, demote V",
    ],
    [
      "do not go to the target of a handover that has become ineligible",
      { voters: "a b c V W", learners: "d", requested: "d", peers: { d: INELIGIBLE } },
      "",
    ],
    ["go to a witness first", { voters: "a b c V", learners: "W d" }, "promote W"],
    ["do not go to a witness with a slow disk", { ...FIVE, learners: "W", slow: "W" }, ""],
    [
      "go to the target of a handover although all are reserved",
      { voters: "a W b", learners: "c", places: "a:1 W:1 b:2 c:1", requested: "c" },
      "promote c",
    ],
    [
      "leave the voter that has no higher priority",
      { ...CROWDED, peers: { b: { priority: 1 } } },
      "promote f, demote c",
    ],
    ["stay with the target of a handover", { ...CROWDED, requested: "b" }, "promote f, demote c"],
    ["move past an idle voter elsewhere", { ...CROWDED, peers: { e: IDLE } }, "promote f, demote b"],
    [
      "move past ineligible pods elsewhere",
      { ...CROWDED, peers: { d: INELIGIBLE, e: INELIGIBLE } },
      "promote f, demote b",
    ],
    ["leave an ineligible pod last", { ...CROWDED, peers: { b: INELIGIBLE } }, "promote f, demote c"],
    [
      "leave an ineligible pod if nothing else helps",
      { ...CROWDED, peers: { b: INELIGIBLE, c: INELIGIBLE } },
      "promote f, demote b",
    ],
    [
      "of three voters move at once too",
      { voters: "a b c", learners: "d", places: "a:1 b:1 c:2 d:3" },
      "promote d, demote b",
    ],
    ["leave a dead voter first", { ...CROWDED, peers: { d: { sinceContactMs: MINUTE / 2 } } }, "promote f, demote d"],
    [
      "stay while the quorum would depend on the new voter",
      { ...CROWDED, peers: { d: { sinceContactMs: MINUTE / 2 }, e: { sinceContactMs: MINUTE / 2 } } },
      "",
    ],
    [
      "finish the swap of an earlier leader",
      { voters: "a b c d e f", places: CROWDED.places, peers: { d: INELIGIBLE, e: INELIGIBLE } },
      "demote b",
    ],
    ["do not move to a slow disk", { ...CROWDED, slow: "f" }, ""],
    ["return from a disk that proves slow", { voters: "a b c d e f", places: CROWDED.places, slow: "f" }, "demote f"],
    [
      "stay with a slow disk that would bid for them again",
      { voters: "a b c d e f", places: CROWDED.places, slow: "f", peers: { c: INELIGIBLE, d: IDLE, e: IDLE } },
      "demote b, promote b, demote c",
    ],
    ["wait for the ticket of the new voter", { ...CROWDED, published: "a b c d e" }, "promote f"],
    [
      "go to the farthest spare",
      { voters: "a b c d", learners: "e f", places: "a:1 b:1 c:2 d:2 e:3 f:1" },
      "promote e",
    ],
    [
      "go to the newest if one has no location",
      { voters: "a b c d", learners: "e f", places: "a:1 b:2 c:3 d:4 f:1" },
      "promote f",
    ],
  ])("%s", ([, scenario, changes]) => {
    expect(settle(scenario).changes).toBe(changes);
  });

  it("end without a majority in one node or zone whenever some choice of voters has none", async () => {
    const nodes = fc.array(fc.integer({ min: 0, max: 5 }), { minLength: 6, maxLength: 12 });
    const zones = fc.array(fc.constantFrom("x", "y", "z", ""), { minLength: 6, maxLength: 6 });
    const property = fc.property(nodes, zones, (nodeOf, zoneOf) => {
      const pods = nodeOf.map((node, at) => ({ id: String.fromCodePoint(97 + at), node, zone: zoneOf[node] }));
      const ids = pods.map(({ id }) => id);
      const places = pods.map(({ id, node, zone }) => `${id}:${node}${zone}`).join(" ");
      const { voters } = settle({ voters: ids.slice(0, 5).join(" "), learners: ids.slice(5).join(" "), places });
      expect(voters).toHaveLength(5);
      for (const level of ["node", "zone"] as const) {
        // A node without a zone counts as a zone of its own.
        const sizes = (among: typeof pods) =>
          [...Map.groupBy(among, (each) => each[level] || each.node).values()].map(({ length }) => length);
        const isAvoidable = sizes(pods).reduce((sum, size) => sum + Math.min(size, 2), 0) >= 5;
        expect(Math.max(...sizes(pods.filter(({ id }) => voters.includes(id)))) <= 2, level).toBe(isAvoidable);
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
  });
});

const at = (text: string): Location => ({ node: text.charAt(0), zone: text.charAt(1) || null });
const all = (text: string): readonly Location[] => (text === "" ? [] : text.split(" ").map((each) => at(each)));

describe("a full group", () => {
  it.for([
    ["1 1 1 1 1", "1", ["node/1"]],
    ["1 1 1 2 2", "2", ["node/1", "node/2"]],
    ["1 1 1 2 3", "1", ["node/1"]],
    ["1 1 1 1 1", "2 2 3", []],
    ["1 1 2 2 3", "1", []],
    ["1x 2x 3x 4y 5y", "6y", ["zone/x", "zone/y"]],
    ["1x 1x 2y", "", ["node/1", "node/2", "zone/x", "zone/y"]],
    ["1 1", "", []],
  ] as const)("with voters at %s and learners at %s lists %j as crowded", ([voters, learners, crowded]) => {
    expect(crowdedDomains(all(voters), [...all(voters), ...all(learners)])).toEqual(crowded);
  });

  const census = { members: 16, bounded: 16, crowded: ["node/1", "zone/x"] };
  it.for([
    ["admits a candidate on another node", {}, { isCandidate: true, location: at("2x") }, false],
    ["admits a candidate in another zone", { crowded: ["zone/x"] }, { isCandidate: true, location: at("2y") }, false],
    ["refuses one in the crowded zone", { crowded: ["zone/x"] }, { isCandidate: true, location: at("2x") }, true],
    ["refuses one whose zone is unknown", { crowded: ["zone/x"] }, { isCandidate: true, location: at("2") }, true],
    ["refuses one on the crowded node", {}, { isCandidate: true, location: at("1x") }, true],
    ["refuses one without a location", {}, { isCandidate: true }, true],
    ["refuses an idle pod, which would get no vote", {}, { location: at("2y") }, true],
    ["admits an idle pod if all members are idle", { needsCandidate: true }, { location: at("2y") }, false],
    ["never exceeds twice the bound", { bounded: 32 }, { isCandidate: true, location: at("2y") }, true],
  ] as const)("%s", ([, differences, pod, expected]) => {
    expect(isFull({ ...census, ...differences }, { maxMembers: 16, ...pod })).toBe(expected);
  });

  it("publishes a change of the crowded nodes, but not urgently", () => {
    expect(compareRoom(census, { members: 16, bounded: 16 })).toBeLessThan(0);
    expect(Math.abs(compareRoom(census, { ...census }))).toBe(0);
  });
});
