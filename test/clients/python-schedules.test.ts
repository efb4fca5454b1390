/** Runs the Python README's scheduler and examples/python/tenants.py against real sidecars. */
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, beforeEach, describe, expect, it, type TestContext } from "vitest";
import { installPython, pythonWith } from "../../scripts/python.ts";
import type { JobListResponse } from "../../src/features/jobs/api.ts";
import { DATABASE_PACKAGES, WORKER_PACKAGES } from "../process/support/python-packages.ts";
import { urlOf, waitForOutput } from "../process/support/tenure-run.ts";
import { recipe } from "../support/chart/recipes.ts";
import { LocalGroup } from "../support/local-group.ts";
import { Singleton } from "../support/singletons.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const README = "clients/python/README.md";
const PYTHON = pythonWith(WORKER_PACKAGES);

/** Each run continues until the test creates the file `finish`, and then for longer than a signal takes to arrive. */
const JOBS = `import asyncio, os, time, tenure
os.chdir(os.path.dirname(__file__))

def report(hold, due):
    os.write(1, f"{hold.name} has started\\n".encode())
    while not os.path.exists("finish"):
        time.sleep(0.05)
    hold.wait(2)

cleanup = report
`;
const ASYNC_CLEANUP = `async def cleanup(hold, due):
    os.write(1, f"{hold.name} has started\\n".encode())
    while not os.path.exists("finish"):
        await asyncio.sleep(0.05)
    await hold.wait(2)
`;
const GUNICORN_HOOKS = `def post_worker_init(worker):
    from app import scheduler
    scheduler.start()

def worker_exit(server, worker):
    from app import scheduler
    scheduler.close()
`;

function gunicorn(directory: string): readonly string[] {
  const options = [`--bind=unix:${directory}/http.sock`, `--config=${directory}/hooks.py`, "--no-control-socket"];
  return [PYTHON, "-m", "gunicorn", ...options, "--workers=2", "--preload", "app:app"];
}

function uvicorn(directory: string): readonly string[] {
  return [pythonWith(DATABASE_PACKAGES), "-m", "uvicorn", `--uds=${directory}/http.sock`, "app:app"];
}

const script = (directory: string): readonly string[] => [PYTHON, join(directory, "app.py")];

const FASTAPI = "from contextlib import asynccontextmanager\nfrom fastapi import FastAPI\n";
const PROGRAMS = [
  { name: "script", command: script, before: "", after: "scheduler.run()" },
  { name: "asyncio", command: script, before: ASYNC_CLEANUP, after: "asyncio.run(scheduler.run_async())" },
  { name: "gunicorn", command: gunicorn, before: "", after: "def app(*_): pass" },
  { name: "FastAPI", command: uvicorn, before: FASTAPI + ASYNC_CLEANUP, after: recipe("lifespan", README) },
];

let skipReason: string | null = null;
beforeAll(async () => {
  skipReason = (await installPython(WORKER_PACKAGES)) ?? (await installPython(DATABASE_PACKAGES));
});
beforeEach((context) => context.skip(skipReason !== null, skipReason ?? ""));

function start(context: TestContext, group: LocalGroup, command: readonly string[], directory = ""): Singleton {
  const env = { PYTHONPATH: `${join(ROOT, "clients/python/src")}:${directory}` };
  const program = new Singleton(command, urlOf(group.member("app-0")), env);
  context.onTestFinished(() => program.stop());
  return program;
}

