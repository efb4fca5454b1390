/** Waiting for a change with a long poll or a watch. */
import { beforeEach, describe, expect, it } from "vitest";
import { MAX_PIPELINED_REQUESTS } from "../../src/adapters/api/server.ts";
import { eventually, json, openRawConnection } from "../support/http.ts";
import { startApiFixture } from "../support/lock-api.ts";
import { suspendTimers } from "../support/suspend-timers.ts";

const WATCH = "GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n";

/** Parses the ID and data of each event in a stream. */
function eventsOf(text: string): { readonly id: string; readonly data: Record<string, unknown> }[] {
  const events = text.matchAll(/event: leadership\nid: (\d+)\ndata: (\{.*\})\n\n/g);
  return [...events].map(([, id = "", data = ""]) => ({ id, data: JSON.parse(data) as Record<string, unknown> }));
}

// A poll that must end for another reason would otherwise pass when its wait expires.
beforeEach(() => suspendTimers(30_000));

describe("long poll", () => {
  it("responds immediately when the client's index is behind", async () => {
    const { application, request: send } = await startApiFixture();
    application.follow("app-2");
    application.follow("app-0");
    for (const index of [0, 1]) {
      const response = await send(`/leader?index=${index}&wait=300s`);
      expect(json(response), String(index)).toMatchObject({ index: 2, name: "app-0" });
    }
  });

  it("waits while the current index does not exceed the client's, however large that is", async () => {
    const { application, request: send } = await startApiFixture();
    application.follow("app-2");
    for (const index of [1, 2, Number.MAX_SAFE_INTEGER]) {
      const startMs = performance.now();
      expect(json(await send(`/leader?index=${index}&wait=50ms`)), String(index)).toMatchObject({ index: 1 });
      expect(performance.now() - startMs, String(index)).toBeGreaterThanOrEqual(49);
    }
  });

  it("responds at the next change when the client's index is ahead, as after a restart", async () => {
    const { application, request: send } = await startApiFixture();
    const pending = send(`/leader?index=${Number.MAX_SAFE_INTEGER}&wait=300s`);
    await eventually(() => application.leaderCalls() > 0);
    application.hold(7);
    expect(json(await pending)).toMatchObject({ isLeader: true, index: 1 });
  });

  it("waits for a change and responds with the new state", async () => {
    const { application, request: send } = await startApiFixture();
    const pending = send("/leader?index=0&wait=300s");
    await eventually(() => application.leaderCalls() > 0);
    application.notify();
    application.hold(7);
    const response = await pending;
    expect(response.status).toBe(200);
    expect(response.headers["fencing-token"]).toBe("7");
    expect(json(response)).toMatchObject({ isLeader: true, index: 1 });
  });

  it("computes the response when the wait times out, not when it began", async () => {
    const { application, request: send } = await startApiFixture();
    application.hold(7, 60);
    const startMs = performance.now();
    const response = await send("/leader?index=1&wait=120ms");
    expect(performance.now() - startMs).toBeGreaterThanOrEqual(119);
    // The lease expired during the wait without a notification. A response computed at the start would be 200.
    expect(response.status).toBe(503);
    expect(json(response)).toMatchObject({ isLeader: false, remainingMs: 0, index: 1 });
  });

  it("computes the response to a pipelined request when it is written", async () => {
    const { application, api } = await startApiFixture();
    application.hold(7, 60);
    const poll = "GET /leader?index=1&wait=120ms HTTP/1.1\r\nHost: localhost\r\n\r\n";
    const plain = "GET /leader HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    const responses = await (await openRawConnection(api.port, poll + plain)).ended();
    expect(responses.match(/HTTP\/1\.1 \d+/g)).toEqual(["HTTP/1.1 503", "HTTP/1.1 503"]);
  });

  it("closes a connection that exceeds the pipelining limit", async () => {
    const { api } = await startApiFixture();
    const poll = "GET /leader?index=0&wait=300s HTTP/1.1\r\nHost: localhost\r\n\r\n";
    const plain = "GET /leader HTTP/1.1\r\nHost: localhost\r\n\r\n";
    const withinLimit = await openRawConnection(api.port, poll + plain.repeat(MAX_PIPELINED_REQUESTS - 1));
    expect(await (await openRawConnection(api.port, poll + plain.repeat(MAX_PIPELINED_REQUESTS))).ended()).toBe("");
    expect(withinLimit.socket.closed).toBe(false);
    withinLimit.socket.destroy();
  });

  it("responds immediately if the deadline is later than the holder's, and only then reports its wait", async () => {
    const { application, request: send } = await startApiFixture();
    application.hold(7);
    expect(json(await send("/leader?index=1&wait=300s&after=1"))).toHaveProperty("waitedMs");
    expect(json(await send("/leader?index=1&wait=1ms"))).not.toHaveProperty("waitedMs");
  });

  it("responds immediately with wait=0s", async () => {
    const { request: send } = await startApiFixture();
    expect(json(await send("/leader?index=0&wait=0s"))).toMatchObject({ index: 0 });
  });

  it.each(["0", "1.5s", "1m30s", "%202s%20"])("accepts the duration %s for wait and try", async (duration) => {
    const { application, request } = await startApiFixture();
    application.hold(7);
    expect(await request(`/leader?index=0&wait=${duration}`)).toMatchObject({ status: 200 });
    expect(await request({ method: "PUT", path: `/locks/a/leader?client=a&try=${duration}` })).toMatchObject({
      status: 200,
    });
  });

  it.each([
    ["index=1&wait=30", "expected a duration such as 30s or 500ms, from 0s to 300s (the unit is missing)"],
    ["index=1&wait=abc", 'invalid wait "abc": expected a duration'],
    ["index=1&wait=-1s", 'invalid wait "-1s"'],
    ["index=1&wait=301s", "from 0s to 300s"],
    ["index=1&wait=5m1s", "from 0s to 300s"],
    ["index=1&wait=", 'invalid wait ""'],
    ["index=-1&wait=1s", 'invalid index "-1": expected an integer from 0 to 2^53 - 1'],
    ["index=9007199254740993", "invalid index"],
    ["index=", "invalid index"],
    ["index=1e3", "invalid index"],
    ["index=1&index=2", 'invalid index "1, 2": expected one value'],
    ["wait=1s", "wait requires index"],
    ["after=1", "after requires index"],
    ["index=1&after=null", 'invalid after "null": expected the last deadlineMonotonicNs received'],
    ["index=1&after=1.5", "invalid after"],
  ])("rejects ?%s", async (query, message) => {
    const { request: send } = await startApiFixture();
    const response = await send(`/leader?${query}`);
    expect(response.status).toBe(400);
    const { error } = json(response) as { error: { code: string; message: string } };
    expect(error.code).toBe("query_invalid");
    expect(error.message).toContain(message);
  });

  it("frees the waiter slot when the client disconnects", async () => {
    const { application, api, request: send } = await startApiFixture({ maxWaiters: 1 });
    const client = await openRawConnection(
      api.port,
      "GET /leader?index=0&wait=300s HTTP/1.1\r\nHost: localhost\r\n\r\n",
    );
    await eventually(() => application.leaderCalls() === 1);
    const rejected = await send("/leader?index=0&wait=300s");
    expect(rejected.status).toBe(503);
    expect(json(rejected)).toMatchObject({ error: { code: "too_many_waiters" } });
    expect((await send("/leader")).status).toBe(503);
    client.socket.destroy();
    const isFull = async (): Promise<boolean> =>
      (await send("/leader?index=0&wait=1ms")).text.includes("too_many_waiters");
    while (await isFull()); // The test times out if the slot is never freed.
  });
});

