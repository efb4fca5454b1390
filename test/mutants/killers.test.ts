/** Checks a sample of the mutants against their recorded killers. `npm run verify -- mutants` checks all of them. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { failsWith, ROOT } from "./evaluate.ts";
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
  it("cover every mutant", () => {
    const uncovered = allMutants().filter(({ name }) => !killers.has(name));
    expect(
      uncovered.map(({ name }) => name),
      REMEDY,
    ).toEqual([]);
  });

  it("are in files that exist", () => {
    const missing = killedByTests.filter(({ killer }) => !existsSync(join(ROOT, killer.file)));
    expect(
      missing.map(({ name }) => name),
      REMEDY,
    ).toEqual([]);
  });

  it.each(sample)("kill the mutant: $name", async ({ patches, killer }) => {
    expect(await failsWith(patches, killer), REMEDY).toBe(true);
  });

  it("pass without a mutant", async () => {
    expect(await failsWith([], sample[0]?.killer ?? { seed: 1 })).toBe(false);
  });
});
