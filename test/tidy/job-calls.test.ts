/** Checks the table of test/process/job-calls without running it. */
import { describe, expect, it } from "vitest";
import { DIFFERENCES, DIMENSIONS, ROWS } from "../process/job-calls/table.ts";

const rowNamed = new Map(ROWS.map((row) => [row.name, row]));

function pairsOf(values: readonly (readonly [dimension: string, value: string])[]): readonly string[] {
  return values.flatMap((first) =>
    values.filter((second) => first[0] < second[0]).map((second) => `${first.join("=")} ${second.join("=")}`),
  );
}

describe("the table of job calls", () => {
  it("covers every pair of values, except for the deletion of a second pod that does not exist", () => {
    const values = Object.entries(DIMENSIONS).flatMap(([name, all]) => all.map((value) => [name, value] as const));
    const covered = new Set(ROWS.flatMap(({ situation }) => pairsOf(Object.entries(situation))));
    expect(pairsOf(values).filter((pair) => !covered.has(pair))).toEqual(["event=scale pods=1"]);
  });

  it("has each situation once", () => {
    expect(ROWS.map(({ name }) => name)).toEqual([...rowNamed.keys()]);
  });

  it("never lets a run look successful that has not done its work", () => {
    for (const { name, situation, result } of ROWS.filter((row) => row.result.done === "0")) {
      const statuses = result.statuses.split(",");
      // Without --attempts, the callers that skip the run exit with 0.
      expect(situation.attempts === "-" ? statuses.slice(0, 1) : statuses, name).not.toContain("0");
      expect(result.record, name).not.toBe("succeeded");
    }
  });

  it("lists only real differences from the last release, each with a reason", () => {
    for (const { reason, rows } of DIFFERENCES) {
      expect(reason).not.toBe("");
      for (const [name, cells] of Object.entries(rows)) {
        const result = rowNamed.get(name)?.result;
        expect(result, name).toBeDefined();
        for (const [column, cell] of Object.entries(cells)) expect(result, name).not.toHaveProperty(column, cell);
      }
    }
  });
});
