/** Runs gofmt, go vet and ShellCheck on every Go or shell file that is not listed in go-static-exempt.txt. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import {
  checkedFiles,
  exempt,
  findingsOf,
  goFiles,
  goPackages,
  hasLargeDependencies,
  ROOT,
  vet,
} from "./static-checks.ts";

function isShellScript(file: string): boolean {
  return file.endsWith(".sh") || /^#!.*\b(?:ba)?sh\b/u.test(readFileSync(join(ROOT, file), "utf8"));
}

describe("static checks", () => {
  it("exempt only files that exist", () => {
    expect(exempt.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
  });

  it("find nothing with gofmt", (context) => {
    const missing = missingProgram(["git", "gofmt"]);
    context.skip(missing !== null, `needs ${missing}`);
    expect(goFiles()).toContain("clients/go/mutex.go");
    expect(findingsOf("gofmt", ["-l", ...goFiles()])).toBe("");
  });

  it("find nothing with go vet", (context) => {
    const missing = missingProgram(["git", "go"]);
    context.skip(missing !== null, `needs ${missing}`);
    // go-vet-large.test.ts checks the other packages.
    const packages = goPackages().filter((directory) => !hasLargeDependencies(directory));
    expect(packages).toContain("clients/go");
    expect(packages.map((directory) => vet(directory)).join("")).toBe("");
  });

  it("find nothing with ShellCheck", (context) => {
    const missing = missingProgram(["git", "shellcheck"]);
    context.skip(missing !== null, `needs ${missing}`);
    expect(findingsOf("shellcheck", ["-"], ".", "#!/bin/sh\nrm $1\n")).toContain("SC2086");
    const scripts = checkedFiles().filter((file) => isShellScript(file));
    expect(scripts.map((file) => findingsOf("shellcheck", ["--external-sources", file])).join("")).toBe("");
  });
});
