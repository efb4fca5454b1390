/** Tests requests to the Kubernetes API server, and the errors that callers receive. */
import { once } from "node:events";
import { rm, writeFile } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { connectToKubernetes, type KubernetesApi } from "../../../../src/adapters/kubernetes/api.ts";
import { KUBERNETES_HEDGE_DELAY_MS } from "../../../../src/adapters/kubernetes/hedged-request.ts";
import { issue, makeCa } from "../../../support/ca.ts";
import { type KubernetesServer, startKubernetesServer } from "../../../support/kubernetes-server.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../../support/temporary-directory.ts";
import { Violation } from "../../../support/violation.ts";

const SERVICE_ACCOUNT = "var/run/secrets/kubernetes.io/serviceaccount";
const SECRETS = "/api/v1/namespaces/test/secrets";
const SECRET = { apiVersion: "v1", kind: "Secret", metadata: { name: "app", labels: { a: "1" } }, data: {} };
const STATUS = '{"kind":"Status","metadata":{},"message":"refused"}';
/** Keeps concurrent requests in flight together, so that each needs a connection of its own. */
const LATENCY_MS = 20;

async function expectUntrusted(response: Promise<unknown>): Promise<void> {
  const error = await response.then(
    () => null,
    (reason: unknown) => reason,
  );
  if (error === null) throw new Violation("a server with an untrusted certificate was accepted");
  expect(error).toHaveProperty("message", expect.stringContaining("certificate"));
}

