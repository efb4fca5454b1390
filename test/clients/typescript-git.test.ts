/** Installs the TypeScript client from a local Git repository, with the commands in its README. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { recipe } from "../support/chart/recipes.ts";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const PACKAGE_MANAGERS = "pnpm@12.31.0 @yarnpkg/cli-dist@4.19.0";
/** Yarn does not accept file URLs, so Git redirects this placeholder to the local repository. */
const PLACEHOLDER_URL = "https://git.example.com/team/tenure.git";
const PROGRAM = `require("tenure-client/testing").FakeSidecar.install();
require("tenure-client").withLock("a", ({ token }) => console.log("token " + token));
`;

describe.skipIf(missingProgram(["git"]) !== null)("the TypeScript client from a Git URL (needs git)", () => {
  let directory: TemporaryDirectory;
  let commit = "";
  const pathOf = (...parts: readonly string[]): string => join(directory.path, ...parts);

  const runIn = (name: string, script: string): string => {
    const env = {
      ...process.env,
      PATH: [pathOf("tools", "node_modules", ".bin"), process.env["PATH"]].join(delimiter),
      GIT_CONFIG_GLOBAL: pathOf("gitconfig"),
      PNPM_HOME: pathOf("pnpm-home"),
      YARN_GLOBAL_FOLDER: pathOf("yarn-home"),
      YARN_ENABLE_TELEMETRY: "0",
    };
    return execFileSync("sh", ["-ec", script], { cwd: pathOf(name), env, encoding: "utf8", timeout: HANG_TIMEOUT_MS });
  };
  const createProject = (name: string): void => {
    mkdirSync(pathOf(name));
    writeFileSync(pathOf(name, "package.json"), '{ "name": "app", "private": true }');
  };

  beforeAll(async () => {
    directory = await createTemporaryDirectory();
    const config = ["[user]", "name = test", "email = test@example.com"];
    config.push(`[url "file://${pathOf("tenure")}"]`, `insteadOf = ${PLACEHOLDER_URL}`);
    // Git must not contact the example host, even if the redirect does not match.
    config.push("[protocol]", "allow = never", '[protocol "file"]', "allow = always");
    writeFileSync(pathOf("gitconfig"), `${config.join("\n")}\n`);
    const filter = (path: string): boolean => !/\/(?:node_modules|dist)$/u.test(path);
    for (const path of ["clients/typescript", "package.json", "package-lock.json", "tsconfig.json"]) {
      cpSync(join(ROOT, path), pathOf("tenure", path), { recursive: true, filter });
    }
    commit = runIn("tenure", "git init -q && git add . && git commit -qm client && git rev-parse HEAD").trim();
    createProject("tools");
    runIn("tools", `npm install --silent --no-audit ${PACKAGE_MANAGERS}`);
  });
  afterAll(() => directory.remove());

  /** Runs the README's commands for this package manager in a new project, and then `PROGRAM`. */
  const installAndRun = (name: string, url: string, node: string): string => {
    const commands = recipe(name, "clients/typescript/README.md");
    createProject(name);
    writeFileSync(pathOf(name, "main.cjs"), PROGRAM);
    // Yarn does not read npm's configuration.
    const registry = 'export YARN_NPM_REGISTRY_SERVER="$(npm config get registry)"';
    runIn(name, `${registry}\n${commands.replaceAll(/URL|COMMIT/gu, (word) => (word === "URL" ? url : commit))}`);
    return runIn(name, `${node} main.cjs`);
  };

  it("works with pnpm", () => {
    expect(installAndRun("pnpm", `file://${pathOf("tenure")}`, "node")).toBe("token 1\n");
  });

  it("works with Yarn", () => {
    expect(installAndRun("Yarn", PLACEHOLDER_URL, "yarn node")).toBe("token 1\n");
  });
});
