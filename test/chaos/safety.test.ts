/** Tests that the safety checks detect each kind of violation and report no false positives. */
import { describe, expect, it } from "vitest";
import { type Claim, violationsOf } from "../support/oracle.ts";
import { Claims } from "./claims.ts";
import { Ledger } from "./ledger.ts";
import { LockHistory, type LockReport } from "./lock-history.ts";
import { faultsWithThreeVoters, violationsOfCuts, violationsOfLedger, violationsOfLock } from "./safety.ts";
import type { FaultRecord } from "./record.ts";

function claim(name: string, token: number, fromMs: number, untilMs: number): Claim {
  return { name, token, fromMs, untilMs };
}

describe("Claims", () => {
  it("keeps one claim per token, and extends it until the application stops", () => {
    const claims = new Claims();
    claims.record("app-0", { report: "claim", token: 7, fromMs: 100, untilMs: 200 });
    claims.record("app-0", { report: "claim", token: 7, fromMs: 100, untilMs: 300 });
    claims.record("app-1", { report: "stop", token: 7, atMs: 110 });
    expect(claims.all).toEqual([{ name: "app-0", token: 7, fromMs: 100, untilMs: 300 }]);
    claims.record("app-0", { report: "stop", token: 7, atMs: 250 });
    claims.record("app-0", { report: "claim", token: 7, fromMs: 100, untilMs: 400 });
    expect(claims.all).toEqual([{ name: "app-0", token: 7, fromMs: 100, untilMs: 250 }]);
  });

  it("keeps the claim of a killed application until its replacement reports a stop", () => {
    const claims = new Claims();
    claims.record("app-0", { report: "claim", token: 7, fromMs: 100, untilMs: 900 });
    claims.record("app-1", { report: "claim", token: 8, fromMs: 500, untilMs: 1_400 });
    expect(violationsOf(claims.all)).toHaveLength(1);
    claims.record("app-0", { report: "stop", token: null, atMs: 450 });
    expect(violationsOf(claims.all)).toEqual([]);
    expect(claims.all.map(({ untilMs }) => untilMs)).toEqual([450, 1_400]);
    // If the sidecar did not accept the resignation, the new application may continue the claim.
    claims.record("app-0", { report: "claim", token: 7, fromMs: 460, untilMs: 950 });
    expect(violationsOf(claims.all)).toHaveLength(1);
  });
});

describe("Ledger", () => {
  const write = { decidedAtMs: 0, untilMs: 100, late: false };

  it("rejects a stale token, which is not a violation after the writer's deadline", () => {
    const ledger = new Ledger();
    expect(ledger.write({ ...write, name: "a", token: 1, atMs: 10 })).toBe(true);
    expect(ledger.write({ ...write, name: "b", token: 2, atMs: 110, untilMs: 200 })).toBe(true);
    expect(ledger.write({ ...write, name: "a", token: 1, atMs: 120, late: true })).toBe(false);
    expect([ledger.accepted, ledger.refused]).toEqual([2, 1]);
    expect(violationsOfLedger(ledger)).toEqual([]);
  });

  it("reports a write that is rejected before the writer's deadline", () => {
    const ledger = new Ledger();
    ledger.write({ ...write, name: "b", token: 2, atMs: 10 });
    ledger.write({ ...write, name: "a", token: 1, atMs: 20 });
    expect(violationsOfLedger(ledger)).toEqual([
      "a write of a with token 1 was rejected 80.000 ms before its deadline",
    ]);
  });

  it("reports two writers that use the same token", () => {
    const ledger = new Ledger();
    ledger.write({ ...write, name: "a", token: 1, atMs: 10 });
    ledger.write({ ...write, name: "b", token: 1, atMs: 20 });
    ledger.write({ ...write, name: "a", token: 1, atMs: 30 });
    expect(violationsOfLedger(ledger)).toEqual([
      expect.stringContaining("in the ledger, two holders"),
      expect.stringContaining("in the ledger, a token repeats"),
    ]);
  });
});

