/** The lock API's defenses: foreign hosts, invalid methods and bodies, slow and numerous clients, and shutdown. */
import { once } from "node:events";
import { link, lstat, rename, writeFile } from "node:fs/promises";
import { IncomingMessage } from "node:http";
import { createServer, Socket } from "node:net";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { readJson } from "../../src/adapters/api/body.ts";
import { startLockApi } from "../../src/adapters/api/server.ts";
import { HTTP_CLOSE_GRACE_MS, MAX_BODY_BYTES } from "../../src/base/limits.ts";
import { createFakeApplication } from "../support/fake-application.ts";
import { sendRequest as askAt, eventually, json, openRawConnection } from "../support/http.ts";
import { startApiFixture } from "../support/lock-api.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { assertSafety } from "../support/violation.ts";

const GET = "GET /leader HTTP/1.1\r\nHost: localhost\r\n\r\n";
const POLL = "GET /leader?index=0&wait=300s HTTP/1.1\r\nHost: localhost\r\n\r\n";

function pollAs(client: string): string {
  return GET.replace("/leader", `/leader?client=${client}`);
}

/** A slow machine can explain another error, but not a success. */
function expectForbidden(status: number, request: string): void {
  assertSafety(() => expect(status, request).toBeGreaterThanOrEqual(400));
  expect(status, request).toBe(403);
}

describe("Host and Origin", () => {
  it.each(["/leader", "/cluster", "/resign", "/nowhere"])("rejects %s with a foreign Host", async (path) => {
    const { application, request: send } = await startApiFixture();
    application.hold(7);
    const method = path === "/resign" ? "POST" : "GET";
    for (const host of ["evil.example", "evil.example:4040", "127.0.0.1.evil.example", "localhost.evil.example"]) {
      const response = await send({ path, method, headers: { host } });
      expectForbidden(response.status, host);
      expect(json(response)).toMatchObject({ error: { code: "host_forbidden" } });
    }
    expect(application.leader().isLeader).toBe(true);
    for (const host of ["localhost", "LOCALHOST:4040", "localhost.:1", "127.0.0.1", "127.8.9.10:80", "[::1]:4040"]) {
      expect((await send({ path: "/leader", headers: { host } })).status, host).toBe(200);
    }
  });

  it("rejects a request without Host, or whose absolute target has a foreign host", async () => {
    const { api } = await startApiFixture();
    for (const request of [
      "GET /leader HTTP/1.0\r\n\r\n",
      "GET /leader HTTP/1.1\r\nConnection: close\r\n\r\n",
      "GET /leader HTTP/1.1\r\nHost:\r\nConnection: close\r\n\r\n",
      "GET http://evil.example/leader HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n",
    ]) {
      expect(await (await openRawConnection(api.port, request)).ended(), request).toMatch(/^HTTP\/1\.1 403 /);
    }
    const absolute = "GET http://localhost:1/leader HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    expect(await (await openRawConnection(api.port, absolute)).ended()).toMatch(/503 .*"isLeader":false/s);
  });

  it("rejects cross-origin requests and sends no CORS headers", async () => {
    const { application, api, request: send } = await startApiFixture();
    application.hold(7);
    const own = `127.0.0.1:${api.port}`;
    for (const origin of [
      "https://evil.example",
      "null",
      "file://",
      "http://localhost:3000",
      `https://${own}`,
      "http://",
    ]) {
      const response = await send({ path: "/resign", method: "POST", headers: { origin } });
      expectForbidden(response.status, origin);
      expectForbidden((await send({ path: "/leader", headers: { origin } })).status, origin);
    }
    expect(application.leader().isLeader).toBe(true);
    const preflight = await send({ path: "/resign", method: "OPTIONS", headers: { origin: `http://${own}` } });
    expect(preflight.status).toBe(405);
    const response = await send({ path: "/leader?index=0", headers: { origin: `http://${own}` } });
    expect(response.status).toBe(200);
    for (const { headers } of [preflight, response]) {
      expect(Object.keys(headers).filter((name) => name.startsWith("access-control") || name === "etag")).toEqual([]);
      expect(headers).not.toHaveProperty("x-powered-by");
    }
  });
});

