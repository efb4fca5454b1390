/** Runs gofmt, go vet and ShellCheck on every Go or shell file that is not listed in go-static-exempt.txt. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";
import { MODFILE_FLAG } from "./controller-runtime.ts";

const ROOT = join(import.meta.dirname, "..", "..");

const exempt = readFileSync(join(import.meta.dirname, "go-static-exempt.txt"), "utf8")
  .split("\n")
  .filter((line) => line !== "" && !line.startsWith("#"));

function checkedFiles(): readonly string[] {
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  return execFileSync("git", args, { cwd: ROOT, encoding: "utf8" })
    .split("\0")
    .filter((file) => !exempt.includes(file) && statSync(join(ROOT, file), { throwIfNoEntry: false })?.isFile());
}

const goFiles = (): readonly string[] => checkedFiles().filter((file) => file.endsWith(".go"));

function isShellScript(file: string): boolean {
  return file.endsWith(".sh") || /^#!.*\b(?:ba)?sh\b/u.test(readFileSync(join(ROOT, file), "utf8"));
}

/** Returns everything that a checker prints, and its exit status unless that is 0. */
function findingsOf(program: string, args: readonly string[], directory = ".", input = ""): string {
  const env = { ...process.env, CGO_ENABLED: "0" };
  const { status, stdout, stderr } = spawnSync(program, args, { cwd: join(ROOT, directory), env, input });
  const output = `${String(stdout)}${String(stderr)}`.replaceAll(/^go: downloading .*\n/gmu, "");
  return status === 0 ? output : `${output}exit status ${status}`;
}

describe("static checks", { timeout: HANG_TIMEOUT_MS }, () => {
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
    // go vet analyzes whole packages. With -trimpath, it shares the build cache with the controller's tests.
    const packages = [...new Set(goFiles().map((file) => dirname(file)))];
    const vet = (directory: string): string => {
      const flags = directory.startsWith("clients/go/controller") ? [MODFILE_FLAG] : [];
      return findingsOf("go", ["vet", ...flags, "-trimpath", "."], directory);
    };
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
