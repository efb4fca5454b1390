/** Tests how a dialler reacts to an inbound connection from its peer, which reveals the peer's identity and address. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { PeerTransport } from "../../../../src/adapters/transport/peer-transport.ts";
import { deadPort } from "./support/dead-port.ts";
import { at, DiallerFixture, WELCOME } from "./support/dialler-fixture.ts";
import { type RawListener, RawPeer } from "../../../support/raw-peer.ts";
import { GROUP_ID, idOf, peerAt, Recorder } from "../../../support/transport-recorder.ts";

const RESTARTED = peerAt("app-1", 3);
const HELLO = { ...WELCOME, kind: "hello" } as const;

let fixture: DiallerFixture;
beforeEach(() => {
  fixture = new DiallerFixture();
  // Maximize the backoff, so that only an immediate redial is fast.
  fixture.random = 0.999;
});
afterEach(async () => {
  await fixture.close();
});

/** Returns an incarnation of app-1 that advertises the listener's port. */
const listening = (incarnation: number, { port }: RawListener): object =>
  peerAt("app-1", incarnation, `127.0.0.1:${port}`);

/** Connects as app-1 and expects a welcome. */
async function connectInbound(transport: PeerTransport, changes: object = {}, from = "127.0.0.1"): Promise<void> {
  const inbound = RawPeer.dial(transport.port, from).send({ ...HELLO, ...changes });
  expect(await inbound.next()).toMatchObject({ kind: "welcome" });
}

const kinds = (): string[] => fixture.seen.events.map(({ kind }) => kind);

describe("inbound connection from a connected peer", () => {
  it("keeps the outbound connection if the identity is unchanged", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    const peer = await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    await connectInbound(transport);
    expect(transport.sendTo("app-1", { kind: "joinRequest" })).toBe(true);
    expect(await peer.next()).toEqual({ kind: "joinRequest" });
    expect(other.accepted()).toBe(1);
    expect(kinds()).toEqual(["connected"]);
  });

  it("drops the outbound connection to a previous incarnation, which may have crashed", async () => {
    const [old, current] = [await fixture.listener(), await fixture.listener()];
    const transport = await fixture.dial([at(old.port)]);
    const unresponsive = await fixture.welcome(old);
    await fixture.seen.untilConnected("app-1");
    await connectInbound(transport, { from: listening(3, current), groupId: null });
    expect(transport.connectedId("app-1")).toBeNull();
    await fixture.welcome(current, { ...WELCOME, from: RESTARTED, groupId: null });
    await fixture.seen.until(() => transport.connectedId("app-1") === RESTARTED.id);
    await unresponsive.closed;
    // No ping timeout or other error was reported.
    expect(kinds()).toEqual(["connected", "disconnected", "connected"]);
    expect([old.accepted(), fixture.backoffs]).toEqual([1, 0]);
  });

  it("reconnects after the peer has joined the group", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    await fixture.welcome(other, { ...WELCOME, groupId: null });
    await fixture.seen.untilConnected("app-1");
    await connectInbound(transport, { from: listening(2, other) });
    await fixture.welcome(other);
    await fixture.seen.until(() => fixture.seen.of("connected").length === 2);
    expect(fixture.seen.of("connected").map(({ groupId }) => groupId)).toEqual([null, GROUP_ID]);
    expect(fixture.seen.faults()).toEqual([]);
  });

  it("emits disconnected even if the peer is removed at the same time", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    fixture.seen.message = (...args): void => {
      expect(transport.connectedId("app-1")).toBeNull();
      transport.setPeers([]);
      Recorder.prototype.message.apply(fixture.seen, args);
    };
    // Send both frames in one packet, so that nothing runs between them.
    RawPeer.dial(transport.port).send({ ...HELLO, from: RESTARTED }, { kind: "joinRequest" });
    await fixture.seen.until(() => fixture.seen.messages().length === 1);
    expect(kinds()).toEqual(["connected", "disconnected", "message"]);
  });
});

describe("inbound connection from a peer that is being dialled", () => {
  it("cancels an attempt to an unresponsive address", async () => {
    const dead = await deadPort();
    const other = await fixture.listener();
    const transport = await fixture.dial([at(dead.port)]);
    await connectInbound(transport, { from: listening(2, other) });
    await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    await dead.close();
    expect(kinds()).toEqual(["connected"]);
    expect(fixture.backoffs).toBe(0);
  });

  it("does not abort a handshake in progress, which could livelock", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    const peer = await other.next();
    await peer.next();
    await connectInbound(transport);
    peer.send(WELCOME);
    await fixture.seen.untilConnected("app-1");
    expect(other.accepted()).toBe(1);
  });

  it("drops a stale incarnation after its handshake, without emitting connected", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    const old = await other.next();
    await old.next();
    await connectInbound(transport, { from: listening(3, other) });
    old.send(WELCOME);
    await fixture.welcome(other, { ...WELCOME, from: RESTARTED });
    await fixture.seen.untilConnected("app-1");
    expect(transport.connectedId("app-1")).toBe(RESTARTED.id);
    expect(kinds()).toEqual(["connected"]);
  });

  it("redials only once, and then accepts whichever incarnation responds", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    await connectInbound(transport, { from: listening(3, other) });
    // The old incarnation is still listening.
    await fixture.welcome(other);
    await fixture.seen.until(() => fixture.seen.of("connected").length === 2);
    expect(transport.connectedId("app-1")).toBe(idOf(2));
    expect(other.accepted()).toBe(2);
  });

  it("starts a new round without backoff when the current attempt fails", async () => {
    const [wrong, right] = [await fixture.listener(), await fixture.listener()];
    const transport = await fixture.dial([at(wrong.port)]);
    const peer = await wrong.next();
    await peer.next();
    await connectInbound(transport, { from: listening(2, right) });
    peer.send({ kind: "refusal", code: "peer_name", message: "this is app-7, not app-1" });
    await fixture.welcome(right);
    await fixture.seen.untilConnected("app-1");
    expect(kinds()).toEqual(["fault", "connected"]);
    expect([wrong.accepted(), fixture.backoffs]).toEqual([1, 0]);
  });
});

describe("source address of an inbound connection", () => {
  const ELSEWHERE = "127.0.0.2";

  it("is dialled first, with the advertised port", async () => {
    const old = await fixture.listener();
    const transport = await fixture.dial([at(old.port)]);
    await fixture.welcome(old);
    await fixture.seen.untilConnected("app-1");
    const current = await fixture.listener(old.port, ELSEWHERE);
    await connectInbound(transport, { from: listening(3, current) }, ELSEWHERE);
    await fixture.welcome(current, { ...WELCOME, from: RESTARTED });
    await fixture.seen.until(() => transport.connectedId("app-1") === RESTARTED.id);
    expect(old.accepted()).toBe(1);
    expect(kinds()).toEqual(["connected", "disconnected", "connected"]);
  });

  it("is skipped in favor of the advertised address if nothing listens there, as behind a proxy", async () => {
    const [old, current] = [await fixture.listener(), await fixture.listener()];
    const transport = await fixture.dial([at(old.port)]);
    await fixture.welcome(old);
    await fixture.seen.untilConnected("app-1");
    await connectInbound(transport, { from: listening(3, current) }, ELSEWHERE);
    await fixture.welcome(current, { ...WELCOME, from: RESTARTED });
    await fixture.seen.until(() => transport.connectedId("app-1") === RESTARTED.id);
    expect(old.accepted()).toBe(1);
  });
});