describe("paths and methods", () => {
  it.each([
    ["/", "GET, HEAD"],
    ["/leader", "GET, HEAD"],
    ["/holder", "GET, HEAD"],
    ["/extend", "POST"],
    ["/fail", "POST"],
    ["/watch", "GET"],
    ["/cluster", "GET, HEAD"],
    ["/history", "GET, HEAD"],
    ["/resign", "POST"],
    ["/eligibility", "GET, HEAD, PUT"],
    ["/priority", "GET, HEAD, PUT"],
    ["/program", "PUT"],
    ["/relay", "PUT"],
    ["/workload", "PUT"],
  ])("%s accepts %s and responds with 405 to any other method", async (path, allowed) => {
    const { application, request: send } = await startApiFixture();
    application.hold(7);
    for (const method of ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE"]) {
      if (allowed.split(", ").includes(method)) continue;
      const response = await send({ path, method });
      expect(response.status, method).toBe(405);
      expect(response.headers.allow).toBe(allowed);
      if (method !== "HEAD") expect(json(response)).toMatchObject({ error: { code: "method_not_allowed" } });
    }
    expect(application.leader()).toMatchObject({ isLeader: true, index: 1 });
  });

  it.each(["/nowhere", "/leader/", "/LEADER", "/leader/x", "//leader", "/%6Ceader", "/__proto__", "/watch%00"])(
    "responds with 404 to %s",
    async (path) => {
      const { request: send } = await startApiFixture();
      const response = await send(path);
      expect(response.status).toBe(404);
      expect(json(response)).toMatchObject({ error: { code: "not_found" } });
    },
  );
});

describe("bodies", () => {
  const asJson = { "content-type": "application/json" };

  it.each([
    ["text/plain", '{"to":"app-2"}', "body_not_json"],
    ["application/x-www-form-urlencoded", "to=app-2", "body_not_json"],
    ["text/plain", " ", "body_not_json"],
    ["application/jsonp", "{}", "body_not_json"],
    ["application/json", "{", "body_not_json"],
    ["application/json", Buffer.from([0x22, 0xff, 0x22]), "body_not_json"],
    ["application/json", "[]", "body_invalid"],
    ["application/json", '"app-2"', "body_invalid"],
    ["application/json", "null", "body_invalid"],
    ["application/json", '{"to":7}', "body_invalid"],
    ["application/json", '{"token":"41"}', "body_invalid"],
    ["application/json", '{"token":0}', "body_invalid"],
    ["application/json", '{"token":1.5}', "body_invalid"],
    ["application/json", '{"token":9007199254740992}', "body_invalid"],
    ["application/json", '{"to":""}', "body_invalid"],
    ["application/json", `{"to":"${"a".repeat(254)}"}`, "body_invalid"],
    ["application/json", '{"target":"app-2"}', "body_invalid"],
  ])("POST /resign rejects %s %s", async (type, body, code) => {
    const { application, request: send } = await startApiFixture();
    application.hold(7);
    const response = await send({ path: "/resign", method: "POST", headers: { "content-type": type }, body });
    expect(response.status).toBe(400);
    expect(json(response)).toMatchObject({ error: { code } });
    expect(application.leader().isLeader).toBe(true);
  });

  it.each(["", "{}", '{"priority":"5"}', '{"priority":-1}', '{"priority":101}', '{"priority":1.5}', "5"])(
    "PUT /priority rejects %j and names the range",
    async (body) => {
      const { application, request: send } = await startApiFixture();
      application.setPriority(7);
      const response = await send({ path: "/priority", method: "PUT", headers: asJson, body });
      expect(response.status).toBe(400);
      expect(JSON.stringify(json(response))).toMatch(/body_invalid.*from 0 to 100/);
      expect(application.priority()).toBe(7);
    },
  );

  it.each(["", "{}", '{"eligible":"false"}', '{"eligible":0}', '{"eligible":false,"x":1}', "false"])(
    "PUT /eligibility rejects %j",
    async (body) => {
      const { application, request: send } = await startApiFixture();
      const response = await send({ path: "/eligibility", method: "PUT", headers: asJson, body });
      expect(response.status).toBe(400);
      expect(json(response)).toMatchObject({ error: { code: "body_invalid" } });
      expect(application.eligible()).toBe(true);
    },
  );

  it("rejects compressed and oversized bodies, with or without Content-Length, and stays usable", async () => {
    const { api, request: send } = await startApiFixture();
    const encoded = { ...asJson, "content-encoding": "gzip" };
    expect((await send({ path: "/resign", method: "POST", headers: encoded, body: "x" })).status).toBe(400);
    const large = JSON.stringify({ to: "a".repeat(MAX_BODY_BYTES) });
    const announced = await send({ path: "/resign", method: "POST", headers: asJson, body: large });
    expect(announced.status).toBe(413);
    expect(json(announced)).toMatchObject({ error: { code: "body_too_large" } });
    const client = await openRawConnection(
      api.port,
      "POST /resign HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n",
    );
    client.socket.write(`${large.length.toString(16)}\r\n${large}\r\n`);
    // The rest of the body is discarded, and the connection serves the next request.
    client.socket.write(`2000\r\n${"b".repeat(0x2000)}\r\n0\r\n\r\n${GET}`);
    await client.until(/^HTTP\/1\.1 413 .*body_too_large.*503 Service Unavailable/s);
    client.socket.destroy();
  });
});

