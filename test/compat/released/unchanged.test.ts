/** Checks that the fixtures of released versions are never modified. */
import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { checksums, type Entry, itemsOf, recorded, RELEASED, withRelease } from "../../../scripts/release/history.ts";
import { checksumOf } from "../../../scripts/release/record.ts";
import { VERSIONS } from "./support/versions.ts";

describe("the fixtures of a released version", () => {
  it("match their recorded checksum", () => {
    const sumOf = (version: string): string =>
      checksumOf(join(RELEASED, version), recorded("surface", version), recorded("frames", version));
    expect(Object.fromEntries(VERSIONS.map((version) => [version, sumOf(version)]))).toEqual(checksums());
  });

  it("exist once the changelog has a release date, except for a pre-release", () => {
    const changelog = readFileSync(join(RELEASED, "../../../CHANGELOG.md"), "utf8");
    const dated = [...changelog.matchAll(/^## (\d+\.\d+\.\d+) - \d{4}-/gmu)].map(([, version]) => version);
    expect(dated.filter((version) => !VERSIONS.includes(version ?? ""))).toEqual([]);
  });

  it("get a different checksum if a fact, a frame or a byte changes, or a file is renamed or removed", () => {
    const copy = mkdtempSync(join(tmpdir(), "tenure-released-"));
    onTestFinished(() => rmSync(copy, { recursive: true }));
    cpSync(join(RELEASED, VERSIONS[0] ?? ""), copy, { recursive: true });
    const identity = join(copy, "directory", "identity.json");
    const sums = [checksumOf(copy, [], []), checksumOf(copy, ["a"], []), checksumOf(copy, [], ["a"])];
    writeFileSync(identity, readFileSync(identity, "utf8").replace("app-0", "app-1"));
    sums.push(checksumOf(copy, [], []));
    renameSync(identity, join(copy, "renamed.json"));
    sums.push(checksumOf(copy, [], []));
    rmSync(join(copy, "renamed.json"));
    sums.push(checksumOf(copy, [], []));
    expect(new Set(sums).size).toBe(sums.length);
  });

  it("stay the same when later releases add, remove, restore and reorder items", () => {
    const releases = { "0.8.0": ["a", "b", "c"], "0.9.0": ["a", "d", "c"], "0.10.0": ["c", "a", "b"], "0.11.0": [] };
    const versions = Object.keys(releases);
    let entries: readonly Entry[] = [];
    for (const [version, items] of Object.entries(releases)) entries = withRelease(entries, version, items);
    expect(versions.map((version) => itemsOf(entries, version, versions))).toEqual(Object.values(releases));
    expect(entries.filter(({ item }) => item === "c")).toEqual([{ since: "0.8.0", until: "0.11.0", item: "c" }]);
  });
});
