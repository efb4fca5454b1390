/** Runs the Go client's own tests under the race detector, compiles its README, and installs it from Git. */
import { execFile } from "node:child_process";
import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished } from "vitest";
import { readNames } from "../../scripts/release/names.ts";
import { faultOf, parse, patched } from "../mutants/mutant.ts";
import { missingProgram } from "../support/example-worker.ts";
import { LocalGroup } from "../support/local-group.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

const CLIENT = join(import.meta.dirname, "..", "..", "clients", "go");
/** A toolchain that was built without cgo disables it by default, but the race detector requires it. */
const WITH_CGO = { CGO_ENABLED: "1", CC: "gcc" };

/** The race detector has nothing to observe in a module without tests. */
const modulesWithTests = globSync("**/go.mod", { cwd: CLIENT })
  .map((file) => dirname(file))
  .filter((module) => globSync("**/*_test.go", { cwd: join(CLIENT, module) }).length > 0);

const MUTANTS = parse(readFileSync(join(import.meta.dirname, "go-mutants.txt"), "utf8"));

/** Returns the standard output. If the command fails, the error contains all of its output. */
async function run(cwd: string, env: NodeJS.ProcessEnv, program: string, ...args: readonly string[]): Promise<string> {
  try {
    return (await promisify(execFile)(program, args, { cwd, env: { ...process.env, ...env } })).stdout;
  } catch (error) {
    throw new Error(`${String(error)}\n${(error as { readonly stdout?: string }).stdout ?? ""}`, { cause: error });
  }
}

/** The declarations that the examples in the README assume. */
const README_CONTEXT = `package readme
import (
  "cmp"; "context"; "database/sql"; "errors"; "log"; "net/http"; "os"; "os/signal"
  "sync"; "sync/atomic"; "syscall"; "testing"; "time"
  tenure "example.com/tenure/clients/go"
  "example.com/tenure/clients/go/tenuretest"
)
var (
  ctx context.Context
  request *http.Request
  id string
  db *sql.DB
  hold *tenure.Hold
  compact func(context.Context, int64) error
  charge func(context.Context, string, int64) error
  write func(context.Context, int64) error
  report func(context.Context, time.Time) error
  writeReport tenure.Work
  fakeGateway func(func()) any
  chargeOrder func(any, string) error
)
`;

/** Turns the Go blocks of a page into one source file. Statements get a function, and a use for each variable. */
function programOfExamples(page: string): string {
  const blocks = [...page.matchAll(/^```go\n(?<code>.*?)^```$/gmsu)].map(({ groups }) => groups?.["code"] ?? "");
  const importLine = /^import .*\n/gmu;
  const declarations = blocks.map((code) => {
    if (code.startsWith("func ")) return code;
    const names = [...code.matchAll(/^(?<names>[\w, ]+) :=/gmu)].flatMap(
      ({ groups }) => groups?.["names"]?.split(",") ?? [],
    );
    const uses = names.map((name) => `_ = ${name}\n`).join("");
    return `func _() error {\n${code.replaceAll(importLine, "")}${uses}return nil\n}\n`;
  });
  const imports = blocks.flatMap((code) => code.match(importLine) ?? []).join("");
  return README_CONTEXT.replace("var (", `${imports}var (`) + declarations.join("");
}