it("responds to a URL that the router cannot parse", async () => {
  const { api, faults } = await startApiFixture();
  const client = await openRawConnection(api.port, GET.replace("/leader", "ws://[localhost/leader"));
  expect(await client.until(/\}\}$/)).toMatch(/^HTTP\/1\.1 404 .*not_found/s);
  expect(faults).toEqual([]);
});

describe("readJson", () => {
  it("does not mistake the unread body of a closed connection for an empty body", async () => {
    const req = new IncomingMessage(new Socket().destroy());
    req.headers = { "content-length": "14" };
    await expect(readJson(req)).rejects.toMatchObject({ code: "body_not_json" });
  });
});

describe("connection limits", () => {
  it("times out an incomplete request, but not a long poll or a watch", async () => {
    const { api } = await startApiFixture({
      settings: { headersTimeout: 40, requestTimeout: 80, connectionsCheckingInterval: 10 },
    });
    const dripping = await startApiFixture({
      settings: { headersTimeout: 40, requestTimeout: 60_000, connectionsCheckingInterval: 10 },
    });
    const poll = await openRawConnection(api.port, POLL);
    const watcher = await openRawConnection(api.port, "GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n");
    const body = await openRawConnection(
      api.port,
      "POST /resign HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n{",
    );
    const headers = await openRawConnection(dripping.api.port, "GET /leader HTTP/1.1\r\nHost: loc");
    const idle = await openRawConnection(api.port);
    await Promise.all([headers.ended(), body.ended(), idle.ended()]);
    expect(poll.socket.closed).toBe(false);
    expect(watcher.socket.closed).toBe(false);
    poll.socket.destroy();
    watcher.socket.destroy();
  });

  it("closes idle connections after the keep-alive timeout", async () => {
    const { api } = await startApiFixture({ settings: { keepAliveTimeout: 30 } });
    const client = await openRawConnection(api.port, GET);
    expect(await client.ended()).toContain("Connection: keep-alive");
  });

  it.each([
    { clientTimeoutsMs: [20_000, 4_000], seconds: 65 },
    { clientTimeoutsMs: [3_600_000, 4_000], seconds: 3_605 },
    { clientTimeoutsMs: [20_000, 90_000.5], seconds: 95 },
    { clientTimeoutsMs: [0, 4_000], seconds: 24 * 86_400 },
  ])("keeps a connection for $seconds s with the timeouts $clientTimeoutsMs", async ({ clientTimeoutsMs, seconds }) => {
    const application = createFakeApplication();
    const options = { host: "127.0.0.1", port: 0, socketPath: null, clientTimeoutsMs };
    const api = await startLockApi({ application, overview: application, features: [], ...options, onFault: () => {} });
    onTestFinished(() => api.close());

    const client = await openRawConnection(api.port, GET);
    expect(await client.until(/isLeader/)).toContain(`Keep-Alive: timeout=${seconds}\r\n`);
  });

  it("evicts a leaked connection from the Unix socket", async () => {
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const path = join(directory.path, "api.sock");
    const { faults } = await startApiFixture({ maxConnections: 2 }, path);

    const leaked = Array.from({ length: 3 }, () => new Socket().connect(path));
    await Promise.any(leaked.map((socket) => once(socket, "close")));
    expect(faults).toMatchObject([{ code: "http_too_many" }]);
    for (const socket of leaked) socket.destroy();
  });

  it.each([
    { leak: "no request", requestOf: () => "", polls: 1 },
    { leak: "an incomplete request", requestOf: () => "GET /leader HT", polls: 1 },
    { leak: "no client ID", requestOf: () => GET, polls: 1 },
    { leak: "one client ID", requestOf: () => pollAs("leaker"), polls: 1 },
    { leak: "a new client ID each", requestOf: (at: number) => pollAs(`leaker-${at}`), polls: 2 },
  ])(
    "evicts leaked connections with $leak, and spares a silent client and a long poll",
    async ({ requestOf, polls }) => {
      const { api, application, request: send, faults } = await startApiFixture({ maxConnections: 8 });
      const poll = await openRawConnection(api.port, POLL);
      const worker = await openRawConnection(api.port, pollAs("worker").repeat(polls));
      await Promise.all([worker.until(/503/), eventually(() => application.listeners() === 1)]);

      const leaked: Socket[] = [];
      while (leaked.length < 20) {
        const request = requestOf(leaked.length);
        const connection = await openRawConnection(api.port, request);
        if (request.endsWith("\n")) await connection.until(/503/);
        leaked.push(connection.socket);
      }

      expect((await send("/leader")).status).toBe(503);
      expect(faults[0]).toMatchObject({ code: "http_too_many" });
      await eventually(() => leaked[0]?.closed === true);
      expect([worker.socket.closed, poll.socket.closed]).toEqual([false, false]);
      for (const socket of [...leaked, worker.socket, poll.socket]) socket.destroy();
    },
  );

  it("responds while a thousand idle connections are open", async () => {
    const { api, request: send } = await startApiFixture();
    const idleClients = await Promise.all(Array.from({ length: 1_000 }, () => openRawConnection(api.port)));
    expect((await send("/leader")).status).toBe(503);
    expect((await send("/cluster")).status).toBe(200);
    for (const client of idleClients) client.socket.destroy();
  });
});

