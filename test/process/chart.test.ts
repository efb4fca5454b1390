/**
 * Runs the chart's output locally: real sidecars with its environment and certificates, its worker, and `helm test`.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { makePeerCertificate } from "../../src/adapters/kubernetes/x509.ts";
import { CHART, environmentOf, type KubeObject, needs, render, type Rendering } from "../support/chart/helm.ts";
import { missingPromtool } from "../chart/support/monitoring.ts";
import { checkAlerts, stateOf } from "../chart/support/scrapes.ts";
import { startDnsServer } from "../support/dns-server.ts";
import { type LocalGroup, SERVICE } from "../support/local-group.ts";
import { createGroup, expectHigherToken, runSidecar } from "../support/process-test.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";

const HOSTS = join(import.meta.dirname, "..", "chart", "support", "hosts.mjs");
/** Makes the chart use the same Service name as LocalGroup. */
const NAMES = { fullnameOverride: "app" };

/** Paths, addresses and ports, which must differ when all pods run on one machine. */
const LOCAL_SETTINGS = new Set([
  "TENURE_PEER_HOST",
  "TENURE_LEADER_SERVICE",
  "TENURE_DATA_DIR",
  "TENURE_TLS_DIR",
  "TENURE_PEER_PORT",
  "TENURE_HTTP_PORT",
  "TENURE_OPS_PORT",
]);

function settingsOf(set: KubeObject, name: string): Record<string, string> {
  return Object.fromEntries(Object.entries(environmentOf(set, name)).filter(([key]) => !LOCAL_SETTINGS.has(key)));
}

/** Writes the peer Secret as the chart's Job creates it and the kubelet mounts it. */
async function mountCertificates(directory: string): Promise<void> {
  const { ca, certificate, key } = await makePeerCertificate(SERVICE);
  await mkdir(directory, { recursive: true });
  const files = { "ca.crt": ca, "tls.crt": certificate, "tls.key": key };
  await Promise.all(Object.entries(files).map(([name, text]) => writeFile(join(directory, name), text)));
}

async function freePort(): Promise<number> {
  const server = createServer();
  const port = await new Promise<number>((resolve) => {
    server.listen(0, "127.0.0.1", () => {
      const address = server.address();
      resolve(typeof address === "object" && address !== null ? address.port : 0);
    });
  });
  await new Promise((resolve) => server.close(resolve));
  return port;
}

interface Script {
  readonly child: ChildProcess;
  readonly exited: Promise<number | null>;
  readonly output: () => string;
}

