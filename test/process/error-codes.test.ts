/**
 * Makes the built program report the error codes that no other test sees from the outside.
 * test/tidy/error-codes.test.ts names the test of every code.
 */
import { execFile, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createConnection, type Socket } from "node:net";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { crc32 } from "node:zlib";
import { describe, expect, it, onTestFinished } from "vitest";
import type { ErrorCode } from "../../src/base/errors.ts";
import { type KubernetesServer, startKubernetesServer } from "../support/kubernetes-server.ts";
import { SERVICE } from "../support/local-group.ts";
import { createGroup, runSidecar, startGroup, tokenOf } from "../support/process-test.ts";
import { serviceAccountEnv } from "../support/service-account.ts";
import { MAIN, type Sidecar } from "../support/sidecar.ts";

const LEASE_PATH = "/apis/coordination.k8s.io/v1/namespaces/test/leases/app";

/** The environment of a pod with a fake API server and a DNS server. */
async function createPod() {
  const group = await createGroup({ size: 1 });
  const server = await startKubernetesServer(group.directory);
  onTestFinished(() => server.close());
  const kubernetes = { ...server.env, ...serviceAccountEnv(group.directory) };
  return { server, dns: group.dns, env: { ...group.environment("app-0"), ...kubernetes, TENURE_GROUP_LEASE: "app" } };
}

function refuse(server: KubernetesServer, request: RegExp, status: number): void {
  server.intercept = ({ method, url }, response) => {
    if (!request.test(`${method} ${url}`)) return false;
    response.writeHead(status).end(JSON.stringify({ kind: "Status", message: "refused by the test" }));
    return true;
  };
}

async function expectFault(sidecar: Sidecar, code: ErrorCode): Promise<void> {
  await sidecar.listening();
  expect(await sidecar.logged((line) => line["code"] === code)).toMatchObject({ event: "fault", level: "warn" });
  expect(await sidecar.faults(code)).toBeGreaterThan(0);
}

async function expectFatal(sidecar: Sidecar, code: ErrorCode): Promise<void> {
  expect(await sidecar.exited).toStrictEqual({ code: 1, signal: null });
  expect(sidecar.log.at(-1)).toMatchObject({ event: "fatal", code });
}

describe("a sidecar in a pod logs and counts", () => {
  it("discovery_failed if DNS fails", async () => {
    const { dns, env } = await createPod();
    dns.setMode("servfail");
    await expectFault(runSidecar(env), "discovery_failed");
  });

  it.for([
    { code: "group_lease_unavailable", request: /leases/u, status: 403 },
    { code: "kubernetes_forbidden", request: /pods/u, status: 403 },
    { code: "kubernetes_not_found", request: /pods/u, status: 404 },
    { code: "kubernetes_unreachable", request: /pods/u, status: 500 },
    { code: "leader_service_stale", request: /services/u, status: 404 },
  ] as const)("$code after the status $status for $request", async ({ code, request, status }) => {
    const { server, env } = await createPod();
    refuse(server, request, status);
    await expectFault(runSidecar({ ...env, TENURE_LEADER_LABEL: "true", TENURE_LEADER_SERVICE: "app-leader" }), code);
  });

  it("group_lease_foreign if another election holds the Lease", async () => {
    const { server, env } = await createPod();
    const metadata = { name: "app", uid: "1", resourceVersion: "1" };
    server.objects.set(LEASE_PATH, { metadata, spec: { holderIdentity: "other", leaseDurationSeconds: 15 } });
    await expectFault(runSidecar(env), "group_lease_foreign");
  });

  it("group_lease_replaced if the Lease is deleted", async () => {
    const { server, env } = await createPod();
    const sidecar = runSidecar({ ...env, TENURE_GROUP_LEASE_DURATION: "6s" });
    await sidecar.logged(({ event }) => event === "holding");
    server.objects.delete(LEASE_PATH);
    await expectFault(sidecar, "group_lease_replaced");
  });
});

