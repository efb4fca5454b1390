/** Audits the security of the GitHub workflows with zizmor. */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { ROOT } from "../../scripts/release/names.ts";
import { installPython, pythonWith } from "../../scripts/python.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

const PACKAGES = ["zizmor==1.34.0"];

/** Returns the findings, or null if there are none. */
function audit(path: string): string | null {
  const program = join(dirname(pythonWith(PACKAGES)), "zizmor");
  const { status, stdout, stderr } = spawnSync(program, ["--offline", "--quiet", path], { encoding: "utf8" });
  return status === 0 ? null : stdout + stderr;
}

it("zizmor finds nothing in the workflows, but does find an action that is not pinned", async ({ skip }) => {
  const reason = await installPython(PACKAGES);
  skip(reason !== null, reason ?? "");
  expect(audit(join(ROOT, ".github"))).toBeNull();
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const path = join(directory.path, "workflow.yml");
  writeFileSync(path, "on: push\njobs: { a: { runs-on: ubuntu-24.04, steps: [{ uses: actions/checkout@v5 }] } }\n");
  expect(audit(path)).toContain("unpinned-uses");
});
