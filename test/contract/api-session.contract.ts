/** The upgrade, framing and limits of `/session`, over real sockets. */
import { once } from "node:events";
import { connect } from "node:net";
import { describe, expect, it } from "vitest";
import { MAX_SESSION_MESSAGES_PER_TURN } from "../../src/base/limits.ts";
import { MAX_SESSION_MESSAGE_BYTES } from "../../src/features/locks/session/input.ts";
import { eventually, json, openRawConnection } from "../support/http.ts";
import { startApiFixture } from "../support/lock-api.ts";
import { assertSafety } from "../support/violation.ts";

const UPGRADE = "Connection: Upgrade\r\nUpgrade: tenure-session\r\n";
const head = (target = "/session?client=a", headers = `Host: localhost\r\n${UPGRADE}`) =>
  `GET ${target} HTTP/1.1\r\n${headers}\r\n`;
const renew = (at: number) => `{"op":"renew","at":${at}}\n`;

describe("the upgrade", () => {
  it("is followed by hello, and by the responses to messages that were sent with the request", async () => {
    const { api } = await startApiFixture();
    const connection = await openRawConnection(api.port, head() + renew(1.5));
    expect((await connection.until(/renewed.*\n/u)).split("\r\n\r\n")).toEqual([
      "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tenure-session",
      '{"event":"hello","leaseMs":4000}\n{"event":"renewed","at":1.5,"ttlMs":0}\n',
    ]);
  });

  it.each([
    ["no Upgrade header", head(undefined, "Host: localhost\r\n"), 426, "upgrade_required"],
    ["no client ID", head("/session"), 400, "query_invalid"],
    ["an invalid client ID", head("/session?client=a%20b"), 400, "query_invalid"],
    ["another host", head(undefined, `Host: example.org\r\n${UPGRADE}`), 403, "host_forbidden"],
    ["another origin", head(undefined, `Host: localhost\r\nOrigin: null\r\n${UPGRADE}`), 403, "host_forbidden"],
  ])("is refused with %s", async (_, request, status, code) => {
    const { api, locks } = await startApiFixture();
    const connection = await openRawConnection(api.port, request);
    const response = await connection.until(/^HTTP\/1\.1 101|\}\}/u);
    assertSafety(() => expect(response).not.toMatch(/^HTTP\/1\.1 101/u));
    expect(response).toMatch(new RegExp(`^HTTP/1.1 ${status} [^]*"code":"${code}"`, "u"));
    expect(locks.calls).toEqual([]);
  });

  it("to HTTP/2, which Java offers by default, is ignored", async () => {
    const { api } = await startApiFixture();
    const request = head("/leader", "Host: localhost\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n");
    expect(await (await openRawConnection(api.port, request)).until(/\}/u)).toContain('"isLeader"');
  });

  it("is refused beyond the limit, except to replace a client's own session, and leaves /leader alone", async () => {
    const { api, locks, request } = await startApiFixture({ maxSessions: 1, maxConnections: 2 });
    const first = await openRawConnection(api.port, head());
    await first.until(/hello/u);
    const other = await openRawConnection(api.port, head("/session?client=b"));
    expect(await other.until(/\}\}/u)).toMatch(/^HTTP\/1.1 503 [^]*too_many_waiters/u);
    await (await openRawConnection(api.port, head())).until(/hello/u);
    await first.ended();
    expect(locks.calls).toEqual(["session a opened", "session a closed", "session a opened"]);
    expect(json(await request("/leader"))).toHaveProperty("isLeader");
  });
});

