/** Runs a sample of the cases of `npm run verify -- model` if Spin and a C compiler are installed. */
import { describe, expect, it } from "vitest";
import type { Case } from "./case.ts";
import { CASES } from "./cases.ts";
import { check, missingTool, readReport } from "./spin.ts";

const sampleOf = (expected: Case["expected"]): readonly Case[] =>
  CASES.filter((one) => one.sample === true && one.expected === expected);

describe("the model", () => {
  const missing = missingTool();

  it.for(sampleOf("holds"))("holds: $name", async (one, context) => {
    context.skip(missing !== null, missing ?? "");
    const { verdict, states, steps } = await check(one);
    expect({ verdict, steps }).toEqual({ verdict: "holds", steps: [] });
    // Far fewer states would indicate a vacuous model. The handover chain omits Raft, and has only two counters.
    expect(states).toBeGreaterThan(one.model === "handover-chain" ? 500 : 100_000);
  });

  it.for(sampleOf("refuted"))("refutes: $name", async (one, context) => {
    context.skip(missing !== null, missing ?? "");
    const { verdict, steps } = await check(one);
    expect(verdict).toBe("refuted");
    expect(steps.length).toBeGreaterThan(5);
  });

  const counts = "  1.2e+06 states, stored\n";

  it("holds only if the search was exhaustive", () => {
    expect(readReport(`depth 9, errors: 0\n${counts}`)).toEqual({ verdict: "holds", states: 1_200_000 });
    expect(() => readReport(`Warning: Search not completed\nerrors: 0\n${counts}`)).toThrow("not complete");
    expect(() => readReport(`error: max search depth too small\nerrors: 0\n${counts}`)).toThrow("not complete");
    expect(() => readReport("Killed")).toThrow("did not finish");
  });

  it("is refuted only by a failed assertion", () => {
    const broken = `pan:1: assertion violated (a) (at depth 3)\nWarning: Search not completed\nerrors: 1\n${counts}`;
    expect(readReport(broken).verdict).toBe("refuted");
    expect(() => readReport(`pan:1: invalid end state\nerrors: 1\n${counts}`)).toThrow("not a broken rule");
  });
});
