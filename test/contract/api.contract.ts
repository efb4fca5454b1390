/** Black-box tests of the lock API's responses over real HTTP. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { TenureError } from "../../src/base/errors.ts";
import { eventually, json, openRawConnection } from "../support/http.ts";
import { startApiFixture } from "../support/lock-api.ts";

const TOKEN = 251_301_442_093_057;
const FIELDS = [
  "isLeader",
  "name",
  "self",
  "group",
  "token",
  "term",
  "remainingMs",
  "deadlineMonotonicNs",
  "reason",
  "index",
  "client",
  "leaseMs",
  "address",
];

/** Stops the clock of the fake application until the test ends. `vi.advanceTimersByTime` moves it. */
function stopClock(): void {
  vi.useFakeTimers({ toFake: ["performance", "hrtime"] });
  onTestFinished(() => void vi.useRealTimers());
}

describe("GET /leader", () => {
  it("is 503 with every field while another pod holds the lock", async () => {
    const { application, request: send } = await startApiFixture();
    application.follow("app-2");
    const response = await send("/leader");
    expect(response.status).toBe(503);
    expect(response.headers).not.toHaveProperty("fencing-token");
    expect(response.headers["cache-control"]).toBe("no-store");
    expect(response.headers["content-type"]).toBe("application/json");
    expect(Object.keys(json(response) as object)).toEqual(FIELDS);
    expect(json(response)).toEqual({
      isLeader: false,
      name: "app-2",
      self: "app-1",
      group: "app",
      token: null,
      term: 12,
      remainingMs: 0,
      deadlineMonotonicNs: null,
      reason: "follower",
      index: 1,
      client: null,
      leaseMs: 1_636,
      address: "10.0.0.3",
    });
  });

  it("is 200 with the token, the remaining time and the deadline while this pod holds the lock", async () => {
    const { application, request: send } = await startApiFixture();
    stopClock();
    application.hold(TOKEN, 5_000);
    const deadlineMonotonicNs = String(process.hrtime.bigint() + 5_000_000_000n);
    vi.advanceTimersByTime(1_000);
    const response = await send("/leader");
    expect(response.status).toBe(200);
    expect(response.headers["fencing-token"]).toBe(String(TOKEN));
    expect(response.headers["cache-control"]).toBe("no-store");
    expect(Object.keys(json(response) as object)).toEqual(FIELDS);
    const body = json(response);
    expect(body).toMatchObject({ isLeader: true, name: "app-1", token: TOKEN, reason: "holder", index: 1 });
    expect(body).toMatchObject({ remainingMs: 4_000, deadlineMonotonicNs });
  });

  it("computes a fresh response for every request, even on the same connection", async () => {
    const { application, api } = await startApiFixture();
    const client = await openRawConnection(api.port);
    const get = "GET /leader HTTP/1.1\r\nHost: localhost\r\n\r\n";
    client.socket.write(get);
    await client.until(/503 Service Unavailable.*"index":0,"client":null,"leaseMs":1636,"address":[^}]+\}$/s);
    stopClock();
    application.hold(TOKEN, 40);
    client.socket.write(get);
    await client.until(/200 OK.*"isLeader":true.*"index":1,"client":null,"leaseMs":1636,"address":[^}]+\}$/s);
    // The lease expires without an event; only the clock changes the response.
    vi.advanceTimersByTime(40);
    client.socket.write(get);
    await client.until(
      /200 OK.*503 Service Unavailable.*"isLeader":false[^}]*"index":1,"client":null,[^}]*"address":[^}]+\}$/s,
    );
    client.socket.destroy();
  });

  it("responds to HEAD with the status and headers of GET and no body", async () => {
    const { application, api, request: send } = await startApiFixture();
    application.hold(TOKEN);
    const get = await send("/leader");
    const client = await openRawConnection(
      api.port,
      "HEAD /leader HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n",
    );
    const head = await client.ended();
    expect(head).toMatch(/^HTTP\/1\.1 200 OK\r\n/);
    expect(head).toContain(`Fencing-Token: ${TOKEN}\r\n`);
    expect(head).toContain(`Content-Length: ${get.headers["content-length"]}\r\n`);
    expect(head.endsWith("\r\n\r\n")).toBe(true);
    application.follow(null);
    expect((await send({ path: "/leader", method: "HEAD" })).status).toBe(503);
    expect((await send({ path: "/leader?index=0", method: "HEAD" })).status).toBe(503);
  });

  it("responds with 500, reports the error and sends no token when the application port throws", async () => {
    const { application, request: send, faults } = await startApiFixture();
    application.hold(TOKEN);
    application.failWith(new Error("boom"));
    for (const path of ["/leader", "/leader?index=0", "/", "/cluster", "/history", "/watch"]) {
      const response = await send(path);
      expect(response.status, path).toBe(500);
      expect(json(response)).toEqual({ error: { code: "internal", message: "internal error; see the sidecar's log" } });
      expect(response.headers, path).not.toHaveProperty("fencing-token");
    }
    expect(faults).toHaveLength(6);
    expect(faults[0]).toEqual({ code: "internal", where: "/leader", message: "boom" });
    application.failWith(null);
    expect((await send("/leader")).status).toBe(200);
  });
});