describe("violationsOfCuts", () => {
  const cut: FaultRecord = {
    round: 1,
    kind: "cut",
    targets: ["a"],
    impaired: ["a"],
    blind: false,
    proof: "packets",
    injected: { fromMs: 90, toMs: 100 },
    healed: { fromMs: 5_000, toMs: 5_010 },
  };
  const usable = (): number => 800;

  it("allows an isolated holder to act for one lease and no longer", () => {
    expect(violationsOfCuts([claim("a", 1, 0, 900)], [cut], usable)).toEqual([]);
    expect(violationsOfCuts([claim("a", 1, 0, 901)], [cut], usable)).toEqual([
      "a with token 1 was isolated and stayed valid 1.000 ms longer than its lease",
    ]);
  });

  it("applies the lease of the pod to a client that holds a named lock", () => {
    const usableIn = (pod: string): number => (pod === "a" ? 2_000 : 0);
    expect(violationsOfCuts([claim("a/x", 1, 0, 2_100)], [cut], usableIn)).toEqual([]);
    expect(violationsOfCuts([claim("a/x", 1, 0, 2_101)], [cut], usableIn)).toEqual([
      "a/x with token 1 was isolated and stayed valid 1.000 ms longer than its lease",
    ]);
  });

  it("exempts a holder only while there are fewer than three voters, when the tiebreaker applies", () => {
    const replacement = (fromMs: number, toMs: number): FaultRecord => ({
      ...cut,
      kind: "terminate",
      targets: ["b"],
      injected: { fromMs, toMs: fromMs },
      healed: { fromMs: toMs, toMs },
    });
    expect(faultsWithThreeVoters([cut, replacement(0, 95)], 3)).not.toContain(cut);
    expect(faultsWithThreeVoters([cut], 2)).not.toContain(cut);
    expect(faultsWithThreeVoters([cut, replacement(0, 95)], 4)).toContain(cut);
    expect(faultsWithThreeVoters([replacement(0, 90), cut, replacement(5_010, 6_000)], 3)).toContain(cut);
  });

  it("allows a renewal after the partition has healed", () => {
    const healed = { ...cut, healed: { fromMs: 300, toMs: 310 } };
    expect(violationsOfCuts([claim("a", 1, 0, 9_000)], [healed], usable)).toEqual([]);
  });

  it("checks only the isolated pod, and only if the partition had an effect", () => {
    expect(violationsOfCuts([claim("b", 1, 0, 9_000)], [cut], usable)).toEqual([]);
    expect(violationsOfCuts([claim("a", 1, 0, 9_000)], [{ ...cut, proof: null }], usable)).toEqual([]);
  });
});

describe("violationsOfLock", () => {
  /** Each report is received at 50 ms. */
  function violationsAfter(...reports: readonly (readonly [pod: string, report: LockReport])[]): readonly string[] {
    const history = new LockHistory();
    for (const [pod, report] of reports) history.record(pod, report, 50);
    return violationsOfLock(history, [], () => 1_000);
  }

  function held(client: string, token: number, fromMs: number, untilMs: number): LockReport {
    return { report: "claim", client, token, fromMs, untilMs };
  }

  function released(client: string, token: number, atMs: number, keptUntilMs = atMs): LockReport {
    return { report: "stop", client, token, atMs, keptUntilMs };
  }

  it("allows the next holder to start at a release", () => {
    expect(
      violationsAfter(["a", held("x", 1, 0, 100)], ["a", released("x", 1, 20)], ["b", held("y", 2, 20, 120)]),
    ).toEqual([]);
  });

  it("detects two clients of one pod that hold the same token", () => {
    expect(violationsAfter(["a", held("x", 1, 0, 100)], ["a", held("y", 1, 40, 100)])).toEqual([
      expect.stringContaining("two holders for 60.000 ms: a/x with token 1"),
      expect.stringContaining("a token repeats"),
    ]);
  });

  it("does not end a claim when another client of the pod releases", () => {
    expect(
      violationsAfter(["a", held("x", 1, 0, 100)], ["a", released("y", 1, 20)], ["b", held("z", 2, 30, 120)]),
    ).toEqual([expect.stringContaining("two holders for 70.000 ms")]);
  });

  it("detects an acquisition during a keep time", () => {
    const kept = [["a", held("x", 1, 0, 100)] as const, ["a", released("x", 1, 20, 60)] as const];
    expect(violationsAfter(...kept, ["b", held("y", 2, 60, 160)])).toEqual([]);
    expect(violationsAfter(...kept, ["b", held("y", 2, 59, 160)])).toEqual([
      "b/y with token 2 acquired the lock 1.000 ms before the keep time of a/x with token 1 ended",
    ]);
  });

  it("enforces a keep time only up to the deadline, because the release may be lost", () => {
    expect(
      violationsAfter(["a", held("x", 1, 0, 100)], ["a", released("x", 1, 20, 500)], ["b", held("y", 2, 100, 200)]),
    ).toEqual([]);
  });

  it("detects a holder that the fenced store rejects before its deadline", () => {
    const write = { report: "write", decidedAtMs: 49, untilMs: 100, late: false } as const;
    expect(
      violationsAfter(["b", { ...write, client: "y", token: 2 }], ["a", { ...write, client: "x", token: 1 }]),
    ).toEqual(["a write of a/x with token 1 was rejected 50.000 ms before its deadline"]);
  });
});
