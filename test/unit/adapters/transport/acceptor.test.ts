/** Tests the peer port with a scripted dialler: what the port accepts, what it refuses, and the errors it reports. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import {
  MAX_FRAME_BYTES,
  MAX_HANDSHAKE_FRAME_BYTES,
  MAX_PEER_CONNECTIONS,
  PEER_HANDSHAKE_TIMEOUT_MS,
} from "../../../../src/base/limits.ts";
import { MAX_PEER_PENDING } from "../../../../src/adapters/transport/listener.ts";
import type { PeerTransport } from "../../../../src/adapters/transport/peer-transport.ts";
import { rawFrame, RawPeer } from "../../../support/raw-peer.ts";
import {
  GROUP_ID,
  HELLO,
  idOf,
  localPeer,
  OTHER_GROUP_ID,
  peerAt,
  Recorder,
} from "../../../support/transport-recorder.ts";
import { TransportFixture } from "../../../support/transport-fixture.ts";
import { checkSafetyAtEnd } from "../../../support/safety.ts";

const JOIN = { kind: "joinRequest" } as const;
const REMOVED = { kind: "removed", groupId: GROUP_ID, member: idOf(9) } as const;
const SINGLE_VOTER = { voters: [HELLO.from], learners: [] };
const STATE = { index: 0, term: 0, configuration: SINGLE_VOTER, removed: [], lock: [] };
const INSTALL = { kind: "installSnapshot", term: 1, round: 0, snapshot: STATE, leaseDurationMs: 300, holding: null };
const VOTE = { kind: "voteRequest", term: 1, lastIndex: 0, lastTerm: 0 } as const;

let world: TransportFixture;
let acceptor: PeerTransport;
let seen: Recorder;

beforeEach(async () => {
  world = new TransportFixture(null);
  seen = new Recorder();
  acceptor = await world.start(localPeer("app-0", 1), seen);
});
afterEach(async () => {
  await world.close();
});

async function welcomed(hello: object = HELLO): Promise<RawPeer> {
  const peer = RawPeer.dial(acceptor.port).send(hello);
  expect(await peer.next()).toMatchObject({ kind: "welcome" });
  return peer;
}

/** Fails the test, even after another failure, if the transport has delivered a message of one of these kinds. */
function forbidDelivery(...messages: readonly { readonly kind: string }[]): void {
  checkSafetyAtEnd(() =>
    seen
      .messages()
      .filter(({ kind }) => messages.some((message) => message.kind === kind))
      .map(({ kind }) => `a peer outside the group has delivered ${kind}`),
  );
}

describe("inbound handshake", () => {
  it("responds to a hello with a welcome that has the same fields", async () => {
    const peer = RawPeer.dial(acceptor.port).send(HELLO);
    expect(await peer.next()).toEqual({
      kind: "welcome",
      magic: "tenure",
      protocol: 4,
      version: "0.1.0 r11",
      group: "app",
      groupId: GROUP_ID,
      from: peerAt("app-0", 1, `127.0.0.1:${acceptor.port}`),
      to: "app-1",
    });
  });

  it.each([
    ["a wrong magic", { magic: "raft" }, "peer_protocol"],
    ["another protocol", { protocol: 2 }, "peer_protocol"],
    ["another group", { group: "other" }, "peer_group"],
    ["another group id", { groupId: OTHER_GROUP_ID }, "peer_group"],
    ["another name", { to: "app-2" }, "peer_name"],
    ["a name in capitals", { from: peerAt("APP-1", 2) }, "frame_malformed"],
    ["a missing incarnation", { from: { name: "app-1", address: "127.0.0.1:1" } }, "frame_malformed"],
    ["a malformed incarnation", { from: { ...HELLO.from, id: "x" } }, "frame_malformed"],
  ])("refuses %s, reports the error at both ends and closes", async (_what, changes, code) => {
    forbidDelivery(JOIN);
    const peer = RawPeer.dial(acceptor.port).send({ ...HELLO, ...changes }, JOIN);
    expect(await peer.next()).toStrictEqual({ kind: "refusal", code, message: expect.any(String) as string });
    expect(await peer.closed).toBeNull();
    await seen.untilFault(code as "peer_group");
    expect(seen.faults()).toHaveLength(1);
    expect(seen.messages()).toEqual([]);
  });

  it("describes the mismatch in the refusal", async () => {
    const group = RawPeer.dial(acceptor.port).send({ ...HELLO, group: "other" });
    expect((await group.next())?.["message"]).toBe('this peer belongs to group "app", not "other"');
    const name = RawPeer.dial(acceptor.port).send({ ...HELLO, to: "app-2" });
    expect((await name.next())?.["message"]).toBe("this is app-0, not app-2");
  });

  it("reports each of ten refusals, even with a successful handshake in between", async () => {
    for (let nth = 1; nth <= 10; nth += 1) {
      const peer = RawPeer.dial(acceptor.port).send({ ...HELLO, group: "other" });
      await peer.next();
      await peer.closed;
      await seen.until(() => seen.faults().length === nth);
      if (nth === 5) await welcomed();
    }
    expect(new Set(seen.faults().map(({ code, peer, message }) => `${code} ${peer} ${message}`)).size).toBe(1);
    expect(seen.faults()[0]).toMatchObject({ code: "peer_group", peer: "app-1" });
  });

  it("welcomes and closes a connection from the same process without an error", async () => {
    const peer = RawPeer.dial(acceptor.port).send({ ...HELLO, from: peerAt("app-0", 1) });
    expect(await peer.next()).toMatchObject({ kind: "welcome", from: { id: idOf(1) } });
    await peer.closed;
    expect(seen.events).toEqual([]);
  });

  it("accepts messages in the same packet as the hello", async () => {
    RawPeer.dial(acceptor.port).send(HELLO, JOIN, VOTE);
    await seen.until(() => seen.messages().length === 2);
    expect(seen.messages()).toEqual([JOIN, VOTE]);
  });

  it("refuses a message that precedes the hello", async () => {
    forbidDelivery(JOIN);
    const peer = RawPeer.dial(acceptor.port).send(JOIN);
    expect(await peer.next()).toMatchObject({ kind: "refusal", code: "peer_protocol" });
    await peer.closed;
    expect(seen.messages()).toEqual([]);
  });

  it("times out on an incomplete hello", async () => {
    const startMs = performance.now();
    const peer = RawPeer.dial(acceptor.port).bytes(rawFrame(HELLO).subarray(0, 20));
    await peer.closed;
    expect(performance.now() - startMs).toBeGreaterThan(PEER_HANDSHAKE_TIMEOUT_MS - 50);
    await seen.untilFault("peer_timeout");
    expect(seen.faults()).toMatchObject([{ peer: "127.0.0.1" }]);
  });

  it("reports no error for a TCP health check", async () => {
    const probe = RawPeer.dial(acceptor.port);
    probe.socket.end();
    await probe.closed;
    await welcomed();
    expect(seen.events).toEqual([]);
  });

  it("reports the code of a refusal that follows the welcome", async () => {
    const peer = await welcomed();
    peer.send({ kind: "refusal", code: "peer_certificate", message: "no peer" });
    await seen.untilFault("peer_certificate");
    expect(seen.faults()[0]?.peer).toBe("app-1");
    expect(seen.faults()[0]?.message).toContain("no peer");
    await peer.closed;
  });
});

