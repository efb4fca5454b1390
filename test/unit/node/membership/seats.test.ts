/** The membership policy for seats that follow demand, and for locks-only pods. */
import { describe, expect, it } from "vitest";
import { MINUTE, type Peer, RESPONSE_TIMEOUT_MS, type Scenario, stepsOf } from "../support/membership-steps.ts";

const web: Peer = { wantsLock: false };
const named: Peer = { hasClientId: true };
const paused: Peer = { wantsLock: false, recentDemand: 1 };
const down: Peer = { sinceContactMs: RESPONSE_TIMEOUT_MS + 1 };
const job: Peer = { locksOnly: true, eligible: false };
const leaving: Peer = { leaving: true, eligible: false };
const all = (ids: string, peer: Peer): Record<string, Peer> =>
  Object.fromEntries(ids.split(" ").map((id) => [id, peer]));

/** A case without steps expects no change. */
function check(cases: readonly (readonly [name: string, scenario: Scenario, steps?: string])[]): void {
  it.each(cases.map(([name, scenario, steps = ""]) => ({ name, scenario, steps })))("$name", ({ scenario, steps }) => {
    const labels = stepsOf(scenario).map(({ label }) => label);
    expect(labels.join(", ")).toBe(steps);
  });
}

describe("nextChange: demand for leadership", () => {
  const five = { voters: "a b c d e", learners: "f" };
  const webs = all("b c d e", web);
  check([
    ["promotes a worker before it demotes an idle voter", { ...five, peers: webs }, "promote f, demote e"],
    ["adds a worker to three voters", { voters: "a b c", learners: "d", peers: all("b c", web) }, "promote d"],
    [
      "completes that swap after a minute",
      { voters: "a b c d", peers: all("b c", web), votersStableMs: MINUTE + 1 },
      "demote c",
    ],
    [
      "seats workers until they are a quorum",
      { ...five, learners: "f g h", peers: webs },
      "promote h, demote e, promote g, demote d",
    ],
    ["gives a free seat to a worker", { voters: "a b", learners: "c d", peers: { d: web } }, "promote c"],
    ["does not swap idle pods", { ...five, peers: { ...webs, f: { ...web, priority: 9 } } }],
    ["does not seat a learner for past demand", { ...five, peers: { ...webs, f: paused } }],
    ["does not seat an ineligible learner", { ...five, peers: { ...webs, f: { eligible: false } } }],
    ["prefers a client with an ID to anonymous requests", { ...five, peers: { f: named } }, "promote f, demote e"],
    ["keeps the seats of voters with recent demand", { ...five, peers: { ...webs, b: paused, c: paused } }],
    [
      "takes such a seat if no voter is left to hand over to",
      { ...five, wantsLock: false, peers: all("b c d e", paused) },
      "promote f, demote e",
    ],
    [
      "does so even for anonymous requests after clients with an ID",
      { ...five, wantsLock: false, peers: all("b c d e", { ...paused, recentDemand: 2 }) },
      "promote f, demote e",
    ],
    [
      "takes the seat of an unresponsive voter first",
      { ...five, peers: { ...webs, b: { ...web, sinceContactMs: RESPONSE_TIMEOUT_MS + 1 } } },
      "promote f, demote b",
    ],
    [
      "waits for the first responses after an election",
      { ...five, leaderForMs: 0, peers: { ...all("b c", { ...web, sinceContactMs: null }), d: web } },
    ],
    [
      "keeps the old voter until the ticket of the new one is published",
      { ...five, peers: webs, published: "a b c d e" },
      "promote f",
    ],
    ["then demotes it", { voters: "a b c d e f", peers: webs, published: "a b c d e f" }, "demote e"],
    [
      "demotes it after a minute in any case",
      { voters: "a b c d e f", peers: webs, published: "a b c d e", votersStableMs: MINUTE + 1 },
      "demote e",
    ],
    [
      "does not demote a voter that has yet to respond to a new leader",
      { voters: "a b c d e f", leaderForMs: 0, peers: { ...webs, f: { sinceContactMs: null } } },
    ],
    [
      "does not seat the target of a transfer if the quorum would depend on it",
      { voters: "a b c", learners: "d", requested: "d", peers: { b: down } },
    ],
    ["nor a second worker", { voters: "a b c", learners: "d", peers: { b: { ...web, ...down }, c: web } }],
    [
      "but seats the only worker",
      { voters: "a b c", learners: "d", wantsLock: false, peers: { b: down, c: web } },
      "promote d",
    ],
    ["seats the target of a transfer", { ...five, requested: "f", peers: { f: web } }, "promote f, demote e"],
  ]);
});

describe("nextChange: locks-only pods", () => {
  const stops = { eligible: false, leaving: true };
  check([
    ["does not promote them", { voters: "a", learners: "b c", peers: all("b c", job) }],
    ["does not count them toward an odd number", { voters: "a b c", learners: "d e", peers: { e: job } }],
    [
      "does not promote one for an ineligible leader",
      { voters: "a", learners: "b", eligible: false, peers: { b: job } },
    ],
    ["demotes one", { voters: "a b", peers: { b: job } }, "demote b"],
    ["replaces one before demoting it", { voters: "a b c", learners: "d", peers: { b: job } }, "promote d, demote b"],
    [
      "keeps one that the quorum needs",
      { voters: "a b c", peers: { b: job, c: { sinceContactMs: RESPONSE_TIMEOUT_MS + 1 } } },
    ],
    [
      "promotes one when the last voter leaves",
      { voters: "a", learners: "b c", ...stops, peers: all("b c", job) },
      "promote c",
    ],
    [
      "promotes one when all voters leave",
      { voters: "a b c", learners: "d", ...stops, peers: { b: leaving, c: leaving, d: job } },
      "promote d, remove b, remove c",
    ],
    ["promotes none while another voter stays", { voters: "a b", learners: "c", ...stops, peers: { c: job } }],
    [
      "promotes none while another pod is catching up",
      { voters: "a", learners: "b c", ...stops, peers: { b: { behind: 1 }, c: job } },
    ],
  ]);
});