describe("the Go client", () => {
  it.for(modulesWithTests)("passes the tests of the module in %s with the race detector", async (module, context) => {
    const missing = missingProgram(["go", "gcc"]);
    context.skip(missing !== null, `needs ${missing}`);
    const args = ["test", "-race", "-count=1", "-skip=^TestSidecar", "./..."];
    expect(await run(join(CLIENT, module), WITH_CGO, "go", ...args)).toMatch(/^ok\s/mu);
  });

  it.for(MUTANTS)("has a test that kills the mutant: $name", async ({ patches }, context) => {
    const missing = missingProgram(["go"]);
    context.skip(missing !== null, `needs ${missing}`);
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());

    const replacements = patches.map((patch, index) => {
      expect(faultOf(CLIENT, patch)).toBeNull();
      const original = join(CLIENT, patch.file);
      const variant = join(directory.path, `${index}.go`);
      writeFileSync(variant, patched(readFileSync(original, "utf8"), patch));
      return [original, variant] as const;
    });
    const overlay = join(directory.path, "overlay.json");
    writeFileSync(overlay, JSON.stringify({ Replace: Object.fromEntries(replacements) }));

    const args = ["test", `-overlay=${overlay}`, "-vet=off", "-run=Supervisor", ".", "./internal/backend"];
    await expect(run(CLIENT, {}, "go", ...args)).rejects.toThrow("--- FAIL");
  });

  it("has no data race with a real sidecar", async (context) => {
    const missing = missingProgram(["go", "gcc"]);
    context.skip(missing !== null, `needs ${missing}`);
    const group = await LocalGroup.start({ size: 1 });
    onTestFinished(() => group.stop());
    const env = { ...WITH_CGO, TENURE_TEST_URL: `http://127.0.0.1:${group.member("app-0").ports.api}` };
    const output = await run(CLIENT, env, "go", "test", "-race", "-count=1", "-v", "-run=^TestSidecar", ".");
    expect(output).toContain("--- PASS");
    expect(output).not.toContain("--- SKIP");
  });

  it("has examples in its README that compile", async (context) => {
    const missing = missingProgram(["go"]);
    context.skip(missing !== null, `needs ${missing}`);
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const source = join(directory.path, "readme.go");
    writeFileSync(source, programOfExamples(readFileSync(join(CLIENT, "README.md"), "utf8")));
    // The gocron module can import every package that the README uses.
    expect(await run(join(CLIENT, "gocron"), {}, "go", "build", source)).toBe("");
  });

  it("can be installed from a Git URL, as its README describes", async (context) => {
    const missing = missingProgram(["go", "git"]);
    context.skip(missing !== null, `needs ${missing}`);
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const [repository, app] = [join(directory.path, "tenure"), join(directory.path, "app")];
    const env = {
      GIT_CONFIG_GLOBAL: join(directory.path, "gitconfig"),
      GOPRIVATE: "git.example.com",
      GOPROXY: "off",
      GOMODCACHE: join(directory.path, "modules"),
      GOFLAGS: "-modcacherw -buildvcs=false",
    };
    const redirects = ["tenure.git", "tenure"].map((name) => `insteadOf = https://git.example.com/team/${name}`);
    const config = ["[user]", "name = test", "email = test@example.com", `[url "file://${repository}"]`, ...redirects];
    // Git must not contact the example host, even if a redirect is missing.
    config.push("[protocol]", "allow = never", '[protocol "file"]', "allow = always");
    writeFileSync(env.GIT_CONFIG_GLOBAL, `${config.join("\n")}\n`);
    cpSync(CLIENT, join(repository, "clients", "go"), { recursive: true });
    await run(repository, env, "sh", "-c", "git init -q && git add . && git commit -qm client");
    const commit = (await run(repository, env, "git", "rev-parse", "HEAD")).trim();

    mkdirSync(app);
    const module = `${readNames().goPrefix}/clients/go`;
    const imports = `import ("fmt"; tenure "${module}")`;
    writeFileSync(join(app, "main.go"), `package main\n${imports}\nfunc main() { fmt.Print(tenure.ErrTimeout) }\n`);
    const replacement = `${module}=git.example.com/team/tenure.git/clients/go@${commit}`;
    await run(app, env, "go", "mod", "init", "app");
    await run(app, env, "go", "mod", "edit", "-replace", replacement);
    await run(app, env, "go", "mod", "tidy");
    expect(await run(app, env, "go", "run", ".")).toContain("timed out");
  });
});