describe("KubernetesApi", () => {
  let directory: TemporaryDirectory;
  let server: KubernetesServer;
  let api: KubernetesApi;

  const connect = (timeoutMs = 10_000): Promise<KubernetesApi> =>
    connectToKubernetes({ timeoutMs, root: directory.path });

  beforeEach(async () => {
    directory = await createTemporaryDirectory();
    server = await startKubernetesServer(directory.path);
    for (const [name, value] of Object.entries(server.env)) vi.stubEnv(name, value);
    api = await connect();
  });

  afterEach(async () => {
    vi.unstubAllEnvs();
    await server.close();
    await directory.remove();
  });

  it("creates, reads and patches an object over one connection", async () => {
    expect(api.namespace).toBe("test");
    const created = await api.create(SECRETS, SECRET);
    expect(await api.get(`${SECRETS}/app`)).toEqual(created);
    expect(created).toMatchObject({ metadata: { resourceVersion: "1" } });
    const patched = await api.patch(`${SECRETS}/app`, { metadata: { labels: { a: null, b: "2" } } });
    expect(patched).toMatchObject({ metadata: { resourceVersion: "2", labels: { b: "2" } } });
    expect(patched).not.toHaveProperty("metadata.labels.a");
    expect(server.connections()).toBe(1);
  });

  it("identifies itself in the User-Agent header", async () => {
    server.intercept = ({ headers }, response) => {
      response.end(JSON.stringify({ metadata: { name: headers["user-agent"] } }));
      return true;
    };
    expect(await api.get(SECRETS)).toEqual({ metadata: { name: "tenure/0.0.0-dev" } });
  });

  it("distinguishes not found, conflict and forbidden", async () => {
    await expect(api.get(`${SECRETS}/app`)).rejects.toMatchObject({ code: "kubernetes_not_found" });
    await api.create(SECRETS, SECRET);
    await expect(api.create(SECRETS, SECRET)).rejects.toMatchObject({ code: "kubernetes_conflict" });
    const stale = { ...SECRET, metadata: { ...SECRET.metadata, resourceVersion: "0" } };
    await expect(api.patch(`${SECRETS}/app`, stale)).rejects.toMatchObject({ code: "kubernetes_conflict" });
    server.intercept = (_, response) => {
      response.writeHead(403).end('{"kind":"Status","message":"cannot get resource \\"secrets\\""}');
      return true;
    };
    await expect(api.get(`${SECRETS}/app`)).rejects.toMatchObject({
      code: "kubernetes_forbidden",
      message: `GET ${SECRETS}/app: 403, cannot get resource "secrets"`,
    });
  });

  it("uses a rotated token immediately", async () => {
    await api.create(SECRETS, SECRET);
    await server.renewToken({ file: false });
    const failure = api.get(`${SECRETS}/app`);
    await expect(failure).rejects.toMatchObject({ code: "kubernetes_forbidden" });
    await expect(failure).rejects.toThrow(/: 401, Unauthorized .*shutting down.*expired.*deleted/u);
    await server.renewToken();
    await expect(api.get(`${SECRETS}/app`)).resolves.toMatchObject(SECRET);
  });

  it("trusts a rotated CA immediately, and no other CA", async () => {
    await api.create(SECRETS, SECRET);
    await server.renewCa();
    await expect(api.get(`${SECRETS}/app`)).resolves.toMatchObject(SECRET);
    await writeFile(join(directory.path, SERVICE_ACCOUNT, "ca.crt"), (await makeCa()).certPem);
    await expectUntrusted(api.get(`${SECRETS}/app`));
  });

  it("trusts an intermediate CA that is alone in ca.crt, but not another CA under the same root", async () => {
    const root = await makeCa("root");
    const [cluster, sibling] = [await makeCa("cluster", {}, root), await makeCa("sibling", {}, root)];
    const { certPem, keyPem: key } = await issue(cluster, { dnsNames: ["localhost"] });
    const cert = [certPem, cluster.certPem, root.certPem].join("\n");
    const other = createServer({ cert, key }, (_, response) => response.end(JSON.stringify(SECRET))).listen(
      0,
      "localhost",
    );
    onTestFinished(() => other.close().closeAllConnections());
    await once(other, "listening");
    vi.stubEnv("KUBERNETES_SERVICE_PORT", String((other.address() as AddressInfo).port));
    const caFile = join(directory.path, SERVICE_ACCOUNT, "ca.crt");

    await writeFile(caFile, cluster.certPem);
    await expect(api.get(SECRETS)).resolves.toEqual(SECRET);
    await writeFile(caFile, sibling.certPem);
    await expectUntrusted(api.get(SECRETS));
  });

  it.each([
    ["does not respond", () => undefined],
    ["stalls in the middle of a response", (write: (text: string) => void) => write("{")],
  ])("times out when the server %s, and then uses a new connection", async (_, begin) => {
    api = await connect(200);
    server.intercept = (_request, response) => {
      begin((text) => void response.writeHead(200).write(text));
      return true;
    };
    await expect(api.get(SECRETS)).rejects.toMatchObject({ code: "kubernetes_unreachable" });
    server.intercept = () => false;
    await expect(api.create(SECRETS, SECRET)).resolves.toMatchObject(SECRET);
    expect(server.connections()).toBe(2);
  });

  it.each([
    ["500", 500, '{"kind":"Status","message":"etcd is unavailable"}'],
    ["a 404 from a proxy", 404, "page not found"],
    ["429", 429, "Too many requests"],
    ["a body that is not JSON", 200, "<html>"],
    ["an oversized body", 200, `"${"x".repeat(1_048_576)}"`],
  ])("reports kubernetes_unreachable for %s", async (_, status, body) => {
    server.intercept = (_request, response) => {
      response.writeHead(status).end(body);
      return true;
    };
    await expect(api.get(SECRETS)).rejects.toMatchObject({ code: "kubernetes_unreachable" });
  });

  describe("when the server behind the open connections fails, and new connections reach a healthy one", () => {
    const read = (): Promise<unknown> => api.get(`${SECRETS}/app`);

    /** Opens three connections, and from then on passes their responses to `respond`. */
    async function failOpenConnections(respond: (response: ServerResponse) => unknown): Promise<Set<Socket>> {
      await api.create(SECRETS, SECRET);
      const sockets = new Set<Socket>();
      server.queueMs = LATENCY_MS;
      server.intercept = ({ socket }) => {
        sockets.add(socket);
        return false;
      };
      await Promise.all([read(), read(), read()]);
      expect(sockets.size).toBe(3);
      server.intercept = ({ socket }, response) => {
        if (sockets.has(socket)) setTimeout(() => respond(response), LATENCY_MS);
        return sockets.has(socket);
      };
      return sockets;
    }

    it.each<[string, (response: ServerResponse) => unknown]>([
      ["404", (response) => response.writeHead(404).end(STATUS)],
      ["429", (response) => response.writeHead(429).end("Too many requests")],
      ["500", (response) => response.writeHead(500).end(STATUS)],
      ["a body that is not JSON", (response) => response.end("<html>")],
      ["JSON that is not a Kubernetes object", (response) => response.end("{}")],
      ["a reset", (response) => response.destroy()],
      ["a timeout", () => {}],
    ])("closes all of them after %s, and keeps the next one", async (name, respond) => {
      if (name === "a timeout") api = await connect(1_000);
      const sockets = await failOpenConnections(respond);
      await expect(read()).rejects.toThrow(`GET ${SECRETS}/app: `);
      await expect(read()).resolves.toMatchObject(SECRET);
      await expect(read()).resolves.toMatchObject(SECRET);
      expect(server.connections()).toBe(4);
      await expect.poll(() => [...sockets].filter(({ destroyed }) => !destroyed)).toHaveLength(0);
    });

    it.each([401, 403, 429])("repeats a request on a new connection after %i", async (status) => {
      await failOpenConnections((response) => response.writeHead(status, { "retry-after": "0.05" }).end(STATUS));
      await expect(read()).resolves.toMatchObject(SECRET);
      expect(server.connections()).toBe(4);
    });

    it("lets a request in flight finish, but does not reuse its connection", async () => {
      const responses: ServerResponse[] = [];
      await failOpenConnections((response) => responses.push(response) > 1 && response.writeHead(500).end(STATUS));
      const inFlight = read();
      await expect.poll(() => responses).toHaveLength(1);
      await expect(read()).rejects.toThrow("500");
      responses[0]?.end(JSON.stringify(SECRET));
      await expect(inFlight).resolves.toEqual(SECRET);
      await expect(read()).resolves.toMatchObject(SECRET);
    });
  });

  it("hedges an unanswered request on a new connection", async () => {
    await api.create(SECRETS, SECRET);
    let requests = 0;
    server.intercept = () => (requests += 1) === 1;
    await expect(api.get(`${SECRETS}/app`)).resolves.toMatchObject(SECRET);
    expect(requests).toBe(2);
    expect(server.connections()).toBe(2);
  });

  it("honors Retry-After from a terminating server, and retries on a new connection", async () => {
    const refusedAt: number[] = [];
    server.intercept = (_request, response) => {
      if (refusedAt.push(performance.now()) > 1) return false;
      response.writeHead(429, { "retry-after": "1", connection: "close" }).end("The apiserver is shutting down.\n");
      return true;
    };
    await expect(api.create(SECRETS, SECRET)).resolves.toMatchObject(SECRET);
    const [first = 0, second = 0] = refusedAt;
    expect(second - first).toBeGreaterThan(990);
    expect(server.connections()).toBe(2);
  });

  it("reports the server's message if Retry-After exceeds the timeout", async () => {
    let requests = 0;
    server.intercept = (_request, response) => {
      requests += 1;
      response.writeHead(429, { "retry-after": "60" }).end("The apiserver is shutting down.\n");
      return true;
    };
    await expect(api.get(SECRETS)).rejects.toMatchObject({
      code: "kubernetes_unreachable",
      message: `GET ${SECRETS}: 429, The apiserver is shutting down.`,
    });
    expect(requests).toBe(1);
  });

  describe("a background read", () => {
    const read = (): Promise<unknown> => api.get(`${SECRETS}/app`, { isBackground: true });
    let [nowMs, requests] = [0, 0];

    function refuse(status: number, headers = {}): void {
      server.intercept = (_request, response) => {
        requests += 1;
        response.writeHead(status, headers).end(STATUS);
        return true;
      };
    }

    beforeEach(async () => {
      await api.create(SECRETS, SECRET);
      [nowMs, requests] = [0, 0];
      vi.spyOn(performance, "now").mockImplementation(() => nowMs);
    });

    it.each([
      [429, {}, 3_000],
      [429, { "retry-after": "1" }, 3_000],
      [429, { "retry-after": "32" }, 32_000],
      [429, { "retry-after": "86400" }, 60_000],
      [500, {}, 3_000],
      [503, { "retry-after": "8" }, 8_000],
    ])("is not sent again after %i with %j until %i ms have passed", async (status, headers, pauseMs) => {
      refuse(status, headers);
      await expect(read()).rejects.toThrow(`${status}, refused`);
      nowMs = pauseMs - 1;
      await expect(read()).rejects.toThrow(`${status}, refused`);
      expect(requests).toBe(1);
      server.intercept = () => false;
      nowMs = pauseMs;
      await expect(read()).resolves.toMatchObject(SECRET);
    });

    it("pauses after a broken connection, but does not delay other requests", async () => {
      server.intercept = (_request, response) => Boolean(response.destroy());
      await expect(read()).rejects.toMatchObject({ code: "kubernetes_unreachable" });
      server.intercept = () => false;
      await expect(api.get(`${SECRETS}/app`)).resolves.toMatchObject(SECRET);
      await expect(read()).rejects.toMatchObject({ code: "kubernetes_unreachable" });
    });

    it.each([429, 500])("leaves its connection after only some responses with %i", async (status) => {
      refuse(status);
      const connections = [];
      for (const draw of [0.9, 0.3, 0.1, 0.9]) {
        vi.spyOn(Math, "random").mockReturnValue(draw);
        await expect(read()).rejects.toThrow("refused");
        connections.push(server.connections());
        nowMs += 3_000;
      }
      expect(connections).toEqual([1, 1, 1, 2]);
    });

    it("is not hedged", async () => {
      server.queueMs = KUBERNETES_HEDGE_DELAY_MS + 200;
      await expect(read()).resolves.toMatchObject(SECRET);
      expect(server.connections()).toBe(1);
    });
  });

  it.each(["token", "ca.crt", "namespace"])("explains how to mount a missing service account %s", async (name) => {
    await rm(join(directory.path, SERVICE_ACCOUNT, name));
    const failure = connect();
    await expect(failure).rejects.toMatchObject({ code: "kubernetes_unreachable" });
    await expect(failure).rejects.toThrow(`is missing ${name}.`);
    await expect(failure).rejects.toThrow(/automountServiceAccountToken: true.*projected volume/u);
  });

  it("fails if the connection is refused, and outside a pod", async () => {
    await server.close();
    await expect(api.get(SECRETS)).rejects.toThrow(/ECONNREFUSED/u);
    const outside = connectToKubernetes({ timeoutMs: 1_000, root: join(directory.path, "elsewhere") });
    await expect(outside).rejects.toMatchObject({ code: "kubernetes_unreachable" });
  });
});
