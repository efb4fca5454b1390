/** Installs the project from a local Git repository as documented, and runs `tenure` outside of the checkout. */
import { execFile, spawn } from "node:child_process";
import { cpSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { readNames } from "../../scripts/release/names.ts";
import { pathOf as pathOfTool, toolSkipReason } from "../../scripts/tools.ts";
import { recipe } from "../support/chart/recipes.ts";
import { missingProgram } from "../support/example-worker.ts";
import { IS_FULL_SIZE } from "../support/full-size.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const SOURCES = [
  ["package.json", "package-lock.json", "tsconfig.json", ".gitignore", "LICENSE"],
  ["scripts", "src", "charts", "clients/helm", "sql"],
].flat();
const DEPLOYMENT = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "web", namespace: "shop" },
  spec: {
    selector: { matchLabels: { app: "web" } },
    template: { metadata: { labels: { app: "web" } }, spec: { containers: [{ name: "web", image: "web" }] } },
  },
};
/** The latest npm is the strictest: it refuses Git URLs and install scripts by default. */
const NPM_VERSIONS = IS_FULL_SIZE ? ["10.9.11", "11.21.3", "12.2.3"] : ["12.2.3"];
/** Packing is a separate step, because npm 10 passes `--global` on to the build of a Git URL, which then fails. */
const COMMANDS = recipe("install", "docs/reference/command-line.md");

describe.skipIf(missingProgram(["git"]) !== null).each(NPM_VERSIONS)(
  "the package that npm %s installs (needs git)",
  (npm) => {
    let directory: TemporaryDirectory;
    const pathOf = (...parts: readonly string[]): string => join(directory.path, ...parts);
    const shell = async (script: string): Promise<string> =>
      (await promisify(execFile)("sh", ["-ec", script], { cwd: directory.path })).stdout;

    beforeAll(async () => {
      directory = await createTemporaryDirectory();
      for (const path of SOURCES) cpSync(join(ROOT, path), pathOf("repository", path), { recursive: true });
      // The branch ends with an empty tree, so only an installation of the tag can succeed.
      await shell(`
      commit() { git -c user.name=test -c user.email=test@example.com commit -qm a; }
      (cd repository && git init -q && git add . && commit && git tag ${readNames().tag} && git rm -qr . && commit)
      tar -xzf "$(npm pack --silent --prefer-offline npm@${npm})"
      export npm_config_prefix="$PWD/prefix"
      npm() { node package/bin/npm-cli.js "$@" --loglevel=error --prefer-offline --no-audit; }
      ${COMMANDS.replace(/git\+[^#\s]+/u, '"git+file://$PWD/repository"')}`);
    });
    afterAll(() => directory.remove());

    it("has the requested version", async () => {
      expect(await shell("prefix/bin/tenure --version")).toBe(`tenure ${readNames().version}\n`);
    });

    it("contains no sources", () => {
      const files = readdirSync(pathOf("prefix", "lib", "node_modules", "tenure"));
      expect(files.toSorted()).toEqual(["LICENSE", "charts", "clients", "dist", "node_modules", "package.json", "sql"]);
    });

    it("runs `tenure inject`, with the chart in the package", async ({ skip }) => {
      skip(toolSkipReason("helm") !== null, "needs helm");
      writeFileSync(pathOf("web.json"), JSON.stringify(DEPLOYMENT));
      writeFileSync(pathOf("values.yaml"), "lease: { duration: 7s }");
      const inject = "prefix/bin/tenure inject --group lock --image example.com/tenure:1 < web.json";
      expect(await shell(inject)).toContain("example.com/tenure:1");
      expect(await shell(`HELM_BIN="${pathOfTool("helm")}" ${inject} --values values.yaml`)).toMatch(/\b7s\b/u);
    });

    it("runs `tenure dev`, with its status page", async () => {
      const child = spawn(pathOf("prefix", "bin", "tenure"), ["dev", "--port=0"], { cwd: directory.path });
      onTestFinished(() => void child.kill());
      let output = "";
      child.stdout.setEncoding("utf8").on("data", (part: string) => (output += part));
      const url = (): string => /http:\/\/127\.0\.0\.1:\d+\//u.exec(output)?.[0] ?? "";
      const isSettled = async (): Promise<boolean> =>
        child.exitCode !== null || (await fetch(`${url()}leader`)).status === 200;
      await expect.poll(isSettled, { interval: 250 }).toBe(true);
      expect(child.exitCode, output).toBeNull();
      const page = await fetch(url(), { headers: { accept: "text/html" } });
      expect(await page.text()).toContain("<title>");
    });
  },
);
