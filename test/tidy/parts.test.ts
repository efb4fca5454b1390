/** Tests which files the gate, the full run, the parts and the run for a change select. */
import { execFileSync, spawnSync } from "node:child_process";
import { globSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { pathsChangedSince, testsFor } from "../../scripts/test/areas.ts";
import { readKillers } from "../mutants/killers.ts";
import { filesOf, GATE, PARTS } from "../parts.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { readTree, ROOT } from "./support/tree.ts";

interface ListedFile {
  readonly file: string;
}

describe("the test files", () => {
  let listed: readonly ListedFile[] = [];

  beforeAll(() => {
    const list = [join(ROOT, "node_modules", "vitest", "vitest.mjs"), "list", "--filesOnly", "--json"];
    listed = JSON.parse(execFileSync(process.execPath, list, { cwd: ROOT, encoding: "utf8" })) as ListedFile[];
  });

  it("each belong to exactly one project", () => {
    const tests = globSync("test/**/*.test.ts", { cwd: ROOT, exclude: ["**/node_modules"] });
    const contracts = globSync("test/contract/**/*.contract.ts", { cwd: ROOT }).filter(
      (file) => !tests.includes(file.replace(".contract.ts", ".test.ts")),
    );
    expect(listed.map(({ file }) => relative(ROOT, file)).toSorted()).toEqual([...tests, ...contracts].toSorted());
  });

  it("of the gate kill every mutant but one, which needs real sockets", () => {
    const gate = new Set(GATE.flatMap(filesOf));
    const files = [...readKillers().values()].map((killer) => ("seed" in killer ? `seed ${killer.seed}` : killer.file));
    expect(files.filter((file) => file !== "seed 1" && !gate.has(file))).toEqual([
      "test/unit/adapters/transport/backpressure.test.ts",
    ]);
  });
});

describe("the run for a change", () => {
  it.each([
    ["src/adapters/transport/acceptor.ts", "test/unit/adapters/transport/keepalive.test.ts"],
    ["src/features/rollouts/trials.ts", "test/simulation/rollouts/random.test.ts"],
    ["src/main.ts", "test/process/configuration.test.ts"],
    ["charts/tenure/values.yaml", "test/chart/api-server-singleton.test.ts"],
    ["charts/tenure/templates/pod/_placement.tpl", "test/chart/api-server-placement.test.ts"],
    ["src/cli/inject/placement.ts", "test/chart/api-server-placement.test.ts"],
    ["Dockerfile", "test/cluster/reboot.test.ts"],
    ["clients/go/cmd/tenure-run/main.go", "test/process/tenure-run-stopping.test.ts"],
    ["clients/java/client/src/main/java/tenure/Fence.java", "test/bank/bank.test.ts"],
    ["sql/fence.sql", "test/clients/fence-timing/java.test.ts"],
    ["test/simulation/engine/ports/memory-group-lease.ts", "test/simulation/sample.test.ts"],
    ["test/process/drain.test.ts", "test/process/drain.test.ts"],
    ["test/cluster/support/group.ts", "test/cluster/install.test.ts"],
  ])("of %s includes %s", (path, test) => {
    expect([...testsFor([path])]).toContain(test);
  });

  it("has tests for every file of the product", () => {
    const product = /^(?:src|clients|charts|manifests|sql|examples|demo|playground)\/(?!.*\.md$)/u;
    const directories = new Map([...readTree().keys()].map((path) => [path.split("/", 2).join("/"), path]));
    const paths = [...directories.values()].filter((path) => product.test(path));
    expect(paths.length).toBeGreaterThan(30);
    expect(paths.filter((path) => testsFor([path]).size === 0)).toEqual([]);
  });

  it("repeats nothing of the gate", () => {
    expect([...testsFor(["README.md", "test/bank/gate.test.ts", "test/unit/deleted.test.ts"])]).toEqual([]);
  });

  it("leaves the ecosystem to the full run", () => {
    expect([...testsFor(["test/ecosystem/arm64.test.ts", "test/ecosystem/support/emulate.sh"])]).toEqual([]);
  });

  it("covers committed, uncommitted, untracked and renamed files", async () => {
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const git = (...args: readonly string[]): unknown =>
      execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@example.com", ...args], {
        cwd: directory.path,
      });
    const write = (name: string, text = name): void => writeFileSync(join(directory.path, name), text);
    const commit = (): unknown => [git("add", "."), git("commit", "--quiet", "--no-gpg-sign", "--message=test")];
    git("init", "--quiet");
    for (const name of ["same", "edited", "old"]) write(name);
    commit();
    renameSync(join(directory.path, "old"), join(directory.path, "new"));
    commit();
    write("edited", "changed");
    write("größe");
    expect(pathsChangedSince("HEAD~", directory.path)).toEqual(["edited", "new", "old", "größe"]);
    git("branch", "ahead");
    git("checkout", "--quiet", "HEAD~");
    expect(pathsChangedSince("ahead", directory.path), "on a branch that is behind").toEqual(["edited", "größe"]);
    expect(() => pathsChangedSince("typo", directory.path)).toThrow("typo");
  });
});

describe("invalid arguments", () => {
  it.for([["unit"], ["fast simulation"], ["fast", "process"], ["changed"], [""]])("of .ci/run: %s", (args) => {
    // Without any programs on PATH, a script that accepts the arguments cannot start a second CI run.
    const env = { PATH: "/nonexistent" };
    const { status, stderr } = spawnSync("/bin/bash", [join(ROOT, ".ci", "run"), ...args], { env, encoding: "utf8" });
    expect(stderr).toBe(
      `unknown arguments: ${args.join(" ")}; expected none, 'changed COMMIT', 'full', or one of: ${PARTS.join(" ")}\n`,
    );
    expect(status).toBe(2);
  });
});

it(".ci/run installs the tools of the gate for the gate's parts", () => {
  expect(readFileSync(join(ROOT, ".ci", "run"), "utf8")).toContain(`\ngate=(${GATE.join(" ")})\n`);
});