describe("a client that has disconnected", () => {
  it("has its resignation ignored, because it may have polled again since", async () => {
    const { application, api, request: send } = await startApiFixture();
    const resignations: unknown[] = [];
    application.onResign(async (to) => void resignations.push(to));
    // This first request loads the code.
    await send({ path: "/resign", method: "POST" });
    const { socket } = await openRawConnection(api.port);
    socket.write('POST /resign HTTP/1.1\r\nHost: localhost\r\nContent-Length: 14\r\n\r\n{"to":"app-2"}');
    socket.destroy();
    for (let sent = 0; sent < 5; sent += 1) await send("/leader");
    expect(resignations).toEqual([null]);
  });
});

describe("close", () => {
  it("completes waiting requests with the current state, finishes pending responses and frees the port", async () => {
    const { application, api } = await startApiFixture();
    const gate = Promise.withResolvers<void>();
    let isCalled = false;
    application.onResign(() => {
      isCalled = true;
      return gate.promise;
    });
    const poll = await openRawConnection(api.port, POLL);
    const watcher = await openRawConnection(api.port, "GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n");
    const idle = await openRawConnection(api.port, GET);
    const resign = await openRawConnection(
      api.port,
      "POST /resign HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n",
    );
    await Promise.all([watcher.until(/id: 0\n/), idle.until(/503/), eventually(() => isCalled)]);
    expect(application.listeners(), "one listener per waiting request").toBe(2);
    const closed = api.close();
    expect(await poll.ended()).toMatch(/^HTTP\/1\.1 503 .*"index":0,"client":null,"leaseMs":1636,"address":[^}]+\}$/s);
    expect(await watcher.ended()).toMatch(/\r\n0\r\n\r\n$/);
    await idle.ended();
    expect(application.listeners()).toBe(0);
    const startMs = performance.now();
    gate.resolve();
    expect(await resign.ended()).toMatch(/^HTTP\/1\.1 200 OK/);
    await closed;
    // The connection is keep-alive, but is closed as soon as the response is sent.
    expect(performance.now() - startMs).toBeLessThan(HTTP_CLOSE_GRACE_MS / 2);
    await expect(askAt({ port: api.port, path: "/leader" })).rejects.toThrow("ECONNREFUSED");
  });

  it("destroys connections that do not finish within the grace period", async () => {
    const { application, api } = await startApiFixture();
    let isCalled = false;
    application.onResign(() => {
      isCalled = true;
      return new Promise(() => {});
    });
    const resign = await openRawConnection(
      api.port,
      "POST /resign HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n",
    );
    await eventually(() => isCalled);
    await api.close();
    expect(await resign.ended()).toBe("");
  });
});

