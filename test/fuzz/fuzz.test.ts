/** A short fuzzing run for each target: regression inputs, the corpus and a sample of new inputs. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { fuzz } from "./engine/loop.ts";
import { failureOf } from "./engine/shrink.ts";
import { readInputs, toLine } from "./engine/corpus-file.ts";
import { TARGET_NAMES, TARGETS } from "./targets/index.ts";

const SEED = 20_261_122;
/** The default for targets whose inputs take microseconds. */
const SAMPLE = 1_000;
const MAX_CORPORA_BYTES = 200_000;
/** Matches an outcome from `expectedError` in target.ts. */
const REJECTION = /^[a-z_]+: /u;

const inputsOf = (folder: string, name: string): readonly Buffer[] =>
  readInputs(join(import.meta.dirname, folder, `${name}.txt`));

describe.each(TARGET_NAMES)("%s", (name) => {
  it("passes its regression inputs, its corpus and a sample of new inputs", async () => {
    const target = await TARGETS[name]();
    try {
      for (const input of [...inputsOf("regressions", name), ...target.seeds]) {
        expect(await failureOf(target, input), toLine(input)).toBeNull();
      }
      let accepted = 0;
      for (const seed of target.seeds) accepted += REJECTION.test(await target.run(seed)) ? 0 : 1;
      expect(accepted, "at least one seed must be accepted").toBeGreaterThan(0);
      const corpus = inputsOf("corpus", name);
      const sample = target.sample ?? SAMPLE;
      const inputs = target.seeds.length + corpus.length + sample;
      const isOver = (done: number): boolean => done >= inputs;
      const result = await fuzz({ target, seed: SEED, corpus, coverage: null, isOver, batch: Math.ceil(sample / 4) });
      expect(result.failures.map(({ message, input }) => `${message}: ${toLine(input)}`)).toEqual([]);
      expect(result.inputs).toBeGreaterThanOrEqual(inputs);
      expect(result.outcomes, "the inputs must produce varied outcomes").toBeGreaterThan(3);
    } finally {
      await target.close?.();
    }
  });
});

describe("the corpora", () => {
  it("are small, and each belongs to a target", () => {
    const names = new Set<string>(TARGET_NAMES.map((name) => `${name}.txt`));
    let bytes = 0;
    for (const folder of ["corpus", "regressions"]) {
      for (const file of readdirSync(join(import.meta.dirname, folder))) {
        expect(names).toContain(file);
        bytes += readInputs(join(import.meta.dirname, folder, file)).reduce((sum, input) => sum + input.length, 0);
      }
    }
    expect(bytes).toBeLessThan(MAX_CORPORA_BYTES);
  });
});
