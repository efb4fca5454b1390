/** Tests the checker for the example workers on synthetic records. */
import { describe, expect, it } from "vitest";
import { WorkerJournal } from "../../support/worker-journal.ts";

const SLACK_MS = 10;
const TOKEN = 7;
const worker = "app-0";

/**
 * A worker is granted leadership at 0 with a deadline of 1000, loses it at `noMs`, and writes from `atMs` to `endedMs`.
 */
function record(atMs: number, endedMs: number | null, noMs = 2_000, token = TOKEN): WorkerJournal {
  const made = new WorkerJournal();
  made.responses.push({ worker, atMs: 0, isLeader: true, token: TOKEN, deadlineMs: 1_000 });
  made.responses.push({ worker, atMs: noMs, isLeader: false, token: null, deadlineMs: null });
  made.writes.push({ worker, atMs, token, endedMs });
  return made;
}

describe("WorkerJournal", () => {
  it("accepts a write between the grant and the deadline, within the tolerance", () => {
    expect(record(0, 5).violations(SLACK_MS)).toStrictEqual([]);
    expect(record(990, 1_005).violations(SLACK_MS)).toStrictEqual([]);
    expect(record(505, 508, 500).violations(SLACK_MS)).toStrictEqual([]);
  });

  it.each([
    ["a token that was never granted", record(5, 6, 2_000, TOKEN + 1), "which it was never granted"],
    ["a write before any grant", record(-1, 6), "which it was never granted"],
    ["a write after the deadline", record(1_020, 1_020), "wrote after its deadline, 20 ms late"],
    ["a write that outlasts the deadline", record(900, 1_020), "kept a write open after its deadline, 20 ms late"],
    ["a write after the loss of leadership", record(520, 525, 500), "wrote after it had lost leadership, 20 ms late"],
  ])("reports %s", (_, made, expected) => {
    expect(made.violations(SLACK_MS).join("\n")).toContain(expected);
  });

  it("reports a write that starts after a resignation or is still in flight", () => {
    const after = record(600, 605);
    after.resignations.push({ worker, atMs: 599, status: 200 });
    expect(after.violations(SLACK_MS)).toStrictEqual(["app-0 wrote after it had resigned, with token 7"]);
    for (const endedMs of [700, null]) {
      const during = record(600, endedMs);
      during.resignations.push({ worker, atMs: 650, status: 200 });
      expect(during.violations(SLACK_MS).join("\n")).toContain("ended a write after it had resigned");
    }
  });

  it("is certain of a write without a grant, and of more late writes than can be in flight", () => {
    expect(record(5, 6, 2_000, TOKEN + 1).certainViolations()).toEqual(["app-0 with token 8 wrote without a grant"]);
    const made = record(5, 6);
    const late = { worker, atMs: 9_000, token: TOKEN, endedMs: 9_001 };
    made.writes.push(late, late);
    expect(made.certainViolations()).toEqual([]);
    made.writes.push(late);
    expect(made.certainViolations().join()).toContain("wrote 3 times after its deadline");
  });

  it("ignores other workers' resignations and grants, and resignations before the grant", () => {
    const made = record(600, 605);
    made.resignations.push({ worker: "app-1", atMs: 599, status: 200 });
    made.resignations.push({ worker, atMs: -5, status: 200 });
    expect(made.violations(SLACK_MS)).toStrictEqual([]);
    made.writes.push({ worker: "app-1", atMs: 600, token: TOKEN, endedMs: 605 });
    expect(made.violations(SLACK_MS)).toStrictEqual(["app-1 wrote with token 7, which it was never granted"]);
  });
});
