/** Leaked connections are bounded, and a silent holder keeps a connection (src/adapters/api/idle-connections.ts). */
import { describe, expect, it, onTestFinished } from "vitest";
import type { LockApiLimits } from "../../src/adapters/api/server.ts";
import { OWNER } from "../support/fake-application.ts";
import { eventually, openRawConnection, type RawConnection } from "../support/http.ts";
import { startApiFixture } from "../support/lock-api.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";

const MAX_IDLE = 6;
const LEAKED = 4 * MAX_IDLE;
const settings = { connectionsCheckingInterval: 5, keepAliveTimeout: HANG_TIMEOUT_MS };

const lead = (client: string): string => `GET /leader?client=${client}`;
const acquire = (name: string, client: string): string => `PUT /locks/${name}/leader?client=${client}`;

async function start(limits: Partial<LockApiLimits> = {}) {
  const { api, application } = await startApiFixture({
    settings: { ...settings, headersTimeout: 0, requestTimeout: 0 },
    longIdleMs: 0,
    maxLongIdleConnections: MAX_IDLE,
    ...limits,
  });
  application.hold(7);
  const all: RawConnection[] = [];
  onTestFinished(() => all.forEach(({ socket }) => socket.destroy()));

  /** Sends the requests on a new connection, which then stays idle. */
  const open = async (...requests: readonly string[]): Promise<RawConnection> => {
    const text = requests.map((request) => `${request} HTTP/1.1\r\nHost: localhost\r\n\r\n`).join("");
    const connection = await openRawConnection(api.port, text);
    all.push(connection);
    await connection.until(new RegExp(`(HTTP/1\\.1 .*){${requests.length}}`, "su"));
    return connection;
  };
  const leak = async (requestOf: (at: number) => string): Promise<void> => {
    for (let at = 0; at < LEAKED; at += 1) await open(requestOf(at));
  };
  const countOpen = (): number => all.filter(isOpen).length;
  return { api, application, open, leak, countOpen };
}

function isOpen({ socket }: RawConnection): boolean {
  return !socket.closed;
}

describe.each([
  { leak: "no client ID", requestOf: () => "GET /" },
  { leak: "one client ID", requestOf: () => lead("leaker") },
  { leak: "a new client ID each", requestOf: (at: number) => lead(`leaker-${at}`) },
  { leak: "the ID of a holder", requestOf: () => acquire("leaky", "leaker") },
])("connections that are leaked with $leak", ({ requestOf }) => {
  it("are closed down to the limit, and those of silent holders stay open", async () => {
    const { open, leak, countOpen } = await start();
    const leader = await open(lead(OWNER));
    // The pool may close either of these later.
    const pooled = [await open(acquire("a", "pooled")), await open(acquire("a", "pooled"))];
    const shared = await open(acquire("b", "first"), acquire("b", "second"), lead("second"));

    await leak(requestOf);
    await eventually(() => countOpen() <= MAX_IDLE);
    expect([leader, ...pooled, shared].map(isOpen)).toEqual([true, true, true, true]);
    expect(countOpen()).toBe(MAX_IDLE);
  });

  it("do not displace a holder's only connection at the limit on all connections", async () => {
    const { open, leak, countOpen } = await start({ maxConnections: 8, maxLongIdleConnections: Infinity });
    const holders = [await open(lead(OWNER)), await open(acquire("a", "worker"))];
    await leak(requestOf);
    await eventually(() => countOpen() <= 8);
    expect(holders.map(isOpen)).toEqual([true, true]);
  });
});

it("every holder keeps one connection, even beyond the limit", async () => {
  const { open, leak, countOpen } = await start();
  const anonymous = await open("GET /");
  await leak((at) => acquire(`lock-${at}`, `worker-${at}`));
  await eventually(() => !isOpen(anonymous));
  expect(countOpen()).toBe(LEAKED);
});

it("a leader that also holds a named lock keeps the connection of each", async () => {
  const { open } = await start({ maxLongIdleConnections: 0 });
  const connections = [await open(lead(OWNER)), await open(acquire("a", OWNER))];
  const anonymous = await open("GET /");
  await eventually(() => !isOpen(anonymous));
  expect(connections.map(isOpen)).toEqual([true, true]);
});

it("a pending long poll does not count as idle", async () => {
  const { api, application, open } = await start({ maxLongIdleConnections: 0 });
  const requests = ["/", "/leader?index=99&wait=300s"].map((path) => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
  const poll = await openRawConnection(api.port, requests.join(""));
  await eventually(() => application.listeners() === 1);
  const anonymous = await open("GET /");
  await eventually(() => !isOpen(anonymous));
  expect(isOpen(poll)).toBe(true);
  poll.socket.destroy();
});
