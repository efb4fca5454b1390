/**
 * Installs each client from its release package or from a git URL into a clean environment outside the repository, and
 * uses it there.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { tagModules } from "../../scripts/release/go-tags.ts";
import { buildPackages, rewriteLinks } from "../../scripts/release/packages.ts";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { CONTROLLER_RUNTIME } from "./controller-runtime.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as { readonly version: string };
/** A placeholder. No request is ever sent to this repository. */
const MODULE = "github.com/owner/tenure";
const TIMEOUT_MS = 600_000;
/** Allows for the first compilation of client-go. */
const COMPILE_TIMEOUT_MS = 1_200_000;
/** Works only if both entry points of the npm package share their module state. */
const FAKE_PROGRAM = `import { withLock } from "tenure-client";
import { FakeSidecar } from "tenure-client/testing";
process.env.TENURE_URL = "invalid://";
FakeSidecar.install();
console.log(await withLock("a", ({ token }) => "token " + token));
`;

/** Building the Python package requires a newer backend than distributions ship. */
const findBackend = `exec python3 -m pip download -q --no-deps -d "${tmpdir()}/tenure-backend" 'setuptools>=77'`;
const missing =
  missingProgram(["python3", "git", "go", "javac", "mvn"]) ??
  (spawnSync("sh", ["-c", findBackend]).status === 0 ? null : "PyPI");

