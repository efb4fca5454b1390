/** The HTTP API of named locks and shares: responses, long polls, cancellation and validation. */
import { execFileSync } from "node:child_process";
import { connect } from "node:net";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { TenureError } from "../../src/base/errors.ts";
import { MAX_LOCK_NAME_BYTES } from "../../src/base/limits.ts";
import { MAX_CLIENTS_PER_CONNECTION } from "../../src/adapters/api/client-connections.ts";
import { WAITER_NOTIFY_DELAY_MS } from "../../src/adapters/api/long-poll.ts";
import { missingProgram } from "../support/example-worker.ts";
import { eventually, json, openRawConnection } from "../support/http.ts";
import { startApiFixture } from "../support/lock-api.ts";
import { suspendTimers } from "../support/suspend-timers.ts";

const asJson = { "content-type": "application/json" };
const put = (path: string) => ({ method: "PUT", path });

// A poll that must end for another reason would otherwise pass when its wait expires.
beforeEach(() => suspendTimers(30_000));

describe("requesting a named lock", () => {
  it("responds like /leader, with the token and the remaining time as headers", async () => {
    const { request: send } = await startApiFixture();
    const response = await send(put("/locks/report/leader?client=a"));
    const { token, remainingMs } = json(response) as { token: number; remainingMs: number };
    expect(response.status).toBe(200);
    expect(response.headers).toMatchObject({ "fencing-token": `${token}`, "remaining-ms": `${remainingMs}` });
    expect(json(await send(put("/locks/report/leader?client=b")))).toMatchObject({
      reason: "other-process",
      client: "a",
    });
  });

  it("accepts any text as a name, including unencoded slashes", async () => {
    const { request: send, locks } = await startApiFixture();
    const names = ["orders/7", "a b", "Bericht für März", "x/leader", "//", "%", "order#7", "nightly.report:v2?"];
    for (const name of names) {
      for (const path of new Set([encodeURIComponent(name), encodeURI(name).replace("?", "%3F")])) {
        expect((await send(put(`/locks/${path}/leader?client=a`))).status, path).toBe(200);
      }
    }
    expect(locks.list().held.map(({ name }) => name)).toEqual(names);
  });

  it.each([
    ["", false],
    ["&fifo=false", false],
    ["&fifo=true", true],
    ["&fifo=True", true],
    ["&fifo", true],
  ])("requests FIFO order with the query client=a%s: %s", async (query, isFifo) => {
    const { request: send, locks } = await startApiFixture();
    const requestLock = vi.spyOn(locks, "requestLock");
    expect((await send(put(`/locks/orders/7/leader?client=a${query}`))).status).toBe(200);
    expect(requestLock.mock.calls[0]?.[0].isFifo).toBe(isFifo);
  });

  it("holds a long poll until the client acquires the lock", async () => {
    const { request: send, locks } = await startApiFixture();
    locks.assignTo("report", "app-2");
    const first = json(await send(put("/locks/report/leader?client=a"))) as { index: number };
    const waiting = send(put(`/locks/report/leader?client=a&index=${first.index}&wait=1m`));
    locks.assignTo("report", null);
    expect((await waiting).status).toBe(200);
  });

  it("reports a grant immediately, and a change between other holders after a delay", async () => {
    const { request: send, locks } = await startApiFixture();
    locks.assignTo("report", "app-2");
    let { index } = json(await send(put("/locks/report/leader?client=a"))) as { index: number };
    const wait = () => send(put(`/locks/report/leader?client=a&index=${index}&wait=1m`));
    const startedAt = performance.now();
    locks.assignTo("report", "app-3");
    const response = await wait();
    expect(performance.now() - startedAt).toBeGreaterThanOrEqual(WAITER_NOTIFY_DELAY_MS - 1);
    expect(json(response)).toMatchObject({ isLeader: false, name: "app-3" });
    ({ index } = json(response) as { index: number });
    const waiting = wait();
    locks.assignTo("report", "app-2");
    locks.assignTo("report", null);
    expect((await waiting).status).toBe(200);
  });

  it("delays the response until the lock's status is known", async () => {
    const { request: send, locks } = await startApiFixture();
    locks.setUnknown("no-quorum");
    const waiting = send(put("/locks/report/leader?client=a&try=1m"));
    const started = performance.now();
    expect(json(await send(put("/locks/report/leader?client=b&try=50ms")))).toMatchObject({ reason: "no-quorum" });
    expect(performance.now() - started).toBeGreaterThanOrEqual(49);
    locks.assignTo("report", "app-2");
    locks.setUnknown(null);
    const response = await waiting;
    expect([response.status, json(response)]).toEqual([503, expect.objectContaining({ name: "app-2" })]);
    expect(locks.calls, "a try-lock does not stay in the queue").toContain("a cancels report");
  });

  it("does not acquire the lock on GET", async () => {
    const { request: send, locks } = await startApiFixture();
    expect(json(await send("/locks/report/leader"))).toMatchObject({ isLeader: false, reason: "free" });
    expect(locks.list().held).toEqual([]);
  });

  it("ends a long poll with the current status when the sidecar stops", async () => {
    const { request: send, api, locks } = await startApiFixture();
    locks.assignTo("report", "app-2");
    const { index } = json(await send(put("/locks/report/leader?client=a"))) as { index: number };
    const waiting = send(put(`/locks/report/leader?client=a&index=${index}&wait=1m`));
    await expect.poll(() => locks.calls.length).toBeGreaterThan(1);
    await api.close();
    expect((await waiting).status).toBe(503);
  });
});