describe("listening", () => {
  let directory: TemporaryDirectory;
  beforeEach(async () => {
    directory = await createTemporaryDirectory();
  });
  afterEach(() => directory.remove());

  const start = (port: number, socketPath: string | null) => {
    const application = createFakeApplication();
    const where = { host: "127.0.0.1", port, socketPath };
    return startLockApi({ application, overview: application, features: [], ...where, onFault: () => {} });
  };

  it("reports the port that is unavailable", async () => {
    const { api } = await startApiFixture();
    const rejected = start(api.port, null);
    await expect(rejected).rejects.toMatchObject({ code: "listen_failed" });
    await expect(rejected).rejects.toThrow(`cannot listen on 127.0.0.1:${api.port}: `);
  });

  it("serves a Unix socket to every user and for any Host, and does not replace a live socket or a file", async () => {
    const path = join(directory.path, "lock.sock");
    const { api } = await startApiFixture({}, path);
    expect((await lstat(path)).mode & 0o777).toBe(0o666);
    for (const host of ["localhost", "evil.example", "%2Frun%2Flock.sock"]) {
      expect((await askAt({ socketPath: path, path: "/leader", headers: { host } })).status).toBe(503);
      expect((await askAt({ socketPath: path, path: "/cluster", headers: { host } })).status).toBe(200);
    }
    await expect(start(0, path)).rejects.toMatchObject({ code: "listen_failed" });
    expect((await askAt({ socketPath: path, path: "/leader" })).status).toBe(503);
    await api.close();
    await expect(lstat(path)).rejects.toThrow("ENOENT");

    const file = join(directory.path, "a-file");
    await writeFile(file, "mine");
    await expect(start(0, file)).rejects.toMatchObject({ code: "listen_failed" });
    expect((await lstat(file)).size).toBe(4);
  });

  it("replaces the stale socket of a killed process", async () => {
    const path = join(directory.path, "left.sock");
    const killed = createServer().listen(path);
    await once(killed, "listening");
    // Simulate SIGKILL, which leaves the file without a listener. Node would remove it on a normal close.
    await link(path, `${path}.kept`);
    killed.close();
    await rename(`${path}.kept`, path);
    const api = await start(0, path);
    expect((await askAt({ socketPath: path, path: "/leader" })).status).toBe(503);
    await api.close();
  });
});