describe("inbound frames", () => {
  it.each([
    ["invalid JSON", rawFrame("{"), "frame_malformed"],
    ["invalid UTF-8", rawFrame(JSON.stringify(JOIN)).fill(0xff, 8, 9), "frame_malformed"],
    ["a length of 0", Buffer.alloc(4), "frame_malformed"],
    ["a length above the limit", Buffer.from([0x00, 0x10, 0x00, 0x01]), "frame_too_large"],
    ["an HTTP request", Buffer.from("GET / HTTP/1.1\r\n"), "frame_too_large"],
  ])("closes the connection on %s, after delivering the earlier frames", async (_what, bytes, code) => {
    const peer = await welcomed();
    peer.bytes(Buffer.concat([rawFrame(JOIN), bytes, rawFrame(JOIN)]));
    expect(await peer.next()).toMatchObject({ kind: "refusal", code });
    await peer.closed;
    await seen.untilFault(code as "frame_malformed");
    expect(seen.messages()).toEqual([JOIN]);
    expect(seen.faults()).toHaveLength(1);
    expect(seen.faults()[0]?.peer).toBe("app-1");
  });

  it("ignores an unknown kind and keeps the connection open", async () => {
    (await welcomed()).send(JOIN, { kind: "moonRequest" }, JOIN);
    await seen.until(() => seen.messages().length === 2);
  });

  it("raises the size limit after the handshake", async () => {
    const client = RawPeer.dial(acceptor.port).bytes(rawFrame("x".repeat(MAX_HANDSHAKE_FRAME_BYTES + 1)));
    expect(await client.next()).toMatchObject({ kind: "refusal", code: "frame_too_large" });
    const peer = await welcomed();
    const padded = JSON.stringify(JOIN).padEnd(MAX_FRAME_BYTES, " ");
    peer.bytes(rawFrame(padded));
    await seen.until(() => seen.messages().length === 1);
  });

  it("does not deliver a frame that is truncated by the end of the stream", async () => {
    const peer = await welcomed();
    peer.socket.end(Buffer.concat([rawFrame(JOIN), rawFrame(JOIN).subarray(0, 9)]));
    await seen.untilFault("peer_unreachable");
    expect(seen.messages()).toEqual([JOIN]);
  });
});