const KINDS = [
  { kind: "a lock", name: "report", request: (query: string) => put(`/locks/report/leader?${query}`) },
  {
    kind: "a share",
    name: "orders",
    request: (query: string) => ({ ...put(`/shares/orders?${query}`), headers: asJson, body: '{"of":8}' }),
  },
];

it.each(KINDS)("$kind is not granted without a client ID, because two processes would hold it", async ({ request }) => {
  const { request: send, locks } = await startApiFixture();
  const response = await send(request(""));
  const error = { code: "query_invalid", message: expect.stringContaining("send ?client=ID") as unknown };
  expect([response.status, json(response)]).toMatchObject([400, { error }]);
  expect(locks.calls).toEqual([]);
});

it("advises a client ID that differs between the background workers of one script", async (context) => {
  context.skip(missingProgram(["od", "tr"]) !== null, "needs od and tr");
  const { request: send } = await startApiFixture();
  const { error } = json(await send(put("/locks/a/leader"))) as { error: { message: string } };
  const advice = error.message.slice(error.message.lastIndexOf("ID="));

  const script = `worker() { ${advice}; echo "$ID"; }; worker & worker; wait`;
  const ids = execFileSync("sh", ["-c", script], { encoding: "utf8" }).trim().split("\n");
  expect(new Set(ids).size).toBe(2);
  for (const id of ids) expect((await send(put(`/locks/a/leader?client=${id}`))).status).not.toBe(400);
});

describe.each(KINDS)("a pending request for $kind that is refused later", ({ name, request }) => {
  it.each(["a notification", "its timeout", "shutdown"])("receives too_many_locks on %s", async (trigger) => {
    const { request: send, api, locks, faults } = await startApiFixture();
    locks.setUnknown("no-quorum");
    const subscribe = locks.trackWait.bind(locks);
    locks.trackWait = (lockRequest, notify) => {
      locks.failWith(new TenureError("too_many_locks", "the table is full"));
      if (trigger === "a notification") setImmediate(() => locks.assignTo(name, "app-2"));
      return subscribe(lockRequest, notify);
    };
    const pending = send(request(`client=a&index=1&wait=${trigger === "its timeout" ? "10ms" : "5m"}`));
    if (trigger === "shutdown") {
      await expect.poll(() => locks.calls).toHaveLength(1);
      await api.close();
    }
    const response = await pending;
    expect([response.status, json(response)]).toMatchObject([503, { error: { code: "too_many_locks" } }]);
    expect(faults).toEqual([]);
  });
});

describe.each(KINDS)("a long poll for $kind with an index above the current one", ({ name, request }) => {
  const query = `client=a&index=${Number.MAX_SAFE_INTEGER}&wait=5m`;

  it("returns at the next change, as for /leader", async () => {
    const { request: send, locks } = await startApiFixture();
    locks.assignTo(name, "app-2");
    const subscribe = locks.trackWait.bind(locks);
    locks.trackWait = (lockRequest, notify) => {
      setImmediate(() => locks.assignTo(name, "app-3"));
      return subscribe(lockRequest, notify);
    };
    // A watcher polls the lock, because the response to a queued client is delayed in any case.
    const poll = { ...request(query), ...(name === "report" && { method: "GET" }) };
    expect(json(await send(poll))).toMatchObject({ index: 3 });
  });

  it("returns immediately if the request itself is granted", async () => {
    const { request: send } = await startApiFixture();
    expect((await send(request(query))).status).toBe(200);
  });
});

