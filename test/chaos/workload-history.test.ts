/** The checks of progress and coverage for named locks and partitions. */
import { describe, expect, it } from "vitest";
import type { FaultRecord } from "./record.ts";
import { WorkloadHistory } from "./workload-history.ts";
import { REQUIRED_OUTCOMES } from "./workload-plan.ts";

const PODS = ["a", "b"];
const usableMs = (): number => 200;

function faultAt(fromMs: number, toMs: number): FaultRecord {
  const [injected, healed] = [
    { fromMs, toMs: fromMs },
    { fromMs: toMs, toMs },
  ];
  return { round: 1, kind: "kill", targets: ["a"], impaired: ["a"], blind: false, proof: "killed", injected, healed };
}

/** The start time of a claim serves as its token. */
function hold(history: WorkloadHistory, lock: string, pod: string, fromMs: number, untilMs: number): void {
  history.locks.get(lock)?.record(pod, { report: "claim", lock, client: "c", token: fromMs, fromMs, untilMs }, fromMs);
}

function holdAllExcept(history: WorkloadHistory, except: string, pod: string, fromMs: number, untilMs: number): void {
  for (const lock of history.locks.keys()) if (lock !== except) hold(history, lock, pod, fromMs, untilMs);
}

describe("availability after the faults stop at 1000 ms", () => {
  it("requires a new acquisition of every named lock", () => {
    const history = new WorkloadHistory(PODS);
    holdAllExcept(history, "queue", "a", 1_100, 1_300);
    hold(history, "queue", "a", 900, 1_300);
    expect(history.unavailable(1_000, 1_250, usableMs)).toEqual(['lock "queue" was not acquired']);
    hold(history, "queue", "b", 1_210, 1_220);
    expect(history.unavailable(1_000, 1_250, usableMs)).toEqual([]);
  });

  it("requires a current holder for every partition", () => {
    const history = new WorkloadHistory(PODS);
    holdAllExcept(history, "orders/4", "a", 1_100, 1_300);
    hold(history, "orders/4", "b", 1_100, 1_200);
    expect(history.unavailable(1_000, 1_250, usableMs)).toEqual(['partition "orders/4" has no holder']);
  });

  it("counts an earlier holder of a partition only once it has been renewed", () => {
    const history = new WorkloadHistory(PODS);
    holdAllExcept(history, "orders/0", "a", 1_010, 1_200);
    hold(history, "orders/0", "b", 500, 1_200);
    expect(history.unavailable(1_000, 1_050, usableMs)).toEqual(['partition "orders/0" has no holder']);
    hold(history, "orders/0", "b", 500, 1_240);
    expect(history.unavailable(1_000, 1_050, usableMs)).toEqual([]);
  });
});

describe("the effect of a burst", () => {
  it("counts only the burst locks that the pod has acquired since the burst began", () => {
    const history = new WorkloadHistory(PODS);
    hold(history, "burst/0", "a", 900, 1_100);
    hold(history, "burst/1", "b", 1_100, 1_200);
    hold(history, "queue", "a", 1_100, 1_200);
    expect(history.burstLocksHeld("a", 1_000)).toBe(0);
    hold(history, "burst/0", "a", 1_200, 1_300);
    hold(history, "burst/1", "a", 1_200, 1_300);
    expect(history.burstLocksHeld("a", 1_000)).toBe(2);
  });
});

describe("coverage", () => {
  function exercised(): WorkloadHistory {
    const history = new WorkloadHistory(PODS);
    holdAllExcept(history, "", "a", 100, 200);
    holdAllExcept(history, "", "b", 200, 300);
    for (const { ledger } of history.locks.values()) {
      ledger.write({ name: "b/c", token: 200, atMs: 210, decidedAtMs: 210, untilMs: 300, late: false });
      ledger.write({ name: "a/c", token: 100, atMs: 220, decidedAtMs: 220, untilMs: 200, late: true });
    }
    for (const outcome of REQUIRED_OUTCOMES) history.count(outcome);
    return history;
  }

  it("is complete when every part of the workload has happened", () => {
    expect(exercised().unexercised([faultAt(150, 160)])).toEqual([]);
  });

  it("is incomplete when no lock was held during a fault", () => {
    expect(exercised().unexercised([faultAt(0, 100), faultAt(300, 400)])).toEqual([
      "no named lock was held during a fault",
      "no partition was held during a fault",
    ]);
  });

  it("lists every gap of a run in which one pod held everything and nothing else happened", () => {
    const history = new WorkloadHistory(PODS);
    holdAllExcept(history, "job", "a", 100, 200);
    history.count("released");
    expect(history.unexercised([faultAt(150, 160)])).toEqual([
      'no request ended as "kept"',
      'no request ended as "try-refused"',
      'no request ended as "timed-out"',
      'no request ended as "disconnected"',
      'lock "queue" was held by 1 of the pods',
      'lock "long" was held by 1 of the pods',
      'lock "impatient" was held by 1 of the pods',
      'lock "job" was held by 0 of the pods',
      "b never held a partition",
      "no stale write under a named lock was rejected",
      "no stale write under a partition was rejected",
    ]);
  });
});
