/** Tests the transcript harness itself, to make sure that a script cannot pass without being checked. */
import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { ScriptError } from "./harness/args.ts";
import { parse, run, verbsOf } from "./harness/script.ts";
import { VERBS } from "./verbs/index.ts";

const SCRIPTS = new URL("scripts/", import.meta.url);
const TEXTS = readdirSync(SCRIPTS)
  .filter((file) => file.endsWith(".txt"))
  .map((name) => ({ name, text: readFileSync(new URL(name, SCRIPTS), "utf8") }));

const ELECTED = "cluster voters=3\ntrace quiet\nwake m0\nsettle\n";

describe("the harness", () => {
  it("fails on an unmet expectation and reports the actual value", () => {
    expect(() => run(`${ELECTED}expect holder m1\n`)).toThrow("expect holder m1: actual: m0");
    expect(() => run(`${ELECTED}expect log m0 1,2\n`)).toThrow("actual: 1,1");
    expect(() => run(`${ELECTED}expect promise m0 max=5\n`)).toThrow("actual: 1100 ms");
    expect(() => run(`${ELECTED}expect promise m0 min=1101\n`)).toThrow("actual: 1100 ms");
    expect(() => run(`${ELECTED}expect flights 1 kind=voteRequest\n`)).toThrow("actual: 0");
    expect(() => run(`${ELECTED}expect config m0 m0,m1\n`)).toThrow("actual: m0,m1,m2");
    expect(() => run(`${ELECTED}expect committed m0 m0+m1\n`)).toThrow("actual: m0,m1,m2");
    expect(() => run(`${ELECTED}expect removed m0 m2\n`)).toThrow("actual: none");
    expect(() => run(`${ELECTED}expect snapshot m0 1/1\n`)).toThrow("actual: none");
  });

  it.each([
    "dance m0",
    "wake",
    "wake m9",
    "wake m0 m1",
    "wake m0 speed=2",
    "run-to yesterday",
    "run-to -1",
    "eligible m0 perhaps",
    "message m0 m1 applause term=1",
    "message m0 m1 installSnapshot term=1 at=nine",
    "message m0 m1 installSnapshot term=1 config=everyone",
    "deliver all from=m0 to=m1",
    "drop",
    "cluster voters=3",
    "expect weather fine",
    "show weather",
    "trace louder",
    "resume m0 nothing",
    "resign m0 stopped=perhaps",
    "change m0 swap m1",
    "change m0 promote",
    "join m3",
    "join m1 from=m0",
    "expect snapshot m0",
    "deliver some",
  ])("rejects an invalid command: %s", (line) => {
    expect(() => run(`${ELECTED}${line}\n`)).toThrow(ScriptError);
  });

  it("abbreviates a long run of no-ops, and prints other entries in full", () => {
    const disk = (log: string): string => run(`cluster voters=1\ndisk m0 term=9 log=${log}\n`).split("\n").at(-2) ?? "";
    expect(disk("1*250,2,2")).toContain("[1..250/1 noop, 251/2 noop, 252/2 noop]");
    expect(disk("1*8,2*9")).toContain("7/1 noop, 8/1 noop, 9..17/2 noop]");
    expect(disk("3")).toContain("[1/3 noop]");
    expect(disk("-")).toContain("[]");
  });

  it("reports an assertion failure in the core together with the command that caused it", () => {
    const script = `${ELECTED}message m1 m0 appendRequest term=1 round=9\n`;
    expect(() => run(script)).toThrow(/^message m1 m0 appendRequest term=1 round=9: .*one leader/);
  });

  it("ignores the recorded output, and replaces it with the actual output", () => {
    const produced = run(`# Prose.\n\n${ELECTED}expect holder m0\n`);
    const wrong = produced.replaceAll("ok", "not ok");
    expect(wrong).not.toBe(produced);
    expect(run(wrong)).toBe(produced);
  });

  it("preserves comments and commands", () => {
    const produced = run(`# One.\n# Two.\n\n${ELECTED}\n# Three.\nexpect holder m0\n`);
    expect(parse(produced).flatMap(({ comments }) => comments)).toEqual(["# One.", "# Two.", "# Three."]);
    expect(verbsOf(produced)).toEqual(["cluster", "trace", "wake", "settle", "expect"]);
  });
});

describe("the scripts", () => {
  it.each(TEXTS)("$name starts with a description and contains expectations", ({ text }) => {
    expect(text).toMatch(/^# \S.{20,}/);
    expect(verbsOf(text).filter((verb) => verb === "expect").length).toBeGreaterThan(1);
    const comments = text.split("\n").filter((line) => line.startsWith("#"));
    expect(comments.filter((line) => line.length > 120)).toEqual([]);
  });

  it.each(TEXTS)("$name is deterministic", ({ text }) => {
    expect(run(text)).toBe(run(text));
  });

  it("use every verb, and every verb has a usage text", () => {
    const used = new Set(TEXTS.flatMap(({ text }) => verbsOf(text)));
    expect([...VERBS.keys()].filter((verb) => !used.has(verb))).toEqual([]);
    for (const [name, { usage }] of VERBS) expect(usage.startsWith(name)).toBe(true);
  });
});
