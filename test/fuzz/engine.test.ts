/** Tests the fuzzing engine: coverage guidance, determinism, shrinking and hang detection. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { bytesMutator } from "./engine/bytes.ts";
import { fuzz, type Result } from "./engine/loop.ts";
import { failureOf, shrink } from "./engine/shrink.ts";
import { Finding, type Target } from "./engine/target.ts";
import { fromLine, readInputs, toLine } from "./engine/corpus-file.ts";

const SEARCH = join(import.meta.dirname, "fixtures", "search.ts");

function searched(...args: readonly string[]): unknown {
  const { stdout, stderr, status } = spawnSync(process.execPath, [SEARCH, ...args], { encoding: "utf8" });
  expect(status, stderr).toBe(0);
  return JSON.parse(stdout);
}

const picky: Target = {
  covers: [],
  seeds: [Buffer.from("nothing is wrong here")],
  mutate: bytesMutator(),
  run(input) {
    if (input.includes(0) && input.includes(0xff)) throw new Finding("both bytes");
    return input.length > 30 ? "long" : "short";
  },
};

describe("fuzz", () => {
  it("finds with coverage guidance a failure that it misses without", () => {
    expect(searched("coverage", "200000")).toMatchObject({ found: ["lock"] });
    expect(searched("blind", "200000")).toMatchObject({ found: [], kept: 1 });
  });

  it("is deterministic for a seed, and differs between seeds", async () => {
    const target: Target = { ...picky, run: toLine };
    const isOver = (inputs: number): boolean => inputs >= 200;
    const run = (seed: number): Promise<Result> => fuzz({ target, seed, corpus: [], coverage: null, isOver });
    const first = await run(1);
    expect(first.fresh.length).toBeGreaterThan(100);
    expect((await run(1)).fresh).toEqual(first.fresh);
    expect((await run(2)).fresh).not.toEqual(first.fresh);
  });

  it("reports each failure once, with a minimal input", async () => {
    const isOver = (inputs: number): boolean => inputs >= 20_000;
    const { failures } = await fuzz({ target: picky, seed: 3, corpus: [], coverage: null, isOver });
    expect(failures.map(({ message }) => message)).toEqual(["Finding: both bytes"]);
    expect([...(failures[0]?.input ?? [])].sort((a, b) => a - b)).toEqual([0, 0xff]);
  });

  it("preserves the original failure while shrinking", async () => {
    const target: Target = {
      ...picky,
      run(input) {
        if (input.length < 3) throw new Finding("too short");
        if (input.includes(0x21)) throw new Finding("a mark");
        return "";
      },
    };
    const short = await shrink(target, Buffer.from("what is this! it is a mark"), "Finding: a mark");
    expect(short.length).toBe(3);
    expect(await failureOf(target, short)).toBe("Finding: a mark");
  });
});

describe("the corpus file format", () => {
  it("round-trips every byte", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        const line = toLine(Buffer.from(bytes));
        expect(line).toMatch(/^(?:[!-~](?:[ -~]*[!-~])?)?$/u);
        expect(line.startsWith("#")).toBe(false);
        expect([...fromLine(line)]).toEqual([...bytes]);
      }),
      { numRuns: 500, examples: [[new Uint8Array([0x5c, 0x78, 0x30, 0x30])], [new Uint8Array([0x23])]] },
    );
  });

  it("reads a missing file as empty", () => {
    expect(readInputs(join(tmpdir(), "tenure-fuzz-no-such-file.txt"))).toEqual([]);
  });
});

describe("the watchdog", () => {
  it("kills a run that hangs and saves the input", () => {
    const { signal, stderr } = spawnSync(process.execPath, [SEARCH, "hang"], { encoding: "utf8" });
    expect(signal).toBe("SIGKILL");
    const path = / --replay (\S+)/u.exec(stderr)?.[1] ?? expect.fail(stderr);
    expect(readFileSync(path, "utf8")).toBe("for ever\n");
  });
});
