/** Runs controller-runtime managers beside real sidecars. Only one may reconcile at a time. */
import { execFileSync } from "node:child_process";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import type { HistoryResponse } from "../../src/ports/application.ts";
import { toolSkipReason } from "../../scripts/tools.ts";
import { ApiServer } from "../chart/support/api-server.ts";
import { missingProgram } from "../support/example-worker.ts";
import { reserveDeadPort } from "../support/dead-port.ts";
import { startGroup } from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { Singleton, workIntervalsOf } from "../support/singletons.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { runMain } from "./support/command.ts";
import { startFailoverFixture } from "./support/failover-fixture.ts";
import { startPatchProxy } from "./support/patch-proxy.ts";
import { checkJournalAtEnd } from "./support/work-journal.ts";

const MODULE = join(import.meta.dirname, "..", "..", "clients", "go", "controller");
const missing = missingProgram(["go"]);
/** Allows for the first compilation of client-go. */
const COMPILE_TIMEOUT_MS = 2 * HANG_TIMEOUT_MS;
/** An operator may use a later client-go than the module requires. This one changed how a manager releases its lock. */
const LATER_CLIENT_GO = "v0.38.0";

/** Without a second contender, a released lock would stay in the leader's pod, and move later because that is idle. */
async function countContenders(sidecar: Sidecar): Promise<number> {
  return (await sidecar.cluster()).members.filter((each) => each.wantsLeadership === true).length;
}

/** A successor leads before its claim is committed, and only then appears in the history. */
async function latestTenureOf(sidecar: Sidecar): Promise<unknown> {
  return (JSON.parse((await sidecar.request("GET", "/history")).text) as HistoryResponse).tenures[0];
}