describe("a client that stops waiting", () => {
  it.each([
    ["index=2&wait=5m", "a is suspended for report"],
    ["try=5m", "a cancels report"],
  ])("by closing the connection of a request with %s is reported", async (query, report) => {
    const { api, locks } = await startApiFixture();
    locks.assignTo("report", "app-2");
    locks.setUnknown("no-quorum");
    const socket = connect(api.port, "127.0.0.1");
    socket.write(`PUT /locks/report/leader?client=a&${query} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    // A long poll repeats its request after WAITER_NOTIFY_DELAY_MS.
    const reports = (): string[] => locks.calls.filter((call) => call !== "a requests report");
    await expect.poll(() => locks.calls).toContain("a requests report");
    expect(reports()).toEqual([]);
    socket.destroy();
    await expect.poll(reports).toEqual([report]);
  });

  it("because its long poll has timed out is suspended, unless it holds the lock", async () => {
    const { request: send, locks } = await startApiFixture();
    const { index } = json(await send(put("/locks/report/leader?client=a"))) as { index: number };
    for (const client of ["a", "b"]) await send(put(`/locks/report/leader?client=${client}&index=${index}&wait=10ms`));
    expect(locks.calls.filter((each) => each.includes("suspended"))).toEqual(["b is suspended for report"]);
  });

  it("because the limit of waiters is reached is suspended", async () => {
    const { request: send, locks } = await startApiFixture({ maxLockWaiters: 0 });
    locks.assignTo("report", "app-2");
    const response = await send(put("/locks/report/leader?client=a&index=2&wait=10ms"));
    expect(json(response)).toMatchObject({ error: { code: "too_many_waiters" } });
    expect(locks.calls).toContain("a is suspended for report");
  });
});

describe("pending requests for named locks", () => {
  it("do not count toward the limit for long polls of /leader", async () => {
    const { request: send, locks } = await startApiFixture({ maxWaiters: 1, maxLockWaiters: 1 });
    locks.assignTo("report", "app-2");
    const pending = send(put("/locks/report/leader?client=a&index=2&wait=5m"));
    await expect.poll(() => locks.calls).toContain("a requests report");
    const refused = await send(put("/locks/report/leader?client=b&index=2&wait=10ms"));
    expect(json(refused)).toMatchObject({ error: { code: "too_many_waiters" } });
    expect(json(await send("/leader?index=999999&wait=10ms"))).toMatchObject({ isLeader: false });
    locks.assignTo("report", null);
    expect((await pending).status).toBe(200);
  });
});

describe("a connection that carries many client names", () => {
  it("keeps only the most recently used ones connected", async () => {
    const { api, locks } = await startApiFixture();
    const connected = new Set<string>();
    locks.trackConnection = (client) => {
      connected.add(client);
      return () => void connected.delete(client);
    };
    const connection = await openRawConnection(api.port);
    const { socket } = connection;
    const others = Array.from({ length: 2 * MAX_CLIENTS_PER_CONNECTION }, (_, at) => `c${at}`);
    for (const [at, client] of others.flatMap((other) => ["steady", other]).entries()) {
      socket.write(`PUT /locks/lock-${at}/leader?client=${client} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
      await connection.until(new RegExp(`"token":${71 + at},`, "u"));
    }
    expect([...connected]).toEqual(["steady", ...others.slice(1 - MAX_CLIENTS_PER_CONNECTION)]);
    socket.destroy();
    await expect.poll(() => connected.size).toBe(0);
  });
});

describe("releasing a named lock", () => {
  it("requires the holder's client ID and token", async () => {
    const { request: send, locks } = await startApiFixture();
    const { token } = json(await send(put("/locks/report/leader?client=a"))) as { token: number };
    const resign = (client: string, body: object) =>
      send({
        method: "POST",
        path: `/locks/report/resign?client=${client}`,
        headers: asJson,
        body: JSON.stringify(body),
      });
    expect((await resign("b", {})).status).toBe(409);
    expect((await resign("a", { token: token - 1 })).status).toBe(409);
    expect(json(await resign("a", { token, keepMs: 20_000 }))).toEqual({ released: true });
    expect(locks.calls).toContain("a releases report, kept for 20000 ms");
  });
});

describe("an invalid request", () => {
  it.each([
    ["a name that is too long", put(`/locks/${"ä".repeat(MAX_LOCK_NAME_BYTES / 2)}x/leader`), "lock_invalid"],
    ["no name", put("/locks//leader"), "lock_invalid"],
    ["a control character", put("/locks/a%00b/leader"), "lock_invalid"],
    ["a broken encoding", put("/locks/100%/leader"), "lock_invalid"],
    ["a duration without a unit", put("/locks/a/leader?client=a&try=10"), "query_invalid"],
    ["a flag that is neither true nor false", put("/locks/a/leader?client=a&fifo=maybe"), "query_invalid"],
    ["a try-lock combined with an index", put("/locks/a/leader?client=a&try=10s&index=1"), "query_invalid"],
    ["an invalid client ID", put("/locks/a/leader?client=a%20b"), "query_invalid"],
    ["an unknown action", put("/locks/a/transfer"), "not_found"],
    ["an unsupported method", { method: "DELETE", path: "/locks/a/leader" }, "method_not_allowed"],
    [
      "a page of another origin",
      { ...put("/locks/a/leader"), headers: { origin: "http://evil.example" } },
      "host_forbidden",
    ],
  ])("with %s is rejected with a specific error code", async (_what, request, code) => {
    const { request: send, faults } = await startApiFixture();
    const path = encodeURI(request.path).replaceAll("%25", "%");
    expect(json(await send({ ...request, path }))).toMatchObject({ error: { code } });
    expect(faults).toEqual([]);
  });
});

