/**
 * Runs the publishing steps of the release workflow with fake registry clients, for the failures and the final version
 * that the rehearsal in test/release does not have.
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { namesOf, ROOT } from "../../scripts/release/names.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

const CLIENTS = ["cosign", "crane", "curl", "gh", "git", "helm", "npm", "twine"];
const SETTINGS = {
  GITHUB_REF_NAME: "v1.0.0",
  GITHUB_REPOSITORY: "a/tenure",
  ...Object.fromEntries(
    [
      "GITHUB_SERVER_URL",
      "OCI_REGISTRY",
      "NPM_REGISTRY",
      "PYPI_INDEX",
      "PYPI_UPLOAD",
      "MAVEN_PORTAL",
      "MAVEN_TOKEN",
    ].map((name) => [name, "fake"]),
  ),
};
const SYSTEM_PATH = "/usr/bin:/bin";
/** macOS has jq, but its Bash 3.2 is too old for the script. */
const HAS_TOOLS =
  spawnSync("bash", ["-c", "shopt -s inherit_errexit && jq --version"], { env: { PATH: SYSTEM_PATH } }).status === 0;
const fails = (message: string): string => `echo '${message}' >&2; exit 1`;

interface Result {
  readonly status: number | null;
  readonly stderr: string;
  /** The calls after the first. */
  readonly calls: string;
}

/** The first call of any client, which is the lookup, runs the shell command `first`. Later calls run `later`. */
async function run(step: string, first: string, later = "true", settings: object = SETTINGS): Promise<Result> {
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const cwd = directory.path;
  const release = join(cwd, "dist", "release");
  mkdirSync(release, { recursive: true });
  const names = { ...namesOf({ owner: "a", name: "tenure" }, "1.0.0"), revision: "0" };
  writeFileSync(join(release, "names.json"), JSON.stringify(names));
  writeFileSync(join(release, "maven-deployment"), "1");
  writeFileSync(join(release, "calls"), "");
  const fake = `#!/bin/sh\nif [ -e seen ]; then echo "\${0##*/} $*" >>calls; ${later}; else : >seen; ${first}; fi\n`;
  for (const client of CLIENTS) writeFileSync(join(cwd, client), fake, { mode: 0o755 });
  const env = { ...settings, PATH: `${cwd}:${SYSTEM_PATH}` };
  const script = join(ROOT, ".github", "scripts", "publish.sh");
  const { status, stderr } = spawnSync(script, [step], { cwd, env, encoding: "utf8" });
  return { status, stderr, calls: readFileSync(join(release, "calls"), "utf8") };
}

describe.skipIf(!HAS_TOOLS)("publish.sh (needs jq and Bash 4.4)", () => {
  describe.each([
    ["image", "MANIFEST_UNKNOWN", /^crane push image fake\/a\/tenure:1\.0\.0\n/u],
    ["image", "DENIED", /^crane push /u],
    ["charts", "NAME_UNKNOWN", /^helm push charts\/tenure-1\.0\.0\.tgz oci:\/\/fake\/a\/charts\n/u],
    ["npm_packages", "npm error code E404", /^npm publish --registry fake --access public \.\/files/u],
    ["python_package", "curl: (22) The requested URL returned error: 404", /^twine upload .*--repository-url fake /u],
    ["github_release", "release not found", /^gh release create .*--prerelease=false/u],
  ])("in the step %s", (step, absent, upload) => {
    it("publishes a final version, and fails if the upload is rejected", async () => {
      const { status, calls } = await run(step, fails(absent), fails("403 Forbidden"));
      expect(calls).toMatch(upload);
      expect([status, calls.trim().split("\n").length]).toEqual([1, 1]);
    });

    it("fails without publishing if the lookup fails", async () => {
      expect(await run(step, fails("503 Unavailable"))).toEqual({ status: 1, stderr: "503 Unavailable\n", calls: "" });
    });
  });

  it.each(["image", "charts", "go_tags", "npm_packages", "python_package", "maven_release"])(
    "has no default destination in the step %s",
    async (step) => {
      const { status, stderr, calls } = await run(step, "true", "true", { MAVEN_TOKEN: "fake" });
      expect([status, calls]).toEqual([1, ""]);
      expect(stderr).toContain("parameter null or not set");
    },
  );

  it("fails if the Go tags are rejected", async () => {
    expect(await run("go_tags", fails("already exists"))).toMatchObject({ status: 1 });
  });

  it("fails if Maven Central rejects a bundle after its validation", async () => {
    const { status, stderr } = await run(
      "maven_release",
      "true",
      `echo '{"deploymentState":"FAILED","errors":"late"}'`,
    );
    expect([status, stderr]).toEqual([1, 'Maven Central rejected the upload: "late"\n']);
  });

  it.each([
    [{ GITHUB_REF_NAME: "v1.0.1" }, "needs v1.0.0"],
    [{ GITHUB_REPOSITORY: "b/fork" }, "npm run set-owner -- b/fork"],
    [{ GITHUB_REF_TYPE: "branch", GITHUB_REF_NAME: "main", GITHUB_REPOSITORY: "A/tenure" }, "set-owner -- A/tenure"],
  ])("refuses a run with %j", async (setting, message) => {
    const { status, stderr } = await run("check", "true", "true", { ...SETTINGS, ...setting });
    expect(stderr).toContain(message);
    expect(status).toBe(1);
  });
});
