/** What was released never changes: what stands in the folder of a version is what it had. */
import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { checksumOf, checksums, RELEASED } from "../../../scripts/release.ts";
import { VERSIONS } from "./support/versions.ts";

describe("a released version", () => {
  it("is as it was", () => {
    expect(Object.fromEntries(VERSIONS.map((version) => [version, checksumOf(join(RELEASED, version))]))).toEqual(
      checksums(),
    );
  });

  it("has its folder once the changelog has its date", () => {
    const changelog = readFileSync(join(RELEASED, "../../../CHANGELOG.md"), "utf8");
    const dated = [...changelog.matchAll(/^## (\d\S*) - \d{4}-/gmu)].map(([, version]) => version);
    expect(dated.filter((version) => !VERSIONS.includes(version ?? ""))).toEqual([]);
  });

  it("is seen to change with every byte, name and file", () => {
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