describe.skipIf(missing !== null)(`the lock for controller-runtime${missing === null ? "" : " (needs go)"}`, () => {
  let directory: TemporaryDirectory;
  let program: string;
  beforeAll(async () => {
    directory = await createTemporaryDirectory();
    program = join(directory.path, "driver");
    const env = { ...process.env, CGO_ENABLED: "0" };
    const build = ["build", "-trimpath", "-o", directory.path, "./internal/driver", "./example"];
    execFileSync("go", build, { cwd: MODULE, env });
  }, COMPILE_TIMEOUT_MS);
  afterAll(() => directory.remove());

  it("passes its unit tests", { timeout: COMPILE_TIMEOUT_MS }, () => {
    const env = { ...process.env, CGO_ENABLED: "0" };
    expect(execFileSync("go", ["test", "-trimpath", "."], { cwd: MODULE, env, encoding: "utf8" })).toMatch(/^ok/u);
  });

  it("runs one manager at a time while sidecars are killed, paused and partitioned", async () => {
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
  });

  /** Starts a manager in each of two pods, and waits until the leader's task and all controllers run. */
  async function startPair(env: Readonly<Record<string, string>>, drainTimeout = "60s", driver = program) {
    const group = await startGroup({ size: 2, env: { TENURE_DRAIN_TIMEOUT: drainTimeout } });
    const journal = join(group.directory, "journal");
    const journals = [journal, ...(env["CONTROLLERS"] === undefined ? [] : [`${journal}-${env["CONTROLLERS"]}`])];
    for (const path of journals) checkJournalAtEnd(path);
    const all = { ...env, JOURNAL: journal, API_SERVER: `http://127.0.0.1:${await reserveDeadPort()}` };
    await group.untilFormed();
    const pods = group.members.map((sidecar) => ({
      sidecar,
      manager: new Singleton([driver], `http://127.0.0.1:${sidecar.ports.api}`, all),
    }));
    onTestFinished(() => {
      for (const { manager } of pods) manager.kill("SIGKILL");
    });
    onTestFailed(() => console.error(pods.map(({ manager }) => manager.output).join("\n---\n")));
    /** Waits for the work under the nth token in the last journal, and returns its pod and its token. */
    const worker = (nth: number) =>
      group.until(`holder ${nth} to work`, () => {
        const interval = workIntervalsOf(journals.at(-1) ?? "").at(nth);
        const pod = pods.find(({ manager }) => interval?.pids.has(manager.pid ?? 0) === true);
        return pod === undefined || interval === undefined ? null : { ...pod, token: interval.token };
      });
    await group.until("the leader to work", () => workIntervalsOf(journal).at(0) ?? null);
    return { worker };
  }

  it.each([
    { cause: "a transfer", method: "POST", path: "/transfer", body: {} },
    { cause: "ineligibility", method: "PUT", path: "/eligibility", body: { eligible: false } },
  ])("lets work that outlasts the lease finish after $cause", async ({ method, path, body }) => {
    const { worker } = await startPair({ ENDING: "3s" });
    const { sidecar, manager, token } = await worker(0);
    expect(JSON.parse((await sidecar.request("GET", "/leader")).text)).toMatchObject({ token });
    await sidecar.request(method, path, { body });
    expect(await manager.exited).toBe(0);
    expect(manager.output).toContain(`finished ${token}`);
    expect((await worker(1)).manager).not.toBe(manager);
  });

  it("lets a spread controller finish under its own token after a revocation", async () => {
    const { worker } = await startPair({ ENDING: "6s", CONTROLLERS: "jobs" });
    const { sidecar, manager, token } = await worker(0);
    const port = { TENURE_HTTP_PORT: String(sidecar.ports.api) };
    expect(await runMain(["revoke", "controllers/jobs", `--token=${token}`], port)).toMatchObject({ status: 0 });
    expect(await manager.exited).toBe(0);
    expect(manager.output).toContain(`finished ${token} controllers/jobs`);
    expect((await worker(1)).manager).not.toBe(manager);
  });

  it.each([
    { what: "work that outlasts the drain timeout", env: { ENDING: "1h" }, message: "TENURE_DRAIN_TIMEOUT" },
    { what: "a manager that uses Configure", env: {}, message: "leader election lost" },
  ])("ends $what with status 1 in a transfer", async ({ env, message }) => {
    const { worker } = await startPair(env, "3s");
    const { sidecar, manager } = await worker(0);
    await sidecar.request("POST", "/transfer");
    expect(await manager.exited).toBe(1);
    expect(manager.output).toContain(message);
    await worker(1);
  });

  it.each([
    { what: "a failed runnable", signal: "SIGUSR1", status: 1, cause: "failure" },
    { what: "SIGTERM", signal: "SIGTERM", status: 0, cause: "resign" },
  ] as const)("gives the cause $cause after $what", async ({ signal, status, cause }) => {
    const { worker } = await startPair({ ENDING: "1ms" });
    const { manager, sidecar: leader } = await worker(0);
    await expect.poll(() => countContenders(leader)).toBe(2);
    manager.kill(signal);
    expect(await manager.exited).toBe(status);
    const { sidecar } = await worker(1);
    await expect.poll(() => latestTenureOf(sidecar)).toMatchObject({ name: sidecar.name, cause });
  });

  it(
    `releases the lock after SIGTERM under client-go ${LATER_CLIENT_GO}`,
    { timeout: COMPILE_TIMEOUT_MS },
    async () => {
      for (const file of ["go.mod", "go.sum"]) copyFileSync(join(MODULE, file), join(directory.path, file));
      const [modFile, driver] = [`-modfile=${join(directory.path, "go.mod")}`, join(directory.path, "later-driver")];
      const options = { cwd: MODULE, env: { ...process.env, CGO_ENABLED: "0" }, encoding: "utf8" } as const;
      execFileSync("go", ["get", modFile, `k8s.io/client-go@${LATER_CLIENT_GO}`], options);
      execFileSync("go", ["build", modFile, "-mod=mod", "-trimpath", "-o", driver, "./internal/driver"], options);
      expect(execFileSync("go", ["version", "-m", driver], options)).toContain(`k8s.io/client-go\t${LATER_CLIENT_GO}`);

      // This manager uses Configure, so only client-go releases its lock.
      const { worker } = await startPair({}, "60s", driver);
      const { manager, sidecar: leader } = await worker(0);
      await expect.poll(() => countContenders(leader)).toBe(2);
      manager.kill("SIGTERM");
      expect(await manager.exited).toBe(0);
      const { sidecar } = await worker(1);
      await expect.poll(() => latestTenureOf(sidecar)).toMatchObject({ name: sidecar.name, cause: "resign" });
    },
  );

  it("does not treat the crash of a sidecar as a handover", async () => {
    const { worker } = await startPair({ ENDING: "1ms" });
    const { sidecar, manager } = await worker(0);
    await sidecar.crash();
    expect(await manager.exited).toBe(1);
  });

  it("rejects the example's write if the object has changed since it was read", async (context) => {
    const reason = toolSkipReason("etcd", "kube-apiserver");
    context.skip(reason !== null, reason ?? "");
    const server = await ApiServer.start();
    onTestFinished(() => server.stop());
    const path = "/api/v1/namespaces/default/configmaps";
    const configMap = (text: string) => ({ metadata: { name: "notes", labels: { measure: "" } }, data: { text } });
    const group = await startGroup({ size: 1 });
    await group.until(
      "the namespace",
      async () => (await server.request("POST", path, configMap("a"))).status === 201 || null,
    );
    // The object changes while the first patch is in flight, as it could during a pause of the operator.
    const proxy = await startPatchProxy(server, () => server.request("PUT", `${path}/notes`, configMap("abc")));
    const url = `http://127.0.0.1:${group.member("app-0").ports.api}`;
    const operator = new Singleton([join(directory.path, "example")], url, {
      KUBECONFIG: proxy.kubeconfig,
      NAMESPACE: "default",
    });
    onTestFinished(() => operator.stop());
    onTestFailed(() => console.error(operator.output));
    await group.until("the current size", async () => {
      const { body } = await server.request("GET", `${path}/notes`);
      return body.includes('"example.com/bytes":"3"') || null;
    });
    assertSafety(() => expect(proxy.statuses[0], "the status of the stale write").not.toBe(200));
    expect(proxy.statuses[0]).toBe(409);
  });

  it("keeps a manager running through pauses in quick succession", async () => {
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

  it("runs each controller in one pod, and spreads the controllers across pods", async () => {
    const group = await startGroup({ size: 3 });
    const journal = join(group.directory, "journal");
    const names = ["jobs", "nodes", "pods", "volumes"];
    for (const name of names) checkJournalAtEnd(`${journal}-${name}`);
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