describe("the Python README's scheduler", { timeout: HANG_TIMEOUT_MS }, () => {
  let group: LocalGroup;
  beforeAll(async () => {
    group = await LocalGroup.start({ size: 1, leaseDuration: "5s" });
    return () => group.stop();
  });

  it.concurrent.for(PROGRAMS)("finishes the runs of two jobs after SIGTERM in $name", async (program, context) => {
    const directory = mkdtempSync(join(group.directory, "python-"));
    const names = [`${program.name}-report`, `${program.name}-cleanup`];
    const scheduler = recipe("scheduler", README).replaceAll(/"(\w+)", "[^"]+"/gu, `"${program.name}-$1", "* * * * *"`);
    writeFileSync(join(directory, "app.py"), [JOBS, program.before, scheduler, program.after].join("\n"));
    writeFileSync(join(directory, "hooks.py"), GUNICORN_HOOKS);
    const application = start(context, group, program.command(directory), directory);
    for (const name of names) await waitForOutput(application, `${name} has started`);

    application.kill("SIGTERM");
    writeFileSync(join(directory, "finish"), "");
    // uvicorn raises the signal again once it has shut down.
    expect(await application.exited, application.output).toBe(program.name === "FastAPI" ? null : 0);

    expect(application.output.match(/has started/gu), application.output).toHaveLength(2);
    expect(application.output).not.toContain("Traceback");
    for (const name of names) {
      const { text } = await group.member("app-0").request("GET", `/jobs?name=${name}`);
      expect((JSON.parse(text) as JobListResponse).jobs).toMatchObject([{ name, outcome: "succeeded" }]);
    }
  });

  it("fails with the sidecar's message if an expression is invalid", async (context) => {
    const source = 'import tenure; tenure.schedule("report", "0 30 2 * * *", print)';
    const application = start(context, group, [PYTHON, "-c", source]);
    expect(await application.exited).toBe(1);
    expect(application.output).toMatch(/ValueError: cannot schedule job "report".*five/u);
  });
});

describe("the Kubernetes Job that loops over tenants", { timeout: HANG_TIMEOUT_MS }, () => {
  const example = readFileSync(join(ROOT, "examples/python/tenants.py"), "utf8");
  let group: LocalGroup;
  beforeAll(async () => {
    // LocalGroup waits for a holder of the default lock.
    const env = { TENURE_JOB_NAME: "statements-1", TENURE_LOCKS_ONLY: "false" };
    group = await LocalGroup.start({ size: 1, leaseDuration: "5s", env });
    return () => group.stop();
  });

  /** The day must not change between the pods. `before` runs before each statement is sent. */
  function startPod(context: TestContext, tenants: readonly string[], before = "pass", seed = 0): Singleton {
    const source = example
      .replace("datetime.now(UTC)", `datetime.fromtimestamp(${Math.floor(performance.timeOrigin / 1_000)}, UTC)`)
      .replace("    print(", `    ${before}\n    print(`);
    return start(context, group, [PYTHON, "-c", `import os, random\nrandom.seed(${seed})\n${source}`, ...tenants]);
  }

  const servedBy = (...pods: readonly Singleton[]): readonly string[] =>
    pods.flatMap(({ output }) => output.match(/(?<=^sending the statement of )\w+/gmu) ?? []).toSorted();

  it("serves all other tenants after its pod was killed at one, and fails", async (context) => {
    const tenants = ["a", "b", "c", "d", "e", "f"];
    // With this seed, the example begins with e and c.
    const killed = startPod(context, tenants, 'if tenant == "c": os.kill(os.getpid(), 9)');
    expect([await killed.exited, servedBy(killed)]).toEqual([null, ["e"]]);

    const next = startPod(context, tenants);
    expect(await next.exited).toBe(1);
    expect(servedBy(killed, next)).toEqual(["a", "b", "d", "e", "f"]);
    expect(next.output).toMatch(/^unserved tenants: c$/mu);
  });

  it("serves different tenants at once in parallel pods, and each tenant once", async (context) => {
    const tenants = ["u", "v", "w", "x", "y", "z"];
    const finish = join(group.directory, "finish");
    const wait = `print("working", flush=True)\n    while not os.path.exists("${finish}"): hold.wait(0.05)`;
    const pods = [0, 1].map((seed) => startPod(context, tenants, wait, seed));
    await waitFor(() => expect(pods.map(({ output }) => output)).toEqual(["working\n", "working\n"]));

    writeFileSync(finish, "");
    expect(await Promise.all(pods.map(({ exited }) => exited))).toEqual([0, 0]);
    expect(servedBy(...pods)).toEqual(tenants);
  });
});
