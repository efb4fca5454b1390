/** Tests the demo's screen at all terminal sizes, and its key handling. */
import * as fc from "fast-check";
import { emitKeypressEvents, type Key } from "node:readline";
import { PassThrough } from "node:stream";
import { finished } from "node:stream/promises";
import { describe, expect, it } from "vitest";
import { bar, type Display } from "../../../demo/ansi.ts";
import { draw, type PodRow, type ScreenState } from "../../../demo/screen.ts";
import { keyOf } from "../../../demo/terminal.ts";

const MEMBER: PodRow = {
  name: "app-0",
  isSelected: false,
  role: "candidate",
  state: "stopping",
  isFresh: true,
  term: 12,
  token: 251_301_442_093_057,
  leaseLeftMs: 1_230,
  worker: "writing",
  writes: 123_456,
  rejected: 7,
};

const STATE: ScreenState = {
  sinceMs: 61_000,
  leaseDurationMs: 2_000,
  page: "http://localhost:4041",
  usableLeaseMs: 1_640,
  members: [MEMBER, { ...MEMBER, name: "app-1", isSelected: true, leaseLeftMs: 0, state: "dead" }, MEMBER],
  holder: "app-0",
  noHolderReason: "",
  writes: 9,
  highestToken: 251_301_442_093_057,
  rejected: 7,
  tenures: 2,
  violations: [],
  events: Array.from({ length: 100 }, (_, n) => ({ atMs: n, kind: "action", text: `event ${n} ${"x".repeat(n)}` })),
};

const DISPLAY: Display = { columns: 80, rows: 24, colors: false, unicode: true };
const escapes = /\u001B\[\d*m/gu;

describe("draw", () => {
  it("fills all rows and never exceeds the width, at any terminal size", async () => {
    const sizes = { columns: fc.integer({ min: 1, max: 200 }), rows: fc.integer({ min: 1, max: 60 }) };
    const displays = fc.record({ ...sizes, colors: fc.boolean(), unicode: fc.boolean() });
    await fc.assert(
      fc.property(displays, fc.integer({ min: 0, max: 30 }), (display, events) => {
        const lines = draw({ ...STATE, events: STATE.events.slice(0, events) }, display);
        expect(lines).toHaveLength(display.rows);
        for (const line of lines) expect(line.replaceAll(escapes, "").length).toBeLessThanOrEqual(display.columns);
      }),
    );
  });

  it("shows all columns, the latest events and all keys at 80 by 24", () => {
    const lines = draw(STATE, DISPLAY);
    const titles = ["pod", "role", "state", "term", "token", "lease", "worker", "rejected"];
    expect(lines[2]?.trim().split(/\s+/u)).toEqual(titles);
    const row = "  app-0 candidate  stopping   12 251301442093057 ██████·· 1.23 writing         7";
    expect(lines[3]).toBe(row);
    expect(lines[4]).toContain("▸ app-1 candidate  dead       12 -               ········");
    expect(lines.join("\n")).toContain("event 99");
    expect(lines.at(-1)).toContain("q quit");
  });

  it("omits escape sequences without color, and uses only ASCII without Unicode", () => {
    const plain = draw(STATE, { ...DISPLAY, unicode: false }).join("");
    expect(plain).toMatch(/^[ -~]*$/u);
    expect(draw(STATE, { ...DISPLAY, colors: true }).join("")).toMatch(escapes);
  });

  it("shows the first violation and the reason why there is no holder", () => {
    const bad = { ...STATE, violations: ["two holders at once"], holder: null, noHolderReason: "none: x" };
    const text = draw(bad, DISPLAY).join("\n");
    expect(text).toContain(" FAILED   two holders at once");
    expect(text).not.toContain("no overlap");
    expect(text).toContain(" holder   none: x");
  });
});

describe("bar", () => {
  it.each([
    [0, "····"],
    [1 / 32, "▏···"],
    [0.5, "██··"],
    [0.99, "████"],
    [1, "████"],
    [-1, "····"],
    [7, "████"],
  ])("renders the fraction %d", (fraction, expected) => {
    expect(bar(fraction, 4, true)).toBe(expected);
  });

  it("uses # without Unicode", () => {
    expect(bar(0.5, 4, false)).toBe("##..");
  });
});

describe("keyOf", () => {
  it("recognizes keys that arrive in one chunk, and ignores Ctrl and Alt chords", async () => {
    const input = new PassThrough();
    const keys: string[] = [];
    emitKeypressEvents(input);
    input.on("keypress", (_text, key: Key) => keys.push(keyOf(key)));
    input.end("1\u001B[A\u001BOBP\t\u000B\u001Bk\u0003");
    await finished(input);
    expect(keys).toEqual(["1", "up", "down", "p", "tab", "other", "other", "quit"]);
  });
});
