/**
 * Misuses the HTTP ports of a running group with malformed requests, slow clients and thousands of idle connections.
 * The leader must keep its tenure without a single 503, and memory must stay bounded.
 */
import { readdir, readFile } from "node:fs/promises";
import { connect, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { afterEach, aroundAll, describe, expect, it } from "vitest";
import { MAX_WAITERS } from "../../src/base/limits.ts";
import { HTTP_REQUEST_TIMEOUT_MS } from "../../src/adapters/net/http-port.ts";
import { openRawConnection, type RawConnection, sendRequest } from "../support/http.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { withGroup } from "../support/process-test.ts";
import { type Leader, type Sidecar, UNCACHED } from "../support/sidecar.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { assertSafety } from "../support/violation.ts";
import { TenureGuard } from "./support/tenure-guard.ts";
import { expectWithin } from "../support/timeout.ts";

const MANY = 2_000;

let group: LocalGroup;
let guard: TenureGuard;
let sockets: TemporaryDirectory;
/** Opened first and checked last, because the request timeout is at least ten seconds. */
let slow: RawConnection;

aroundAll(async (runSuite) => {
  sockets = await createTemporaryDirectory();
  const env = (name: string): Record<string, string> => ({ ...UNCACHED, TENURE_HTTP_SOCKET: socketOf(name) });
  try {
    await withGroup({ size: 3, env }, async (started) => {
      group = started;
      await group.untilAgreed();
      await Promise.all(group.members.map(warmUp));
      slow = await startSlowClient(await group.holder());
      guard = await TenureGuard.of(group);
      try {
        await runSuite();
      } finally {
        await guard.stop();
      }
    });
  } finally {
    await sockets.remove();
  }
});

afterEach(async () => {
  await guard.awaitPoll();
  expect(await guard.problems()).toStrictEqual([]);
});

function socketOf(name: string): string {
  return join(sockets.path, `${name}.sock`);
}

async function warmUp(member: Sidecar): Promise<void> {
  for (let round = 0; round < 300; round += 1) {
    for (const path of ["/leader", "/cluster", "/nothing"]) await member.request("GET", path);
    await member.ops("/metrics");
  }
}

describe("the lock API", () => {
  it("closes a connection that does not speak HTTP", async () => {
    const { api } = guard.holder.ports;
    const garbage = await (await openRawConnection(api, "\0\0\0\u0001x\r\n\r\n")).ended();
    const large = await (
      await openRawConnection(api, `GET /leader HTTP/1.1\r\nX: ${"x".repeat(20_000)}\r\n\r\n`)
    ).ended();
    expect(garbage).toMatch(/^HTTP\/1\.1 400 /u);
    expect(large).toMatch(/^HTTP\/1\.1 431 /u);
  });

  it("serves /leader on its Unix socket regardless of the Host header", async () => {
    const response = await sendRequest({
      socketPath: socketOf(guard.holder.name),
      path: "/leader",
      headers: { host: "any" },
    });
    expect(response.status).toBe(200);
    expect(JSON.parse(response.text)).toMatchObject({ isLeader: true, self: guard.holder.name });
  });

  it("listens only on loopback", async (context) => {
    const addresses = Object.values(networkInterfaces()).flatMap((rows) => rows ?? []);
    const outside = addresses.filter(({ internal, address }) => !internal && !address.startsWith("fe80:"));
    context.skip(outside.length === 0, "needs a non-loopback address");
    for (const { address } of outside) {
      const outcome = await new Promise((resolve) => {
        const socket = connect({ host: address, port: guard.holder.ports.api });
        socket.once("connect", () => resolve("connected"));
        socket.once("error", (error) => resolve("code" in error ? error.code : error.message));
      });
      assertSafety(() => expect(outcome, address).not.toBe("connected"));
      expect(outcome).toBe("ECONNREFUSED");
    }
  });
});

describe("idle and slow clients", () => {
  it("do not affect the lock API with two thousand connections", async () => {
    const { holder } = guard;
    const before = await openFiles(holder);
    const idle: Socket[] = [];
    while (idle.length < MANY) {
      // Open connections in batches that fit into the kernel's accept queue.
      idle.push(...(await openMany(holder.ports.api, 250)));
      await group.until(`${idle.length} to be accepted`, async () =>
        (await openFiles(holder)) >= before + idle.length ? true : null,
      );
    }
    expect((await sendRequest({ port: holder.ports.api, path: "/cluster" })).status).toBe(200);
    expect((await holder.ops("/healthz")).status).toBe(200);
    for (const socket of idle) socket.destroy();
    await group.until("all connections to close", async () =>
      (await openFiles(holder)) < before + MANY / 2 ? true : null,
    );
  });

  it("do not block probes when they exceed the operations port's limit, and are counted", async () => {
    const { holder } = guard;
    const idle = await openMany(holder.ports.ops, MANY);
    const openedAtMs = performance.now();
    await group.until("a probe to succeed", async () => {
      const response = await sendRequest({ port: holder.ports.ops, path: "/healthz" }).catch(() => null);
      return response?.status === 200 ? true : null;
    });
    // The probe must succeed well before the idle connections would time out.
    expectWithin("the response", performance.now() - openedAtMs, HTTP_REQUEST_TIMEOUT_MS / 2);
    await group.until("the flood to be counted", async () => {
      const count = await holder.faults("http_too_many").catch(() => 0);
      return count > 0 ? true : null;
    });
    for (const socket of idle) socket.destroy();
  });

  it("are disconnected if they never read /watch, while another watcher receives every event", async () => {
    const [follower] = group.othersThan(guard.holder);
    if (follower === undefined) throw new Error("expected three members");
    const reading = await openRawConnection(follower.ports.api, "GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n");
    const path = socketOf(follower.name);
    // Use a Unix socket, for which the kernel buffers only about 200 KiB.
    const stalled = connect(path);
    stalled.pause();
    stalled.on("error", () => undefined);
    stalled.write("GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n");
    await group.until("the stalled watcher to connect", async () => ((await acceptedOn(path)) > 0 ? true : null));
    let index = 0;
    await group.until("the stalled watcher to be disconnected", async () => {
      for (let change = 1; change <= 20; change += 1) {
        await follower.request("PUT", "/eligibility", { body: { eligible: change % 2 === 0 } });
      }
      ({ index } = await follower.leader());
      return (await acceptedOn(path)) === 0 ? true : null;
    });
    expect(index).toBeGreaterThan(100);
    const received = await reading.until(new RegExp(`id: ${index}\n`, "u"));
    expect(received.match(/^event: leadership$/gmu)?.length).toBeGreaterThan(100);
    reading.socket.destroy();
    stalled.destroy();
  });

  it("are rejected beyond the waiter limit, and free their slots when they disconnect", async () => {
    const { holder } = guard;
    const { index } = await holder.leader();
    const done = new AbortController();
    const path = `/leader?index=${index}&wait=300s`;
    const statuses: Promise<number>[] = [];
    for (let count = 0; count <= MAX_WAITERS; count += 1) {
      statuses.push(
        holder.request("GET", path, { signal: done.signal }).then(
          ({ status }) => status,
          () => 0,
        ),
      );
    }
    expect(await Promise.race(statuses)).toBe(503);
    done.abort();
    await Promise.all(statuses);
    const again = await group.until("a free waiter slot", async () => {
      const { status, text } = await holder.request("GET", `/leader?index=${index}&wait=10ms`);
      return status === 200 ? text : null;
    });
    expect((JSON.parse(again) as Leader).index).toBe(index);
  });

  it("get a 408 if they send their headers too slowly", async () => {
    expect(await slow.ended()).toMatch(/^HTTP\/1\.1 408 /u);
  });
});

/** Sends one byte of a header every second, until the connection closes. */
async function startSlowClient({ ports }: Sidecar): Promise<RawConnection> {
  const connection = await openRawConnection(ports.api, "GET /leader HTTP/1.1\r\nHost: localhost\r\nX: ");
  const drip = setInterval(() => connection.socket.write("x"), 1_000);
  connection.socket.once("close", () => clearInterval(drip));
  return connection;
}

async function openMany(port: number, count: number): Promise<readonly Socket[]> {
  const opened = Array.from({ length: count }, async () => {
    const socket = connect({ host: "127.0.0.1", port });
    socket.on("error", () => undefined);
    await new Promise((resolve) => {
      socket.once("connect", resolve);
      socket.once("close", resolve);
    });
    return socket;
  });
  return Promise.all(opened);
}

/** Counts the open connections that a Unix socket has accepted. Linux lists them under the socket's path. */
async function acceptedOn(path: string): Promise<number> {
  const lines = (await readFile("/proc/net/unix", "utf8")).split("\n");
  const listener = 1;
  return lines.filter((line) => line.endsWith(` ${path}`)).length - listener;
}

async function openFiles(member: Sidecar): Promise<number> {
  return (await readdir(`/proc/${member.child.pid}/fd`)).length;
}
