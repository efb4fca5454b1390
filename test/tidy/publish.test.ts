/** Runs the publishing steps of the release workflow with fake registry clients, to check that each can be re-run. */
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

const SCRIPT = join(import.meta.dirname, "..", "..", ".github", "scripts", "publish.sh");
const DIGEST = "echo 'Digest: sha256:1'";
const fails = (message: string): string => `echo '${message}' >&2; exit 1`;

/** The fake program responds to its first call, the lookup, with `lookup`. Later calls succeed and are recorded. */
async function run(step: string, program: string, lookup: string): Promise<object> {
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const cwd = directory.path;
  writeFileSync(join(cwd, "calls"), "");
  const fake = `#!/bin/sh\nif [ -e seen ]; then echo "$*" >>calls; ${DIGEST}; else : >seen; ${lookup}; fi\n`;
  writeFileSync(join(cwd, program), fake, { mode: 0o755 });
  const env = { PATH: `${cwd}:/usr/bin:/bin`, VERSION: "1.0.0", IMAGE: "image", CHARTS: "charts", RUNNER_TEMP: cwd };
  const { status, stdout } = spawnSync(SCRIPT, step.split(" "), { cwd, env, encoding: "utf8" });
  return { status, stdout, calls: readFileSync(join(cwd, "calls"), "utf8") };
}

describe.each([
  ["chart tenure", "helm", DIGEST, fails("Error: charts/tenure:1.0.0: not found"), /^push /u],
  ["go_tags a b", "git", "echo 1 refs/tags/a", "true", /^push --atomic origin a b/u],
  ["npm_package", "npm", "echo 1.0.0", fails("npm error code E404"), /^publish /u],
  ["github_release notes", "gh", "echo false", fails("release not found"), /create.*\n.*upload.*\n.*draft=false/u],
])("the step %s", (step, program, present, absent, calls) => {
  it("publishes a missing artifact", async () => {
    expect(await run(step, program, absent)).toMatchObject({
      status: 0,
      calls: expect.stringMatching(calls) as unknown,
    });
  });

  it("leaves a published artifact unchanged", async () => {
    expect(await run(step, program, present)).toMatchObject({ status: 0, calls: "" });
  });

  it("fails without publishing if the lookup fails", async () => {
    expect(await run(step, program, fails("503 Service Unavailable"))).toMatchObject({ status: 1, calls: "" });
  });
});

describe("the step image_digest", () => {
  it.each([
    [DIGEST, { status: 0, stdout: "sha256:1\n" }],
    [fails("ERROR: image:1.0.0: not found"), { status: 0, stdout: "" }],
    [fails("503 Service Unavailable"), { status: 1 }],
  ])("distinguishes a published image, a missing image and an error: %s", async (lookup, expected) => {
    expect(await run("image_digest", "docker", lookup)).toMatchObject(expected);
  });
});
