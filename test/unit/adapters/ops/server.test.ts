/** Black-box tests of the operations port over real HTTP. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { afterEach, describe, expect, it, vi } from "vitest";
import type { ErrorCode } from "../../../../src/base/errors.ts";
import {
  startOpsServer,
  type OpsServer,
  FIRST_PROBE_TIMEOUT_MS,
  MAX_OPS_CONNECTIONS,
  OPS_EXCHANGE_TIMEOUT_MS,
} from "../../../../src/adapters/ops/server.ts";
import {
  sendRequest,
  openRawConnection,
  type TestResponse,
  type TestRequest,
  type RawConnection,
} from "../../../support/http.ts";
import { nodeSample } from "../../../support/node-sample.ts";
import { watchOptions } from "../../../support/watch-options.ts";
import { createAllMetrics } from "../../../support/all-metrics.ts";

interface Fixture {
  readonly server: OpsServer;
  readonly faults: [ErrorCode, string, string][];
  readonly onMissingProbe: () => void;
  /** `samples` counts how often the metrics were rendered. */
  readonly state: { isReady: boolean; isLive: boolean; isRecovering: boolean; isBroken: boolean; samples: number };
  send(request: TestRequest): Promise<TestResponse>;
}

/** The state code in /proc/net/tcp. */
const ESTABLISHED = "01";

const cleanups: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const end of cleanups.splice(0)) await end();
});

async function start(isWaitingOutside = false): Promise<Fixture> {
  const state = { isReady: false, isLive: true, isRecovering: false, isBroken: false, samples: 0 };
  const faults: Fixture["faults"] = [];
  const onMissingProbe = vi.fn<() => void>();
  const metrics = createAllMetrics({
    sample() {
      state.samples += 1;
      if (state.isBroken) throw new Error("boom");
      return nodeSample({ isWaitingOutside });
    },
    ready: () => state.isReady,
    version: "1.2.3",
    alerting: watchOptions(),
  });
  const server = await startOpsServer({
    host: "127.0.0.1",
    port: 0,
    ready: () => state.isReady,
    recovering: () => state.isRecovering,
    live: () => state.isLive,
    metrics,
    onFault: (...fault) => faults.push(fault),
    onMissingProbe,
  });
  cleanups.push(() => server.close());
  return { server, faults, onMissingProbe, state, send: (request) => sendRequest({ port: server.port, ...request }) };
}

describe("probes", () => {
  it("/healthz is 200 while the node is running, with or without a group", async () => {
    const { send, state } = await start();
    expect(await send({ path: "/healthz" })).toMatchObject({ status: 200, text: "ok\n" });
    state.isLive = false;
    expect((await send({ path: "/healthz" })).status).toBe(503);
  });

  it("/readyz reflects the node's readiness", async () => {
    const { send, state } = await start();
    expect((await send({ path: "/readyz" })).status).toBe(503);
    state.isReady = true;
    expect(await send({ path: "/readyz?verbose" })).toMatchObject({ status: 200, text: "ok\n" });
  });

  it("/readyz?wait blocks until ready during startup, and responds immediately afterwards", async () => {
    const { send, state } = await start();
    const uptime = vi.spyOn(process, "uptime").mockReturnValue(1);
    const waiting = send({ path: "/readyz?wait" });
    expect(await Promise.race([waiting, delay(200)])).toBeUndefined();
    state.isReady = true;
    expect((await waiting).status).toBe(200);
    state.isReady = false;
    uptime.mockReturnValue(9);
    expect((await send({ path: "/readyz?wait" })).status).toBe(503);
    uptime.mockRestore();
  });

  it("/readyz passes for a pod that waits for a lost group only with ?recovering", async () => {
    const { send, state } = await start();
    expect((await send({ path: "/readyz?recovering" })).status).toBe(503);
    state.isRecovering = true;
    expect((await send({ path: "/readyz?wait&recovering" })).status).toBe(200);
    expect((await send({ path: "/readyz" })).status).toBe(503);
  });

  it("accept any Host, because the kubelet and scrapers connect by IP address", async () => {
    const { send } = await start();
    expect((await send({ path: "/healthz", headers: { host: "10.1.2.3:9464" } })).status).toBe(200);
  });
});

describe("/metrics", () => {
  it("is Prometheus text", async () => {
    const { send } = await start();
    const plain = await send({ path: "/metrics" });
    expect(plain.status).toBe(200);
    expect(plain.headers["content-type"]).toBe("text/plain; version=0.0.4; charset=utf-8");
    expect(plain.text).toContain("\ntenure_is_leader 1\n");
  });

  it.each([true, false])("has empty histograms unless the pod waits outside (%s)", async (isWaiting) => {
    const { text } = await (await start(isWaiting)).send({ path: "/metrics" });
    expect(text.includes("_bucket{")).toBe(!isWaiting);
  });

  it("is 500 and reports the error when sampling fails, while the probes keep working", async () => {
    const { send, state, faults } = await start();
    state.isBroken = true;
    const response = await send({ path: "/metrics" });
    expect(response.status).toBe(500);
    expect(response.text).not.toContain("boom");
    expect(faults).toEqual([["internal", "/metrics", "boom"]]);
    expect((await send({ path: "/healthz" })).status).toBe(200);
  });
});