describe.skipIf(missing !== null)(`the packages${missing === null ? "" : ` (needs ${missing})`}`, () => {
  let directory: TemporaryDirectory;
  let packages: readonly string[] = [];
  beforeAll(async () => {
    directory = await createTemporaryDirectory();
    packages = buildPackages(`https://${MODULE}`);
    execFileSync("git", ["clone", "--quiet", ROOT, join(directory.path, "clone")]);
  }, TIMEOUT_MS);
  afterAll(() => directory.remove());

  /** Runs shell commands in a new directory that contains these files, and returns their output. */
  const runIn = (name: string, files: Readonly<Record<string, string>>, ...commands: readonly string[]): string => {
    const cwd = join(directory.path, name);
    mkdirSync(cwd);
    for (const [file, text] of Object.entries(files)) writeFileSync(join(cwd, file), text);
    const packageWith = (extension: string): string => packages.find((path) => path.endsWith(extension)) ?? "";
    const env = {
      ...process.env,
      ROOT,
      CLONE: join(directory.path, "clone"),
      WHEEL: packageWith(".whl"),
      TARBALL: packageWith(".tgz"),
      ZIP: packageWith(".zip"),
    };
    return execFileSync("sh", ["-ec", commands.join("\n")], { cwd, env, encoding: "utf8" });
  };

  it.each([
    ["its wheel", '"$WHEEL"'],
    ["a git URL", '"git+file://$CLONE#subdirectory=clients/python"'],
  ])("work in Python, from %s", { timeout: TIMEOUT_MS }, (name, source) => {
    const program = `import tenure, importlib.metadata as m; print(tenure.__version__, m.version("tenure-client"))`;
    const output = runIn(
      name,
      {},
      `python3 -m venv e`,
      `e/bin/pip install -q ${source}`,
      `e/bin/python -c '${program}'`,
    );
    expect(output).toBe(`${version} ${version}\n`);
  });

  it("work in TypeScript and JavaScript, as modules and as CommonJS", { timeout: TIMEOUT_MS }, () => {
    const imports = 'import { run } from "tenure-client";\nimport { FakeSidecar } from "tenure-client/testing";\n';
    const use = "void run(async (hold) => { const token: string = hold.token; console.log(token); });\n";
    const output = runIn(
      "node",
      {
        "package.json": '{ "name": "app", "private": true }',
        "cjs.cjs": 'console.log(typeof require("tenure-client").run);',
        "esm.mjs":
          'import { run } from "tenure-client"; console.log(run === (await import("./same.cjs")).default.run);',
        "same.cjs": 'module.exports = require("tenure-client");',
        "fake.mjs": FAKE_PROGRAM,
        "typed.cts": `${imports}FakeSidecar.install();\n${use}`,
        "typed.mts": `${imports}FakeSidecar.install();\n${use}`,
      },
      'npm install --silent --offline "$TARBALL"',
      "node cjs.cjs",
      "node esm.mjs",
      "node fake.mjs",
      // Older compilers and Jest read these fields instead of `exports`.
      `node -p 'const at = "./node_modules/tenure-client/", { main, types } = require(at + "package.json");
        [main, types].every((path) => fs.existsSync(at + path))'`,
      'TYPES="$ROOT/node_modules/@types"',
      'CHECK="$ROOT/node_modules/.bin/tsc --noEmit --module nodenext --types node"',
      '$CHECK --typeRoots "$TYPES" typed.cts typed.mts || true',
    );
    const [, , , , ...errors] = output.trim().split("\n");
    expect(output).toMatch(/^function\ntrue\ntoken 1\ntrue\n/u);
    // The declarations were found if both files fail to assign a token to a string.
    expect(errors).toEqual([
      expect.stringMatching(/^typed\.cts.*error TS2322/u),
      expect.stringMatching(/^typed\.mts.*error TS2322/u),
    ]);
  });

  it("work in Go, from the tags of a repository", { timeout: COMPILE_TIMEOUT_MS }, () => {
    const clone = join(directory.path, "clone");
    const modules = ["clients/go", "clients/go/controller", "clients/go/gocron"];
    expect(tagModules(clone, MODULE)).toEqual(modules.map((module) => `${module}/v${version}`));
    const search = (text: string): string =>
      spawnSync("git", ["grep", "-lF", text, `clients/go/v${version}`, "--", "clients/go"], {
        cwd: clone,
      }).stdout.toString();
    expect(search("example.com/tenure") + search("not published")).toBe("");
    expect(search(`go get ${MODULE}/clients/go`).trim().split("\n")).toHaveLength(2);
    const program = `package main
import (
	"fmt"
	tenure "${MODULE}/clients/go"
	"${MODULE}/clients/go/controller"
	"${MODULE}/clients/go/gocron"
)
func main() { fmt.Println(tenure.ErrLost, controller.Configure != nil, gocron.Locker{}.Keep) }
`;
    const output = runIn(
      "go",
      { "main.go": program, gitconfig: `[url "file://${clone}"]\n\tinsteadOf = https://${MODULE}\n` },
      // A cached version is never fetched again, so this uses a new cache. Other modules come from the usual cache.
      "export GOPROXY=file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY) GOMODCACHE=$PWD/modules",
      `export GIT_CONFIG_GLOBAL=$PWD/gitconfig GOPRIVATE=${MODULE} GOFLAGS="-modcacherw -trimpath" CGO_ENABLED=0`,
      "go mod init app 2>&1",
      `go get ${CONTROLLER_RUNTIME} 2>&1`,
      `go get ${MODULE}/clients/go/controller@v${version} ${MODULE}/clients/go/gocron@v${version} 2>&1`,
      "go run .",
    );
    expect(output).toContain(`this process has lost the lock true 0s\n`);
  });

  it("work in Java, from a local Maven repository", { timeout: TIMEOUT_MS }, () => {
    const output = runIn(
      "java",
      {
        "pom.xml": `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion><groupId>app</groupId><artifactId>app</artifactId><version>1</version>
  <repositories>
    <repository><id>released</id><url>file://\${user.dir}/released</url></repository>
    <repository><id>known</id><url>file://\${user.home}/.m2/repository</url></repository>
  </repositories>
  <pluginRepositories>
    <pluginRepository><id>known</id><url>file://\${user.home}/.m2/repository</url></pluginRepository>
  </pluginRepositories>
  <dependencies>
    <dependency>
      <groupId>io.github.owner</groupId><artifactId>shedlock-provider-tenure</artifactId><version>${version}</version>
    </dependency>
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId><artifactId>shedlock-core</artifactId><version>7.9.0</version>
    </dependency>
  </dependencies>
</project>`,
        "App.java": `public class App {
  public static void main(String[] args) {
    System.out.println(new tenure.shedlock.TenureLockProvider().getClass() + " " + tenure.Hold.current());
  }
}`,
      },
      "mkdir released && (cd released && jar --extract --file $ZIP)",
      'mvn -B -q -ntp "-Dmaven.repo.local=$PWD/empty" "-Dmdep.outputFile=$PWD/path" \\',
      "  org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath >&2",
      'javac -cp "$(cat path)" -d . App.java && java -cp "$(cat path):." App',
      // Maven Central requires these: https://central.sonatype.org/publish/requirements/
      "for part in name description license developer scm; do",
      "  grep -L \"<$part>\" $(find released -name '*.pom')",
      "done",
      "find released -name '*.jar' | wc -l",
    );
    expect(output).toBe("class tenure.shedlock.TenureLockProvider null\n9\n");
  });

  it("have READMEs whose links point to this version", () => {
    const page = "[a](../../docs/a.md#b) [c](https://example.org) [d](#e)";
    expect(rewriteLinks("clients/go", page, "1.0.0", "https://example.org/t")).toBe(
      "[a](https://example.org/t/blob/v1.0.0/docs/a.md#b) [c](https://example.org) [d](#e)",
    );
    expect(rewriteLinks("clients/go", page, "1.0.0", null)).toBe("a [c](https://example.org) [d](#e)");
  });
});
