/** Tests fencing in the demo's ledger through its HTTP API. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { Entry, Stop } from "../../../demo/history.ts";
import { Ledger } from "../../../demo/ledger.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../support/temporary-directory.ts";

describe("Ledger", () => {
  let directory: TemporaryDirectory;
  let ledger: Ledger;
  let seen: (Entry | Stop)[];

  beforeEach(async () => {
    seen = [];
    directory = await createTemporaryDirectory();
    ledger = await Ledger.open(join(directory.path, "ledger.jsonl"), {
      written: (entry) => seen.push(entry),
      stopped: (stop) => seen.push(stop),
    });
  });

  afterEach(async () => {
    await ledger.close();
    await directory.remove();
  });

  const post = async (path: string, body: unknown): Promise<{ status: number; body: unknown }> => {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const response = await fetch(ledger.url + path, { method: "POST", body: text });
    return { status: response.status, body: await response.json() };
  };
  const attempt = (token: number, worker = "a"): object => ({ worker, token, decidedAtMs: 2, fromMs: 1, untilMs: 3 });

  it("accepts equal and higher tokens, and permanently rejects lower ones", async () => {
    expect(await post("/entries", attempt(5))).toEqual({ status: 201, body: { position: 1 } });
    expect(await post("/entries", attempt(5))).toEqual({ status: 201, body: { position: 2 } });
    expect(await post("/entries", attempt(7, "b"))).toEqual({ status: 201, body: { position: 3 } });
    const rejection = { status: 409, body: { rejection: "stale token", highestToken: 7 } };
    expect(await post("/entries", attempt(6))).toEqual(rejection);
    expect(await post("/entries", attempt(5))).toEqual(rejection);
    expect(await post("/entries", attempt(7, "b"))).toEqual({ status: 201, body: { position: 4 } });
    expect(ledger.rejections).toEqual(new Map([["stale token", 2]]));
    expect(seen.map((entry) => ("rejection" in entry ? entry.rejection : "?"))).toEqual([
      null,
      null,
      null,
      "stale token",
      "stale token",
      null,
    ]);
  });

  it.each([
    ["malformed JSON", "{"],
    ["a token above 2^53", attempt(2 ** 53)],
    ["a fraction", attempt(1.5)],
    ["a missing field", { worker: "a", token: 1 }],
    ["a long body", { ...attempt(1), more: "x".repeat(5_000) }],
  ])("rejects an invalid request: %s", async (_what, body) => {
    expect(await post("/entries", body)).toMatchObject({ status: 400, body: { rejection: "invalid request" } });
    expect(ledger.rejections).toEqual(new Map([["invalid request", 1]]));
    expect([ledger.length, ledger.highestToken, seen]).toEqual([0, 0, []]);
  });

  it("forwards stop notices and returns 404 for unknown paths", async () => {
    expect(await post("/stops", { worker: "a", token: 5, atMs: 9 })).toMatchObject({ status: 200 });
    expect(await post("/stops", { worker: "a" })).toMatchObject({ status: 400 });
    expect(await post("/other", {})).toMatchObject({ status: 404 });
    expect(seen).toEqual([{ worker: "a", token: 5, atMs: 9 }]);
  });

  it("appends only accepted writes to its file", async () => {
    for (const token of [5, 4, 6]) await post("/entries", attempt(token));
    await ledger.close();
    const lines = (await readFile(join(directory.path, "ledger.jsonl"), "utf8")).trim().split("\n");
    expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject([
      { position: 1, token: 5, worker: "a" },
      { position: 2, token: 6, worker: "a" },
    ]);
    // afterEach expects an open ledger.
    ledger = await Ledger.open(join(directory.path, "other"), { written: () => undefined, stopped: () => undefined });
  });
});