describe("a message", () => {
  it("may be split anywhere, end with CRLF and have unknown fields", async () => {
    const { api, locks } = await startApiFixture();
    const socket = connect(api.port, "127.0.0.1").setNoDelay().resume();
    socket.write(head());
    for (const byte of Buffer.from('\n{"op":"acquire","id":1,"name":"é🔒","at":2,"later":true}\r\n')) {
      await new Promise((resolve) => void socket.write(Buffer.of(byte), () => setTimeout(resolve, 1)));
    }
    await eventually(() => locks.calls.length === 2);
    expect(locks.calls[1]).toBe('session a {"op":"acquire","id":1,"name":"é🔒","at":2}');
    socket.destroy();
  });

  it.each([
    ["not JSON", "acquire x\n", "not valid JSON"],
    ["not an object", "7\n", "must be a JSON object"],
    ["an unknown operation", '{"op":"steal"}\n', "op must be acquire"],
    ["a missing field", '{"op":"acquire","id":1,"name":"x"}\n', "at is missing"],
    ["an invalid field", '{"op":"release","id":0}\n', "id must be a positive integer"],
    ["too long", "x".repeat(MAX_SESSION_MESSAGE_BYTES + 1), "longer than"],
  ])("that is %s ends the session, after the messages before it", async (_, line, expected) => {
    const { api, locks } = await startApiFixture();
    const connection = await openRawConnection(api.port, head() + renew(1) + line);
    expect(await connection.ended()).toMatch(new RegExp(`renewed.*\n.*"message_invalid".*${expected}.*\n$`, "u"));
    expect(locks.calls.at(-1)).toBe("session a closed");
  });

  it.each([
    ["complete", "\n"],
    ["unfinished", ""],
  ])("is limited in bytes, not in characters, if it is %s", async (_, ending) => {
    const { api } = await startApiFixture();
    const renewalOfSize = (bytes: number): string => {
      const message = `{"op":"renew","at":1,"padding":"${"€".repeat(80_000)}"}`;
      return message + " ".repeat(bytes - Buffer.byteLength(message));
    };
    const input = `${renewalOfSize(MAX_SESSION_MESSAGE_BYTES)}\n${renewalOfSize(MAX_SESSION_MESSAGE_BYTES + 1)}`;
    const connection = await openRawConnection(api.port, head() + input + ending);
    expect(await connection.ended()).toMatch(/hello.*\n.*renewed.*\n.*"message_invalid".*longer than.*\n$/u);
  });
});

describe("a session", () => {
  it("processes all input of a client that has exited, a bounded number of messages per turn", async () => {
    const { api, locks } = await startApiFixture();
    const count = 8 * MAX_SESSION_MESSAGES_PER_TURN;
    const socket = connect(api.port, "127.0.0.1").resume();
    socket.end(head() + '{"op":"release","id":1}\n'.repeat(count));
    let largestBatch = 0;
    while (locks.calls.at(-1) !== "session a closed") {
      const before = locks.calls.length;
      await new Promise(setImmediate);
      largestBatch = Math.max(largestBatch, locks.calls.length - before);
    }
    expect(locks.calls).toHaveLength(count + 2);
    // One turn of this loop can see the end of one budget and the start of the next.
    expect(largestBatch).toBeLessThanOrEqual(2 * MAX_SESSION_MESSAGES_PER_TURN + 2);
  });

  it("is closed if its client does not read", async () => {
    const { api, locks } = await startApiFixture();
    const socket = connect(api.port, "127.0.0.1").on("error", () => undefined);
    socket.write(head());
    const batch = renew(1_234_567.890_123_456).repeat(2_000);
    while (locks.calls.at(-1) !== "session a closed") {
      if (!socket.writableNeedDrain) socket.write(batch);
      await new Promise(setImmediate);
    }
    expect(locks.calls.length).toBeGreaterThan(50_000);
    socket.destroy();
  });

  it("ends when the API closes", async () => {
    const { api, locks } = await startApiFixture();
    const socket = connect(api.port, "127.0.0.1");
    socket.write(head());
    await once(socket, "data");
    await Promise.all([api.close(), once(socket.resume(), "close")]);
    expect(locks.calls).toEqual(["session a opened", "session a closed"]);
  });
});