describe("misbehaving clients", () => {
  it("cannot block a probe by filling the port with incomplete requests", async () => {
    const { server, send } = await start();
    const request = "GET /healthz HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n";
    const clients: RawConnection[] = [];
    while (clients.length < MAX_OPS_CONNECTIONS + 20) clients.push(await openRawConnection(server.port, request));
    const startMs = performance.now();
    expect((await send({ path: "/healthz" })).status).toBe(200);
    expect(performance.now() - startMs).toBeLessThan(1_000);
    for (const { socket } of clients) socket.destroy();
  });

  it("get no response if they pipeline requests", async () => {
    const { server, state } = await start();
    const scrape = "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n";
    for (const times of [2, 1_700])
      expect(await (await openRawConnection(server.port, scrape.repeat(times))).ended()).toBe("");
    // The second rendering may still be pending, because concurrent scrapes are coalesced.
    expect(state.samples).toBeLessThanOrEqual(2);
  });

  it("cannot block the event loop with a packet full of requests", async () => {
    const { server, send } = await start();
    let read = 0;
    const count = (): void => void (read += 1);
    subscribe("http.server.request.start", count);
    cleanups.push(() => void unsubscribe("http.server.request.start", count));
    const request = "GET / HTTP/1.1\r\n\r\n";
    await (await openRawConnection(server.port, request.repeat(65_536 / request.length))).ended();
    expect(read).toBeGreaterThan(0);
    expect(read).toBeLessThan(20);
    expect((await send({ path: "/healthz" })).status).toBe(200);
  });

  it("get a response without their request body being read", async () => {
    const { server } = await start();
    const head = "GET /healthz HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";
    const client = await openRawConnection(server.port, head + "1\r\na\r\n".repeat(10_000));
    expect(await client.until(/ok\n$/)).toMatch(/^HTTP\/1\.1 200 OK\r\n/);
    client.socket.destroy();
  });

  it("share one rendering when they scrape concurrently", async () => {
    const { send, state } = await start();
    const responses = await Promise.all(Array.from({ length: 100 }, () => send({ path: "/metrics" })));
    expect(new Set(responses.map(({ status }) => status))).toEqual(new Set([200]));
    expect(state.samples).toBeLessThan(10);
  });

  it("are disconnected if they do not read the response", async () => {
    const { server } = await start();
    const stalled = await openRawConnection(server.port, "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n");
    const startMs = performance.now();
    stalled.socket.pause();
    expect(
      await isOwnedByServer(stalled.socket),
      "the server must keep the socket, or it could not discard the response",
    ).toBe(true);
    await delay(OPS_EXCHANGE_TIMEOUT_MS + 500);
    stalled.socket.resume();
    await stalled.ended();
    expect(performance.now() - startMs).toBeLessThan(OPS_EXCHANGE_TIMEOUT_MS + 1_000);
    await server.close();
    expect(performance.now() - startMs).toBeLessThan(OPS_EXCHANGE_TIMEOUT_MS + 1_500);
  });
});

describe("the operations server", () => {
  it("responds to HEAD like GET without a body, and rejects other methods and paths", async () => {
    const { send, server } = await start();
    const get = await send({ path: "/healthz" });
    const client = await openRawConnection(
      server.port,
      "HEAD /healthz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n",
    );
    const head = await client.ended();
    expect(head).toMatch(/^HTTP\/1\.1 200 OK\r\n/);
    expect(head).toContain(`Content-Length: ${get.headers["content-length"]}\r\n`);
    expect(head.endsWith("\r\n\r\n")).toBe(true);
    for (const path of ["/metrics", "/healthz", "/readyz"]) {
      for (const method of ["POST", "PUT", "DELETE", "OPTIONS"]) {
        const response = await send({ path, method });
        expect(response.status, `${method} ${path}`).toBe(405);
        expect(response.headers.allow).toBe("GET, HEAD");
      }
    }
    for (const path of ["/", "/leader", "/metrics/", "/healthz/x", "/constructor"]) {
      expect((await send({ path })).status, path).toBe(404);
    }
  });

  it("reports the port that is unavailable", async () => {
    const { server } = await start();
    const second = startOpsServer({
      host: "127.0.0.1",
      port: server.port,
      ready: () => true,
      recovering: () => false,
      live: () => true,
      metrics: { render: () => Promise.reject(new Error("unused")) },
      onFault: () => {},
    });
    await expect(second).rejects.toMatchObject({ code: "listen_failed" });
    await expect(second).rejects.toThrow(`cannot listen on 127.0.0.1:${server.port}: `);
  });

  it("closes immediately, even with idle connections", async () => {
    const { server } = await start();
    const idle = await openRawConnection(server.port, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n");
    await idle.until(/ok\n$/);
    const unused = await openRawConnection(server.port);
    await server.close();
    await Promise.all([idle.ended(), unused.ended()]);
    await expect(sendRequest({ port: server.port, path: "/healthz" })).rejects.toThrow("ECONNREFUSED");
  });
});

/** Whether the server still owns its socket after responding, in which case the socket's inode is not 0. */
async function isOwnedByServer({ localPort, remotePort }: Socket): Promise<boolean> {
  const end = (port = 0): string => `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  for (;;) {
    const rows = (await readFile("/proc/net/tcp", "utf8")).split("\n").map((line) => line.trim().split(/\s+/));
    const row = rows.find(([, from, to]) => from?.endsWith(end(remotePort)) && to?.endsWith(end(localPort)));
    if (row?.[3] !== ESTABLISHED) return (row?.[9] ?? "0") !== "0";
  }
}

describe("a missing probe", () => {
  it.each([
    ["/metrics", 1],
    ["/readyz?recovering", 0],
    ["/healthz", 0],
  ])("is reported after a request for %s: %i times", async (path, count) => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    cleanups.push(() => void vi.useRealTimers());
    const fixture = await start();
    await fixture.send({ path });

    vi.advanceTimersByTime(FIRST_PROBE_TIMEOUT_MS - 1);
    expect(fixture.onMissingProbe).not.toHaveBeenCalled();
    vi.advanceTimersByTime(10 * FIRST_PROBE_TIMEOUT_MS);
    expect(fixture.onMissingProbe).toHaveBeenCalledTimes(count);
  });
});
