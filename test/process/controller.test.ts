/** Runs controller-runtime managers beside real sidecars, without an API server. Only one may reconcile at a time. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { MODFILE_FLAG } from "../clients/controller-runtime.ts";
import { missingProgram } from "../support/example-worker.ts";
import { reserveDeadPort } from "../support/dead-port.ts";
import { startGroup } from "../support/process-test.ts";
import { overlapsOf, Singleton, workIntervalsOf } from "../support/singletons.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { startFailoverFixture } from "./support/failover-fixture.ts";
import { checkSafetyAtEnd, retryTimeouts } from "../support/safety.ts";

retryTimeouts();

const MODULE = join(import.meta.dirname, "..", "..", "clients", "go", "controller");
const missing = missingProgram(["go"]);
/** Allows for the first compilation of client-go. */
const COMPILE_TIMEOUT_MS = 1_200_000;
const TIMEOUT_MS = 300_000;

describe.skipIf(missing !== null)(`the lock for controller-runtime${missing === null ? "" : " (needs go)"}`, () => {
  let directory: TemporaryDirectory;
  let program: string;
  beforeAll(async () => {
    directory = await createTemporaryDirectory();
    program = join(directory.path, "manager");
    const env = { ...process.env, CGO_ENABLED: "0" };
    execFileSync("go", ["build", MODFILE_FLAG, "-trimpath", "-o", program, "./internal/driver"], { cwd: MODULE, env });
  }, COMPILE_TIMEOUT_MS);
  afterAll(() => directory.remove());

  it(
    "runs one manager at a time while sidecars are killed, paused and partitioned",
    { timeout: TIMEOUT_MS },
    async () => {
      const fixture = await startFailoverFixture();
      const apiServer = `http://127.0.0.1:${await reserveDeadPort()}`;
      const running = new Map<string, Singleton>();
      let output = "";
      // Restart exited managers as the kubelet would. A manager exits when it loses the lock.
      const start = (url: string): void => {
        const singleton = new Singleton([program], url, { JOURNAL: fixture.journal, API_SERVER: apiServer });
        running.set(url, singleton);
        void singleton.exited.then((status) => {
          output += `--- exited with ${status}\n${singleton.output}`;
          if (running.has(url)) start(url);
        });
      };
      onTestFinished(async () => {
        const last = [...running.values()];
        running.clear();
        await Promise.all(last.map((singleton) => singleton.stop()));
      });
      onTestFailed(() => console.error(output));
      fixture.urls.forEach(start);
      await fixture.next();

      // A terminated manager waits for its reconcilers and then resigns. Otherwise its sidecar would keep the lock.
      const { name } = await fixture.group.holder();
      running.get(fixture.urls[fixture.group.names.indexOf(name)] ?? "")?.kill("SIGTERM");
      await fixture.next();
      expect((await fixture.group.holder()).name).not.toBe(name);

      await fixture.breakSidecars();
    },
  );

  it("keeps a manager running through pauses in quick succession", { timeout: TIMEOUT_MS }, async () => {
    const group = await startGroup({ size: 1, defaultTiming: true, env: { TENURE_MAX_LEASE_STRETCH: "1" } });
    const journal = join(group.directory, "journal");
    const env = { JOURNAL: journal, API_SERVER: `http://127.0.0.1:${await reserveDeadPort()}` };
    const manager = new Singleton([program], `http://127.0.0.1:${group.member("app-0").ports.api}`, env);
    onTestFinished(() => manager.stop());
    await group.until("the manager to lead", () => workIntervalsOf(journal).at(0) ?? null);
    const pause = async (pausedMs: number, runningMs: number): Promise<void> => {
      manager.kill("SIGSTOP");
      await delay(pausedMs);
      manager.kill("SIGCONT");
      await delay(runningMs);
    };
    // The first pause leaves less time than the manager needs, and the second outlasts client-go's renew deadline.
    for (const firstMs of [600, 700, 800]) {
      await pause(firstMs, 120);
      await pause(500, 600);
    }
    manager.kill("SIGTERM");
    expect(await manager.exited, manager.output).toBe(0);
  });

  it("runs each controller in one pod, and spreads the controllers across pods", { timeout: TIMEOUT_MS }, async () => {
    const group = await startGroup({ size: 3, leaseDuration: "2s" });
    const journal = join(group.directory, "journal");
    const names = ["jobs", "nodes", "pods", "volumes"];
    checkSafetyAtEnd(() => names.flatMap((name) => overlapsOf(`${journal}-${name}`)));
    const apiServer = `http://127.0.0.1:${await reserveDeadPort()}`;
    const env = { JOURNAL: journal, CONTROLLERS: names.join(" "), API_SERVER: apiServer };
    const pods = group.members.map((sidecar) => ({
      sidecar,
      manager: new Singleton([program], `http://127.0.0.1:${sidecar.ports.api}`, env),
    }));
    onTestFinished(async () => void (await Promise.all(pods.map(({ manager }) => manager.stop()))));
    onTestFailed(() => console.error(pods.map(({ manager }) => manager.output).join("\n---\n")));

    /** Waits until every controller runs in one of these pods, and returns the pod of each. */
    const placesIn = (alive: typeof pods): Promise<typeof pods> =>
      group.until("every controller to run", () => {
        const pids = names.map((name) => [...(workIntervalsOf(`${journal}-${name}`).at(-1)?.pids ?? [])]);
        const places = pids.map(([pid]) => alive.find(({ manager }) => manager.pid === pid));
        return places.every((place) => place !== undefined) ? places : null;
      });
    const [killed] = await placesIn(pods);
    killed?.manager.kill("SIGKILL");
    const left = pods.filter((pod) => pod !== killed);
    const places = await placesIn(left);
    expect(left.map((pod) => places.filter((place) => place === pod).length)).toEqual([2, 2]);
    const [lost] = places;
    await lost?.sidecar.crash();
    await placesIn(left.filter((pod) => pod !== lost));
    expect(await lost?.manager.exited, "a manager exits when it loses a lock").toBe(1);
  });
});