describe("inbound messages", () => {
  it("drops Raft messages without an agreed group ID, but delivers membership messages", async () => {
    forbidDelivery(VOTE, INSTALL);
    const peer = await welcomed({ ...HELLO, groupId: null });
    peer.send(VOTE, INSTALL, REMOVED, VOTE, INSTALL, JOIN);
    await seen.until(() => seen.messages().length > 1);
    const common = { kind: "message", from: HELLO.from, groupId: null };
    expect(seen.of("message")).toEqual([REMOVED, JOIN].map((message) => ({ ...common, message })));
  });

  it("drops messages on a connection that predates a change of group", async () => {
    forbidDelivery(VOTE);
    const early = await welcomed();
    acceptor.setLocal(localPeer("app-0", 1, { groupId: OTHER_GROUP_ID }));
    early.send(VOTE, JOIN);
    expect(await early.closed).toBeNull();
    const late = await welcomed({ ...HELLO, groupId: OTHER_GROUP_ID });
    late.send(JOIN);
    await seen.until(() => seen.messages().length > 0);
    expect(seen.of("message").map(({ groupId }) => groupId)).toEqual([OTHER_GROUP_ID]);
  });

  it("stops delivering once a handler has changed the local identity", async () => {
    const peer = await welcomed();
    seen.message = (from, message, groupId): void => {
      Recorder.prototype.message.call(seen, from, message, groupId);
      acceptor.setLocal(localPeer("app-0", 1));
    };
    peer.send(JOIN, JOIN, VOTE);
    await peer.closed;
    expect(seen.messages()).toEqual([JOIN]);
  });

  it("distinguishes two incarnations with the same name", async () => {
    const old = await welcomed();
    const restarted = await welcomed({ ...HELLO, from: peerAt("app-1", 3) });
    old.send(JOIN);
    restarted.send(VOTE);
    await seen.until(() => seen.messages().length === 2);
    expect(new Set(seen.of("message").map(({ from }) => from.id))).toEqual(new Set([idOf(2), idOf(3)]));
  });

  it("closes the older connection when an incarnation reconnects", async () => {
    const older = await welcomed();
    const newer = await welcomed();
    await older.closed;
    newer.send(JOIN);
    await seen.until(() => seen.messages().length === 1);
    expect(seen.faults()).toEqual([]);
  });
});

describe("inbound keepalive", () => {
  it("responds to a ping with a pong", async () => {
    const peer = await welcomed();
    peer.send({ kind: "ping" });
    expect(await peer.next()).toEqual({ kind: "pong" });
  });
});

describe("connection limits", () => {
  it("admits a peer while a thousand unauthenticated clients are connected", async () => {
    const clients = Array.from({ length: 1_000 }, () => RawPeer.dial(acceptor.port));
    await Promise.race(clients.map(({ closed }) => closed));
    const peer = await welcomed();
    peer.send(JOIN);
    await seen.until(() => seen.messages().length === 1);
    // A second flood must not evict the established peer.
    const more = Array.from({ length: 1_000 }, () => RawPeer.dial(acceptor.port));
    await Promise.race(more.map(({ closed }) => closed));
    peer.send(JOIN, { kind: "ping" });
    expect(await peer.next()).toEqual({ kind: "pong" });
    expect(seen.messages()).toHaveLength(2);
    // One error is reported per evicted connection.
    const tooMany = seen.faults("peer_too_many").length;
    expect(tooMany).toBeGreaterThan(2 * MAX_PEER_PENDING);
    expect(tooMany).toBeLessThanOrEqual(2_000 - MAX_PEER_PENDING);
    for (const { socket } of [...clients, ...more]) socket.destroy();
  });

  it("keeps at most MAX_PEER_PENDING pending connections", async () => {
    const clients = Array.from({ length: MAX_PEER_PENDING + 10 }, () => RawPeer.dial(acceptor.port));
    let open = clients.length;
    for (const { closed } of clients) void closed.then(() => (open -= 1));
    await seen.untilFault("peer_too_many");
    await Promise.all(clients.slice(0, 10).map(({ closed }) => closed));
    expect(open).toBe(MAX_PEER_PENDING);
    expect(seen.faults("peer_too_many")).toHaveLength(10);
  });

  it("refuses a new peer at the limit, but accepts a reconnecting one", async () => {
    const from = (number: number): object => peerAt(`app-${number}`, number);
    const numbers = Array.from({ length: MAX_PEER_CONNECTIONS }, (_, at) => at + 10);
    const peers: RawPeer[] = [];
    for (const number of numbers) peers.push(await welcomed({ ...HELLO, from: from(number) }));
    const newest = RawPeer.dial(acceptor.port).send({ ...HELLO, from: from(9) });
    expect(await newest.next()).toMatchObject({ kind: "refusal", code: "peer_too_many" });
    await newest.closed;
    const again = await welcomed({ ...HELLO, from: from(10) });
    await peers[0]?.closed;
    again.socket.end();
    await again.closed;
    await welcomed({ ...HELLO, from: from(9) });
  });

  it("accepts a member while pods without a group are at their limit", async () => {
    for (let number = 10; number < 10 + MAX_PEER_CONNECTIONS; number += 1)
      await welcomed({ ...HELLO, groupId: null, from: peerAt(`app-${number}`, number) });
    const newest = RawPeer.dial(acceptor.port).send({ ...HELLO, groupId: null, from: peerAt("app-8", 8) });
    expect(await newest.next()).toMatchObject({ kind: "refusal", code: "peer_too_many" });
    await welcomed({ ...HELLO, from: peerAt("app-9", 9) });
  });
});
