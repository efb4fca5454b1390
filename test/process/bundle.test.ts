/** The built bundle is self-contained, and loads code only when it is needed. */
import { spawnSync } from "node:child_process";
import { copyFile, mkdir, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { LocalGroup } from "../support/local-group.ts";
import { startGroup } from "../support/process-test.ts";
import { MAIN } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

const SINGLE_POD = { size: 1, env: { TENURE_DRAIN_TIMEOUT: "0s" } };

describe("dist/main.js", () => {
  it("has none of the commands except `dev`, which it loads lazily", async () => {
    const text = await readFile(MAIN, "utf8");
    const modules = [...text.matchAll(/^\/\/ (?<path>src\/cli\/.*)$/gmu)].map(({ groups }) => groups?.["path"]);
    // A module that is loaded lazily is a function in the bundle.
    const lazy = [...text.matchAll(/^ {2}"(?<path>src\/cli\/[^"]+)"\(\) \{$/gmu)].map(({ groups }) => groups?.["path"]);
    expect(lazy).toContain("src/cli/dev.ts");
    expect(modules).not.toContain("src/cli/run-command.ts");
    expect(modules.filter((path) => !lazy.includes(path))).toStrictEqual([]);
  });

  it("passes a command on before it loads the sidecar", () => {
    const report = "data:text/javascript,process.on('exit', () => console.log(process.moduleLoadList.join()))";
    const loadedBy = (...args: readonly string[]): string =>
      spawnSync(process.execPath, ["--import", report, MAIN, ...args], { env: {}, encoding: "utf8" }).stdout;
    // Only pino needs this module of Node.js.
    expect(loadedBy()).toContain("NativeModule worker_threads");
    expect(loadedBy("--version")).toMatch(/^tenure \d/u);
    expect(loadedBy("--version")).not.toContain("NativeModule worker_threads");
  });

  it("stays below its size limit, because every pod keeps the source text in memory", async () => {
    expect((await readFile(MAIN)).length).toBeLessThan(1_850_000);
  });

  it("is ASCII, because a single other character can double the memory of that text", async () => {
    for (const path of [MAIN, join(dirname(MAIN), "commands.js")]) {
      expect((await readFile(path, "utf8")).match(/.{0,40}\P{ASCII}/gu)).toBeNull();
    }
  });

  // A recorded release has only this file.
  it("runs from a directory without node_modules and deferred.js", async () => {
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const copy = join(directory.path, "main.js");
    for (const name of ["main.js", "package.json"]) {
      await copyFile(join(dirname(MAIN), name), join(directory.path, name));
    }
    const empty = join(directory.path, "elsewhere");
    await mkdir(empty);
    // Run the copied bundle with the Node.js binary that the harness passes as $0.
    const command = ["sh", "-c", `cd ${empty} && exec "$0" ${copy}`];
    await exerciseRoutes(await startGroup({ ...SINGLE_POD, command: () => command }));
  });

  it("opens neither the Kubernetes client nor deferred.js while serving every route", async (context) => {
    const probe = spawnSync("strace", ["-D", "-f", "-qq", "-e", "trace=openat", "-o", "/dev/null", "true"]);
    context.skip(probe.status !== 0, "needs strace");
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const trace = join(directory.path, "opened");
    const command = ["strace", "-D", "-f", "-qq", "-e", "trace=open,openat,openat2", "-o", trace];
    const group = await startGroup({ ...SINGLE_POD, command: () => command });
    await exerciseRoutes(group);
    const opened = [...(await readFile(trace, "utf8")).matchAll(/open\w*\(.*?"(?<path>[^"]+)"/gu)];
    const paths = opened.map(({ groups }) => groups?.["path"] ?? "");
    expect(paths).toContain(MAIN);
    expect(paths.filter((path) => /@kubernetes|deferred\.js/u.test(path))).toStrictEqual([]);
  });

  /** Requests the routes of both ports, and then shuts the sidecar down gracefully. */
  async function exerciseRoutes(group: LocalGroup): Promise<void> {
    const holder = await group.untilAgreed();
    for (const path of ["/", "/leader", "/leader?index=0", "/cluster", "/history", "/eligibility"]) {
      expect((await holder.request("GET", path)).status).toBe(200);
    }
    for (const path of ["/metrics", "/healthz", "/readyz"]) expect((await holder.ops(path)).status).toBe(200);
    const headers = { "content-type": "application/json; charset=iso-8859-1", accept: "text/html" };
    expect((await holder.request("PUT", "/eligibility", { body: { eligible: true }, headers })).status).toBe(200);
    expect((await holder.request("POST", "/transfer?a[b]=c", { body: "{", headers })).status).toBe(400);
    expect((await holder.request("GET", "/missing.html", { headers })).status).toBe(404);
    expect((await holder.request("POST", "/resign")).status).toBe(200);
    holder.kill("SIGTERM");
    expect(await holder.exited).toStrictEqual({ code: 0, signal: null });
    expect(holder.stderr).toBe("");
  }
});