describe("GET /holder", () => {
  it("waits for a change without reporting any activity", async () => {
    const { application, request: send } = await startApiFixture();
    const response = send("/holder?index=0&wait=30s&client=a");
    await expect.poll(() => application.listeners()).toBe(1);
    application.follow("app-2");
    expect(json(await response)).toMatchObject({ name: "app-2", address: "10.0.0.3", self: "app-1", index: 1 });
    expect(application.calls).toEqual([]);
  });
});

describe("GET /watch", () => {
  it("sends the current state and each change, but no event for a renewal", async () => {
    const { application, api } = await startApiFixture();
    const client = await openRawConnection(api.port, WATCH);
    await client.until(/\n\n/);
    expect(client.received()).toMatch(/^HTTP\/1\.1 200 OK\r\nContent-Type: text\/event-stream\r\n/);
    expect(client.received()).toContain("Cache-Control: no-store\r\n");
    await client.until(/id: 0\n/);
    application.hold(7);
    application.renew(50_000);
    application.notify();
    application.follow("app-2");
    await client.until(/id: 2\ndata: .*\n\n/);
    const events = eventsOf(client.received());
    expect(events.map((event) => event.id)).toEqual(["0", "1", "2"]);
    expect(events[1]?.data).toMatchObject({ isLeader: true, token: 7, index: 1 });
    expect(events[2]?.data).toEqual(application.leader());
    client.socket.destroy();
  });

  it("sends keep-alive comments between events", async () => {
    const { api } = await startApiFixture({ watchCommentIntervalMs: 20 });
    const client = await openRawConnection(api.port, WATCH);
    await client.until(/\n:\n\n[^]*\n:\n\n/);
    expect(eventsOf(client.received())).toHaveLength(1);
    client.socket.destroy();
  });

  it("disconnects a slow reader without delaying other readers", async () => {
    const { application, api, request: send } = await startApiFixture({ maxWatchQueueBytes: 4_096, maxWaiters: 2 });
    const slow = await openRawConnection(api.port, WATCH);
    await slow.until(/id: 0\n/);
    slow.socket.pause();
    const fast = await openRawConnection(api.port, WATCH);
    await fast.until(/id: 0\n/);
    // The kernel's buffers fill up first. The fast reader consumes each event before the next one is produced.
    const name = "n".repeat(60_000);
    const isFull = async (index: number): Promise<boolean> =>
      (await send(`/leader?index=${index}&wait=1ms`)).text.includes("too_many_waiters");
    let changes = 0;
    let readBytes = 0;
    do {
      changes += 1;
      application.follow(name);
      await eventually(() => fast.received().length > readBytes + name.length);
      readBytes = fast.received().length;
    } while ((await isFull(changes)) && changes < 1_000);
    // The slow reader's slot is free, although it has not noticed the disconnect yet.
    expect(changes).toBeLessThan(1_000);
    expect(slow.socket.destroyed).toBe(false);
    await fast.until(new RegExp(`id: ${changes}\\n`));
    expect(eventsOf(fast.received())).toHaveLength(changes + 1);
    slow.socket.resume();
    await slow.ended();
    expect(slow.received()).not.toContain(`id: ${changes}\n`);
    fast.socket.destroy();
  });

  it("shares the waiter limit with long polls, and frees a slot when a watcher disconnects", async () => {
    const { api, request: send } = await startApiFixture({ maxWaiters: 1 });
    const first = await openRawConnection(api.port, WATCH);
    await first.until(/id: 0\n/);
    const rejected = await send("/watch");
    expect(rejected.status).toBe(503);
    expect(json(rejected)).toMatchObject({ error: { code: "too_many_waiters" } });
    expect(json(await send("/leader?index=0&wait=1s"))).toMatchObject({ error: { code: "too_many_waiters" } });
    first.socket.destroy();
    let second = await openRawConnection(api.port, WATCH);
    while ((await second.until(/\n\n|\}$/)).includes("too_many_waiters"))
      second = await openRawConnection(api.port, WATCH);
    expect(second.received()).toContain("text/event-stream");
    second.socket.destroy();
  });
});
