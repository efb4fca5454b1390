/** Checks a sample of the mutants against their recorded killers. `npm run verify -- mutants` checks all of them. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { failsWith } from "./evaluate.ts";
import { readKillers } from "./killers.ts";
import { allMutants } from "./mutant.ts";

const SAMPLE_SIZE = 12;
const REMEDY = "run `npm run verify -- mutants --only NAME` to record a killer";

const killers = readKillers();
// Seeds are left out, because an unrelated change to the protocol can make one pass.
const killedByTests = allMutants().flatMap(({ name, patches }) => {
  const killer = killers.get(name);
  return killer !== undefined && "test" in killer ? [{ name, patches, killer }] : [];
});
const stride = Math.ceil(killedByTests.length / SAMPLE_SIZE);
const sample = killedByTests.filter((_, index) => index % stride === 0);

describe("the recorded killers", () => {
  it.each(sample)("kill the mutant: $name", async ({ patches, killer }) => {
    expect(await failsWith(patches, killer), REMEDY).toBe(true);
  });

  it("pass without a mutant", async () => {
    expect(await failsWith([], sample[0]?.killer ?? { seed: 1 })).toBe(false);
  });
});

it("the sweep finds a fault that depends on a stall at one step", async () => {
  const mutant = allMutants().find(
    ({ name }) => name === "a founder's bound on longer grants starts only with a shorter promise",
  );
  const sweep = {
    file: "test/simulation/sweep/sample.test.ts",
    test: "a stall or a crash at each step of a release and the next bootstrap > violates no guarantee",
  };
  expect(await failsWith(present(mutant, "the mutant must exist").patches, sweep)).toBe(true);
});