describe("a sidecar exits with", () => {
  it("clock_backwards if the monotonic clock goes backwards", async () => {
    const group = await createGroup({ size: 1 });
    const preload = encodeURIComponent('process.on("SIGUSR2", () => { process.hrtime.bigint = () => 1n; });');
    const sidecar = runSidecar({
      ...group.environment("app-0"),
      NODE_OPTIONS: `--import=data:text/javascript,${preload}`,
    });
    await sidecar.listening();
    sidecar.kill("SIGUSR2");
    await expectFatal(sidecar, "clock_backwards");
  });

  it("storage_version if its WAL has a future format", async () => {
    const group = await startGroup({ size: 1 });
    await group.member("app-0").crash();
    const path = join(group.dataDir("app-0"), "wal");
    const wal = await readFile(path);
    // The header begins with a magic number of 8 bytes, the version, and the checksum of both.
    wal.writeUInt32BE(99, 8);
    wal.writeUInt32BE(crc32(wal.subarray(0, 12)), 12);
    await writeFile(path, wal);
    await expectFatal(runSidecar(group.environment("app-0")), "storage_version");
  });
});

describe("the API responds with", () => {
  it("schedule_invalid for an expression with seconds", async () => {
    const sidecar = await (await startGroup({ size: 1 })).holder();
    const response = await sidecar.request("GET", "/schedule?name=report&cron=0+30+2+*+*+*");
    expect([response.status, JSON.parse(response.text)]).toMatchObject([400, { error: { code: "schedule_invalid" } }]);
  });

  it("job_not_found for a job without a record", async () => {
    const sidecar = await (await startGroup({ size: 1 })).holder();
    const response = await sidecar.request("POST", "/jobs/forget", { body: { name: "report" } });
    expect([response.status, JSON.parse(response.text)]).toMatchObject([404, { error: { code: "job_not_found" } }]);
  });

  it("not_holder for a resignation in a follower, which leaves the holder unaffected", async () => {
    const group = await startGroup({ size: 2 });
    const holder = await group.untilAgreed();
    const token = await tokenOf(holder);
    const response = await group.member(holder.name === "app-0" ? "app-1" : "app-0").request("POST", "/resign");
    expect([response.status, JSON.parse(response.text)]).toMatchObject([409, { error: { code: "not_holder" } }]);
    expect(await tokenOf(holder)).toBe(token);
  });

  it("pod_unavailable for an operator's request to a pod without a group", async () => {
    const { server, env } = await createPod();
    refuse(server, /leases/u, 500);
    const sidecar = runSidecar(env);
    await sidecar.listening();
    const response = await sidecar.request("GET", "/cluster/locks");
    expect([response.status, JSON.parse(response.text)]).toMatchObject([503, { error: { code: "pod_unavailable" } }]);
  });

  it("shutting_down for a long poll that arrives during the shutdown", async () => {
    const sidecar = await (await startGroup({ size: 1, env: { TENURE_DRAIN_TIMEOUT: "0s" } })).holder();
    const send = (path: string, headers = ""): Socket => {
      const socket = createConnection(sidecar.ports.api, "127.0.0.1");
      socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`);
      return socket;
    };
    const headers = "Content-Type: application/json\r\nContent-Length: 2\r\nExpect: 100-continue\r\n";
    const poll = send(`/leader?index=${Number.MAX_SAFE_INTEGER}`, headers);
    const stream = send("/watch");
    await Promise.all([once(poll, "readable"), once(stream, "data")]);
    sidecar.kill("SIGTERM");
    // The end of the stream shows that the API is closing. Only then is the body of the long poll sent.
    await once(stream, "end");
    poll.write("{}");
    expect(await text(poll)).toMatch(/HTTP\/1\.1 503 .*"code":"shutting_down"/su);
  });
});

describe("a command prints", () => {
  it("manifest_invalid for input that is not YAML", () => {
    const args = [MAIN, "inject", "--group=lock", "--image=registry.example.com/tenure:latest"];
    const { status, stderr } = spawnSync(process.execPath, args, { env: { PATH: "" }, input: '"a', encoding: "utf8" });
    expect([status, stderr]).toEqual([1, expect.stringMatching(/^tenure inject: manifest_invalid: document 1/u)]);
  });

  it("kubernetes_conflict if two certificate Jobs create the Secret", async () => {
    const { server, env } = await createPod();
    refuse(server, /^POST .*secrets/u, 409);
    const args = [join(dirname(MAIN), "make-certificates.js"), "--secret=app", `--service=${SERVICE}`];
    await expect(promisify(execFile)(process.execPath, args, { env })).rejects.toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^kubernetes_conflict: /u) as string,
    });
  });
});