describe("GET /", () => {
  it("returns the holder's name or an empty string, in the leader-elector format", async () => {
    const { application, request: send } = await startApiFixture();
    expect((await send("/")).text).toBe('{"name":""}');
    application.follow("app-2");
    expect((await send("/")).text).toBe('{"name":"app-2"}');
    application.hold(TOKEN);
    const response = await send("/");
    expect(response.text).toBe('{"name":"app-1"}');
    expect(response.status).toBe(200);
  });

  it.each(["draining", "waiting", "no-quorum"] as const)(
    "does not name its own pod with the reason %s",
    async (reason) => {
      const { application, request: send } = await startApiFixture();
      application.follow("app-1", reason);
      expect((await send("/")).text).toBe('{"name":""}');
    },
  );

  it.each(["text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2", "application/json, text/html", "*/*"])(
    "returns JSON for Accept: %s",
    async (accept) => {
      const { request: send } = await startApiFixture();
      expect((await send({ path: "/", headers: { accept } })).text).toBe('{"name":""}');
    },
  );
});

describe("GET /cluster and /history", () => {
  it("return the overview, with the Raft leader under both of its names", async () => {
    const { application, request: send } = await startApiFixture();
    application.follow("app-2");
    const cluster = { ...application.cluster(), leader: "app-2", raftLeader: "app-2" };
    expect(json(await send("/cluster"))).toEqual(cluster);
    expect(json(await send("/history"))).toEqual(application.history());
    expect((await send({ path: "/cluster", method: "HEAD" })).headers["content-length"]).toBe(
      String(JSON.stringify(cluster).length),
    );
  });
});