function runScript(name: string, env: Readonly<Record<string, string>>, options: readonly string[] = []): Script {
  const child = spawn(process.execPath, [...options, join(CHART, "scripts", name)], {
    env: { ...process.env, ...env },
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", (part: string) => (output += part));
  const exited = new Promise<number | null>((resolve) => child.once("close", resolve));
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  return { child, exited, output: () => output };
}

/** Starts a group with the chart's settings. Each pod serves `opsPort` on its own loopback address. */
async function groupOf(rendering: Rendering, opsPort: number): Promise<LocalGroup> {
  const set = rendering.get("StatefulSet");
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  await mountCertificates(directory.path);
  const group = await createGroup({
    size: 3,
    secure: true,
    env: (name) => ({
      ...settingsOf(set, name),
      TENURE_TLS_DIR: directory.path,
      TENURE_OPS_HOST: `127.0.0.${Number(name.slice(-1)) + 1}`,
      TENURE_OPS_PORT: String(opsPort),
    }),
  });
  await group.form();
  return group;
}

/** Returns the tokens that the worker has logged for its steps. */
function tokensOf(worker: Script): readonly number[] {
  return [...worker.output().matchAll(/holds the lock: step \d+ with token (?<token>\d+)/gu)].map(({ groups }) =>
    Number(groups?.["token"]),
  );
}

describe("the rendered chart", () => {
  needs("helm");

  it("treats a pod that waits outside as healthy, and alerts if only that pod polls", async (context) => {
    context.skip(missingPromtool() !== null, missingPromtool() ?? undefined);
    const opsPort = await freePort();
    const group = await groupOf(render({ values: { ...NAMES, maxMembers: 3 } }), opsPort);
    const waiting = await group.startMember("app-3");
    const addresses = [1, 2, 3, 4].map((host) => `127.0.0.${host}`);
    const scrape = async (address: string): Promise<string> =>
      (await fetch(`http://${address}:${opsPort}/metrics`)).text();
    const expectAlerts = async (polls: boolean, expected: readonly string[]): Promise<void> => {
      const lines = ["is_leader 1", "recovery_tickets 3", "waiting_outside 1", `wants_leadership ${Number(polls)}`];
      const scrapes = await group.until(`the metrics ${lines.join(", ")}`, async () => {
        if (polls) await (await fetch(`http://127.0.0.1:${waiting.ports.api}/leader?client=a`)).text();
        const all = await Promise.all(addresses.map((address) => scrape(address)));
        // The scrape is repeated for minutes, so it must not be from before a pod's first read of the Lease.
        const areReady = all.every((metrics) => metrics.includes("\ntenure_ready 1\n"));
        return areReady && lines.every((line) => all.join("").includes(`\ntenure_${line}\n`)) ? all : null;
      });
      const states = scrapes.map((metrics) => stateOf(metrics));
      const pods = states.map((state, n) => ({ name: `app-${n}`, fromS: 0, untilS: Infinity, at: () => state }));
      const { status, output } = checkAlerts(pods, 960, expected);
      expect(status, output).toBe(0);
    };
    await expectAlerts(false, []);

    const env = { SERVICE, PORT: String(opsPort), HOSTS: JSON.stringify({ [SERVICE]: addresses }) };
    const test = runScript("holder.mjs", env, ["--import", HOSTS]);
    expect(await test.exited, test.output()).toBe(0);
    expect(test.output()).toContain("127.0.0.4  waiting outside the group");

    // This comes last, because the group soon admits the only pod that polls.
    await expectAlerts(true, ["TenureLeaderIdle critical"]);
  });

  it("forms a group with one leader whose worker acts, and passes `helm test`", async () => {
    const opsPort = await freePort();
    const group = await groupOf(render({ values: NAMES }), opsPort);
    const first = await group.untilAgreed();
    const workers = new Map(
      group.members.map((member) => [
        member.name,
        runScript("worker.mjs", { TENURE_URL: `http://127.0.0.1:${member.ports.api}` }),
      ]),
    );
    const acted = (name: string): readonly number[] => {
      const worker = workers.get(name);
      return worker === undefined ? [] : tokensOf(worker);
    };
    await group.until("the holder's worker to act", () => (acted(first.name).length > 1 ? true : null));
    for (const { name } of group.othersThan(first)) expect(acted(name)).toEqual([]);

    const test = (addresses: readonly string[], deadline = String(WAIT_TIMEOUT_MS / 1_000)): Script =>
      runScript(
        "holder.mjs",
        {
          SERVICE,
          PORT: String(opsPort),
          DEADLINE_SECONDS: deadline,
          HOSTS: JSON.stringify({ [SERVICE]: addresses }),
        },
        ["--import", HOSTS],
      );
    const all = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
    const good = test(all);
    expect(await good.exited, good.output()).toBe(0);
    expect(good.output()).toContain("leaders: 1 of 3 responding pods");
    // A new tenure may have begun in the meantime.
    const reported = Number([...good.output().matchAll(/leader, token (?<token>\d+)/gu)].at(-1)?.groups?.["token"]);
    await expect.poll(() => group.names.flatMap((name) => acted(name))).toContain(reported);
    const holder = await group.untilAgreed();
    // The test must fail if a pod does not respond, or if none of the queried pods is the leader.
    const [silent, standby] = [
      test([...all, "127.0.0.4"], "0"),
      test([`127.0.0.${holder.name === "app-0" ? 2 : 1}`], "0"),
    ];
    expect([await silent.exited, await standby.exited]).toEqual([1, 1]);
    expect(silent.output()).toContain("127.0.0.4  no response (ECONNREFUSED)");
    expect(standby.output()).toContain("leaders: 0 of 1 responding pods");

    const steps = new Map(group.names.map((name) => [name, acted(name).length]));
    holder.child.kill("SIGKILL");
    const next = await group.untilAgreed(holder.name);
    expectHigherToken((await next.leader()).token, reported);
    const token = await group.until(
      "the new leader's worker to act",
      () => acted(next.name)[steps.get(next.name) ?? 0] ?? null,
    );
    expect(token).toBeGreaterThan(reported);
  });

  it.each([
    ["with default values", {}],
    ["as a plain container", { sidecar: { native: false, logLevel: "debug" }, stopping: { drainTimeout: "0" } }],
    ["without TLS", { tls: { mode: "none" } }],
    ["with custom lease settings", { lease: { duration: "300ms", heartbeatInterval: "122ms", clockDrift: 0.1 } }],
  ])("produces settings that the sidecar accepts: %s", async (_, values) => {
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const rendering = render({ values: { ...NAMES, ...values, replicas: 1 } });
    const dns = await startDnsServer();
    onTestFinished(() => dns.close());
    const insecure = "tls" in values;
    if (!insecure) await mountCertificates(join(directory.path, "tls"));
    const sidecar = runSidecar({
      ...settingsOf(rendering.get("StatefulSet"), "app-0"),
      TENURE_GROUP_LEASE: `file:${join(directory.path, "group")}`,
      TENURE_DATA_DIR: join(directory.path, "data"),
      ...(insecure ? {} : { TENURE_TLS_DIR: join(directory.path, "tls") }),
      TENURE_PEER_PORT: "0",
      TENURE_HTTP_PORT: "0",
      TENURE_OPS_PORT: "0",
      TENURE_DNS_SERVER: dns.address,
    });
    await sidecar.listening();
    sidecar.child.kill("SIGTERM");
    expect(await sidecar.exited).toEqual({ code: 0, signal: null });
  });

  it("makes the sidecar exit if a setting is invalid", async () => {
    const settings = settingsOf(render().get("StatefulSet"), "app-0");
    const sidecar = runSidecar({ ...settings, TENURE_SIGTERM: "at once" });
    expect(await sidecar.exited).toMatchObject({ code: 2 });
    expect(sidecar.stderr).toContain("TENURE_SIGTERM");
  });
});
