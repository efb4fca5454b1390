/** How the API reports client sessions to the node: their IDs, connections and pending long polls. */
import { describe, expect, it } from "vitest";
import { eventually, json, openRawConnection } from "../support/http.ts";
import { startApiFixture } from "../support/lock-api.ts";

const get = (target: string): string => `GET ${target} HTTP/1.1\r\nHost: localhost\r\n\r\n`;

describe("a client with an ID", () => {
  it("is connected while one of its connections is open", async () => {
    const { application, api } = await startApiFixture();
    const client = await openRawConnection(api.port, get("/leader?client=worker-1") + get("/leader?client=worker-1"));
    await client.until(
      /"client":null,"leaseMs":1636,"address":[^}]+\}.*"client":null,"leaseMs":1636,"address":[^}]+\}$/s,
    );
    expect(application.calls).toEqual(["worker-1 connects", "worker-1 polls", "worker-1 polls"]);
    client.socket.destroy();
    await eventually(() => application.calls.includes("worker-1 disconnects"));
    expect(application.calls).toHaveLength(4);
  });

  it.each(["", "&index=0&wait=0s"])("announces its terms with /leader?client=w%s", async (poll) => {
    const { application, request } = await startApiFixture();
    await request(`/leader?client=w${poll}&stretch=true`);
    await request(`/leader?client=w${poll}&continuous=true`);
    const announced = application.calls.filter((call) => !call.startsWith("w "));
    expect(announced).toEqual(["accepts a stretch", "renews continuously"]);
  });

  it.each(["continuous=true", "client=w&continuous=yes", "stretch=4"])("is refused for /leader?%s", async (query) => {
    const { request } = await startApiFixture();
    expect(json(await request(`/leader?${query}`))).toMatchObject({ error: { code: "query_invalid" } });
  });

  it("ignores the deadline only if it polls /", async () => {
    const { application, request } = await startApiFixture();
    for (const path of ["/leader", "/"]) await request(path);
    expect(application.calls).toEqual(["anonymous polls", "anonymous polls", "ignores the deadline"]);
  });

  it("accepts a stretch when it extends a drain only if it says so", async () => {
    const { application, request } = await startApiFixture();
    application.hold(7);
    for (const path of ["/extend", "/extend?stretch=true"])
      await request({ path, method: "POST", body: '{"token":7}' });
    expect(application.calls).toEqual(["extends", "extends with a stretch"]);
  });

  it("reports that it resigns because its deadline was not renewed", async () => {
    const { application, request } = await startApiFixture();
    application.hold(7);
    expect((await request({ path: "/resign?expiring=true", method: "POST" })).status).toBe(200);
    expect(application.calls).toEqual(["resigns an expiring lock"]);
  });

  it("stops waiting when the connection of its long poll closes", async () => {
    const { application, api } = await startApiFixture();
    const client = await openRawConnection(api.port, get("/leader?client=worker-1&index=0&wait=300s"));
    await eventually(() => application.calls.includes("worker-1 waits"));
    client.socket.destroy();
    await eventually(() => application.calls.includes("worker-1 disconnects"));
    expect(application.calls.filter((line) => line === "worker-1 stops waiting")).toHaveLength(1);
    expect(application.calls).toContain("worker-1 aborts");
  });

  it("has not aborted a long poll that was answered before its connection closed", async () => {
    const { application, api } = await startApiFixture();
    const client = await openRawConnection(api.port, get("/leader?client=worker-1&index=0&wait=1ms"));
    await client.until(/isLeader/);
    client.socket.destroy();
    await eventually(() => application.calls.includes("worker-1 disconnects"));
    expect(application.calls).toContain("worker-1 stops waiting");
    expect(application.calls).not.toContain("worker-1 aborts");
  });

  it("does not count as waiting because of an open watch, unlike an anonymous client", async () => {
    const { application, api } = await startApiFixture();
    const clients = [
      await openRawConnection(api.port, get("/watch?client=worker-1")),
      await openRawConnection(api.port, get("/watch")),
    ];
    for (const client of clients) await client.until(/\n\n/);
    expect(application.calls).toContain("anonymous waits");
    expect(application.calls).not.toContain("worker-1 waits");
    for (const { socket } of clients) socket.destroy();
    await eventually(() => application.listeners() === 0);
  });

  it.each(["", "a b", "é", "a/b", "x".repeat(65), "a&client=b"])("is rejected if the ID is %j", async (name) => {
    const { application, request: send } = await startApiFixture();
    const response = await send(`/leader?client=${name === "é" ? "%C3%A9" : name.replace(" ", "%20")}`);
    expect(response.status).toBe(400);
    expect(json(response)).toMatchObject({ error: { code: "query_invalid" } });
    expect(application.calls).toEqual([]);
  });
});