describe("requesting a share", () => {
  const putJson = (path: string, body: string) => ({ method: "PUT", path, headers: asJson, body });

  it("responds with all locks of the client, and the remaining time as a header", async () => {
    const bench = await startApiFixture();
    const response = await bench.request(putJson("/shares/orders?client=a", '{"of":64}'));
    expect(response.status).toBe(200);
    expect(json(response)).toMatchObject({ locks: [{ name: "orders/0", wanted: false }], reason: "holder" });
    expect(response.headers["remaining-ms"]).toBe(`${(json(response) as { remainingMs: number }).remainingMs}`);
    expect((await bench.request(putJson("/shares/a%2Fb%20c?client=a", '{"of":1}'))).status).toBe(200);
    expect(bench.locks.calls).toEqual(["a requests orders/ of 64", "a requests a/b c/ of 1"]);
  });

  it("supports long polling with index and wait", async () => {
    const { request: send, locks } = await startApiFixture();
    const { index } = json(await send(putJson("/shares/orders?client=a", '{"of":64}'))) as { index: number };
    const waiting = send(putJson(`/shares/orders?client=a&index=${index}&wait=1m`, '{"of":64}'));
    await expect.poll(() => locks.calls.length).toBeGreaterThan(1);
    locks.assignTo("orders", "app-2");
    expect((await waiting).status).toBe(503);
  });

  it.each([
    ["/shares/orders", '{"of":0}', "body_invalid"],
    ["/shares/orders", '{"of":1025}', "body_invalid"],
    ["/shares/orders", '{"of":"64"}', "body_invalid"],
    ["/shares/orders", "{}", "body_invalid"],
    ["/shares/", '{"of":1}', "lock_invalid"],
    ["/shares/%00", '{"of":1}', "lock_invalid"],
    [`/shares/${"x".repeat(MAX_LOCK_NAME_BYTES - 2)}`, '{"of":64}', "lock_invalid"],
  ])("refuses %s %s", async (path, body, code) => {
    const { request: send } = await startApiFixture();
    const response = await send(putJson(path, body));
    expect([response.status, json(response)]).toEqual([400, { error: expect.objectContaining({ code }) as unknown }]);
  });
});

describe("listings", () => {
  const LIST = "GET /locks HTTP/1.1\r\nHost: localhost\r\n\r\n";

  it("are built in separate turns of the event loop", async () => {
    const { api, locks } = await startApiFixture();
    const list = locks.list.bind(locks);
    let inTurn = 0;
    const counts: number[] = [];
    locks.list = () => {
      counts.push((inTurn += 1));
      setImmediate(() => (inTurn = 0));
      return list();
    };

    const clients = await Promise.all([1, 2, 3].map(() => openRawConnection(api.port, LIST)));
    await Promise.all(clients.map((client) => client.until(/held/)));
    for (const { socket } of clients) socket.write(LIST);
    await eventually(() => counts.length === 6);
    expect(counts).toEqual([1, 1, 1, 1, 1, 1]);
    for (const { socket } of clients) socket.destroy();
  });

  it.each(["/locks", "/jobs"])("reach a client of %s that half-closes its connection, as nc does", async (path) => {
    const { api } = await startApiFixture();
    const client = await openRawConnection(api.port);
    client.socket.end(`GET ${path} HTTP/1.0\r\nHost: localhost\r\n\r\n`);
    expect(await client.ended()).toMatch(/^HTTP\/1\.1 200 .*\}$/su);
  });

  it("are served although another client does not read its own", async () => {
    const { api, locks, request } = await startApiFixture();
    const list = locks.list.bind(locks);
    const stuck = await openRawConnection(api.port);
    stuck.socket.pause().write(LIST);
    locks.list = () => {
      locks.list = list;
      return { ...list(), group: "x".repeat(2 ** 25) };
    };

    const large = locks.list;
    await eventually(() => locks.list !== large);
    expect((await request("/locks")).status).toBe(200);
    stuck.socket.destroy();
  });
});
