/** Checks that the fixtures of released versions are never modified. */
import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { checksumOf, checksums, RELEASED } from "../../../scripts/release/record.ts";
import { VERSIONS } from "./support/versions.ts";

describe("the fixtures of a released version", () => {
  it("match their recorded checksum", () => {
    expect(Object.fromEntries(VERSIONS.map((version) => [version, checksumOf(join(RELEASED, version))]))).toEqual(
      checksums(),
    );
  });

  it("exist once the changelog has a release date", () => {
    const changelog = readFileSync(join(RELEASED, "../../../CHANGELOG.md"), "utf8");
    const dated = [...changelog.matchAll(/^## (\d\S*) - \d{4}-/gmu)].map(([, version]) => version);
    expect(dated.filter((version) => !VERSIONS.includes(version ?? ""))).toEqual([]);
  });

  it("get a different checksum if a byte changes, or a file is renamed or removed", () => {
    const copy = mkdtempSync(join(tmpdir(), "tenure-released-"));
    onTestFinished(() => rmSync(copy, { recursive: true }));
    cpSync(join(RELEASED, VERSIONS[0] ?? ""), copy, { recursive: true });
    const facts = join(copy, "surface.json");
    const sums = [checksumOf(copy)];
    writeFileSync(facts, readFileSync(facts, "utf8").replace("TENURE_NAME", "TENURE_NAMF"));
    sums.push(checksumOf(copy));
    renameSync(facts, join(copy, "facts.json"));
    sums.push(checksumOf(copy));
    rmSync(join(copy, "facts.json"));
    sums.push(checksumOf(copy));
    expect(new Set(sums).size).toBe(sums.length);
  });
});