describe("POST /resign", () => {
  it("responds only after the lock is released", async () => {
    const { application, request: send } = await startApiFixture();
    application.hold(TOKEN);
    const gate = Promise.withResolvers<void>();
    const targets: (string | null)[] = [];
    application.onResign((to) => {
      targets.push(to);
      return gate.promise;
    });
    let hasResponded = false;
    const pending = send({ path: "/resign", method: "POST" }).finally(() => {
      hasResponded = true;
    });
    await eventually(() => targets.length === 1);
    await send("/leader"); // Still pending after a full round trip.
    expect(hasResponded).toBe(false);
    gate.resolve();
    const response = await pending;
    expect(response.status).toBe(200);
    expect(json(response)).toEqual({ released: true });
    expect(targets).toEqual([null]);
  });

  it("passes `to` through, and treats an empty body, {} and null as any pod", async () => {
    const { application, request: send } = await startApiFixture();
    const targets: (string | null)[] = [];
    application.onResign(async (to) => void targets.push(to));
    const headers = { "content-type": "application/json; charset=utf-8" };
    for (const body of ['{"to":"app-2"}', "{}", '{"to":null}', ""]) {
      expect((await send({ path: "/resign", method: "POST", headers, body })).status, body).toBe(200);
    }
    // Some Java HTTP clients label every string body as ISO-8859-1.
    const latin1 = { "content-type": "application/json; charset=ISO-8859-1" };
    expect((await send({ path: "/resign", method: "POST", headers: latin1, body: "{}" })).status).toBe(200);
    // What `curl -d ''` and Python's urlopen(url, data=b"") send.
    const form = { "content-type": "application/x-www-form-urlencoded" };
    expect((await send({ path: "/resign", method: "POST", headers: form, body: "" })).status).toBe(200);
    // Without a content type, as sent by a minimal client.
    expect((await send({ path: "/resign", method: "POST", body: '{"to":"app-0"}' })).status).toBe(200);
    expect(targets).toEqual(["app-2", null, null, null, null, null, "app-0"]);
  });

  it("passes the token through, with or without a target", async () => {
    const { application, request: send } = await startApiFixture();
    const calls: unknown[] = [];
    application.onResign(async (to, token) => void calls.push({ ...(to && { to }), ...(token && { token }) }));
    for (const body of ['{"token":41}', '{"token":42,"to":"app-2"}', '{"token":null}']) {
      expect((await send({ path: "/resign", method: "POST", body })).status, body).toBe(200);
    }
    expect(calls).toEqual([{ token: 41 }, { to: "app-2", token: 42 }, {}]);
  });

  it("is 409 for a pod that is not the holder, and for a target that cannot take over", async () => {
    const { application, request: send, faults } = await startApiFixture();
    const rejected = await send({ path: "/resign", method: "POST" });
    expect(rejected.status).toBe(409);
    expect(json(rejected)).toEqual({ error: { code: "not_holder", message: "app-1 does not hold the lock" } });
    application.hold(TOKEN);
    const unknown = await send({ path: "/resign", method: "POST", body: '{"to":"elsewhere"}' });
    expect(unknown.status).toBe(409);
    expect(json(unknown)).toMatchObject({ error: { code: "unknown_target" } });
    expect((await send("/leader")).status).toBe(200);
    expect(faults).toEqual([]);
  });

  it("is 503 during shutdown, and 500 for an internal error", async () => {
    const { application, request: send, faults } = await startApiFixture();
    application.onResign(() => Promise.reject(new TenureError("shutting_down", "the sidecar is stopping")));
    const stopping = await send({ path: "/resign", method: "POST" });
    expect(stopping.status).toBe(503);
    expect(json(stopping)).toMatchObject({ error: { code: "shutting_down" } });
    expect(faults).toEqual([]);
    application.onResign(() => Promise.reject(new Error("boom")));
    expect((await send({ path: "/resign", method: "POST" })).status).toBe(500);
    expect(faults).toEqual([{ code: "internal", where: "/resign", message: "boom" }]);
  });
});

describe("POST /transfer", () => {
  it("starts a transfer to `to`, and responds only after the lock is released", async () => {
    const { application, request: send } = await startApiFixture();
    application.hold(TOKEN);
    const calls: (string | null)[] = [];
    const gate = Promise.withResolvers<void>();
    application.onTransfer((to) => {
      calls.push(to);
      return gate.promise;
    });
    let hasResponded = false;
    const pending = send({ path: "/transfer", method: "POST", body: '{"to":"app-2"}' }).finally(() => {
      hasResponded = true;
    });
    await eventually(() => calls.length === 1);
    await send("/leader"); // Still pending after a full round trip.
    expect(hasResponded).toBe(false);
    gate.resolve();
    const response = await pending;
    expect(response.status).toBe(200);
    expect(json(response)).toEqual({ released: true });
    expect((await send({ path: "/transfer", method: "POST" })).status).toBe(200);
    expect(calls).toEqual(["app-2", null]);
  });

  it("rejects a misspelled field", async () => {
    const { application, request: send } = await startApiFixture();
    application.hold(TOKEN);
    const response = await send({ path: "/transfer", method: "POST", body: '{"too":"app-2"}' });
    expect(response.status).toBe(400);
    expect((await send("/leader")).status).toBe(200);
  });
});

describe("/eligibility", () => {
  it("is set by PUT and read by GET", async () => {
    const { application, request: send } = await startApiFixture();
    expect(json(await send("/eligibility"))).toEqual({ eligible: true });
    const response = await send({ path: "/eligibility", method: "PUT", body: '{"eligible":false}' });
    expect(response.status).toBe(200);
    expect(json(response)).toEqual({ eligible: false });
    expect(application.eligible()).toBe(false);
    expect(json(await send("/eligibility"))).toEqual({ eligible: false });
    await send({ path: "/eligibility", method: "PUT", body: '{"eligible":true}' });
    expect(application.eligible()).toBe(true);
  });
});
