/** Tests the dialler: the outbound handshake, the backoff, and the choice of addresses. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { PEER_BACKOFF_MIN_MS, PEER_HANDSHAKE_TIMEOUT_MS } from "../../../../src/base/limits.ts";
import { PEER_CONNECT_TIMEOUT_MS } from "../../../../src/adapters/transport/outbound-connection.ts";
import { deadPort } from "./support/dead-port.ts";
import { APP_0, at, DiallerFixture, membersAt, WELCOME } from "./support/dialler-fixture.ts";
import { type RawListener, RawPeer } from "../../../support/raw-peer.ts";
import { GROUP_ID, idOf, localPeer, OTHER_GROUP_ID, peerAt, Recorder } from "../../../support/transport-recorder.ts";

let fixture: DiallerFixture;
beforeEach(() => {
  fixture = new DiallerFixture();
});
afterEach(async () => {
  await fixture.close();
});

describe("outbound handshake", () => {
  it("starts with a hello that names the sender and the expected peer", async () => {
    const other = await fixture.listener();
    const { address } = await fixture.dial([at(other.port)]);
    const connection = await other.next();
    expect(await connection.next()).toEqual({
      kind: "hello",
      magic: "tenure",
      protocol: 4,
      version: "0.1.0 r11",
      group: "app",
      groupId: GROUP_ID,
      from: peerAt("app-0", 1, address),
      to: "app-1",
    });
    expect(fixture.seen.of("connected")).toEqual([]);
    connection.send(WELCOME);
    await fixture.seen.untilConnected("app-1");
  });

  it.each([
    ["another name at a reused address", { from: peerAt("app-7", 2) }, "peer_name"],
    ["a welcome for another pod", { to: "app-7" }, "peer_name"],
    ["another group", { group: "other" }, "peer_group"],
    ["another group id", { groupId: OTHER_GROUP_ID }, "peer_group"],
    ["another protocol", { protocol: 2 }, "peer_protocol"],
    ["a wrong magic", { magic: "raft" }, "peer_protocol"],
    ["a frame that is not a welcome", { kind: "ping" }, "frame_malformed"],
  ])("rejects %s and redials", async (_what, changes, code) => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    const peer = await fixture.welcome(other, { ...WELCOME, ...changes });
    await peer.closed;
    await fixture.seen.untilFault(code as "peer_name");
    expect(transport.connectedId("app-1")).toBeNull();
    await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    expect(fixture.seen.faults()).toHaveLength(1);
    expect(fixture.seen.faults()[0]?.message).toContain(`127.0.0.1:${other.port}: `);
  });

  it("sends the acceptor the reason for a rejection", async () => {
    const other = await fixture.listener();
    await fixture.dial([at(other.port)]);
    const peer = await fixture.welcome(other, { ...WELCOME, group: "other" });
    expect(await peer.next()).toMatchObject({ kind: "refusal", code: "peer_group" });
  });

  it("reports every refusal with its code and message", async () => {
    const other = await fixture.listener();
    fixture.random = 0;
    await fixture.dial([at(other.port)]);
    const refuse = async (message: string): Promise<void> => {
      const peer = await other.next();
      await peer.next();
      peer.send({ kind: "refusal", code: "peer_group", message });
      await peer.closed;
    };
    const messages = ["no time", ...Array.from({ length: 8 }, () => "no room"), "no time"];
    for (const message of messages) await refuse(message);
    await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    const texts = fixture.seen.faults("peer_group").map(({ message }) => message.replace(/^.*remote end: /, ""));
    expect(texts).toEqual(messages);
  });

  it("times out without a welcome", async () => {
    const other = await fixture.listener();
    await fixture.dial([at(other.port)]);
    const startMs = performance.now();
    const peer = await other.next();
    await peer.closed;
    expect(performance.now() - startMs).toBeGreaterThan(PEER_HANDSHAKE_TIMEOUT_MS - 50);
    await fixture.seen.untilFault("peer_timeout");
  });

  it("rejects an oversized frame", async () => {
    const other = await fixture.listener();
    await fixture.dial([at(other.port)]);
    const peer = await other.next();
    peer.bytes(Buffer.from("HTTP/1.1 400 Bad Request\r\n"));
    await fixture.seen.untilFault("frame_too_large");
    expect(fixture.seen.faults()[0]?.message).toContain('"HTTP"');
  });
});

describe("dialler backoff", () => {
  /** Closes `count` connections and returns the delays between them. */
  async function gapsOf(listener: RawListener, count: number): Promise<number[]> {
    const gapsMs: number[] = [];
    let lastMs = performance.now();
    for (let nth = 0; nth < count; nth += 1) {
      const peer = await listener.next();
      gapsMs.push(performance.now() - lastMs);
      peer.socket.destroy();
      await peer.closed;
      lastMs = performance.now();
    }
    return gapsMs.slice(1);
  }

  it("doubles after each failure and resets after a successful connection", async () => {
    const other = await fixture.listener();
    fixture.random = 0.999;
    await fixture.dial([at(other.port)]);
    const gapsMs = await gapsOf(other, 5);
    for (const [nth, gapMs] of gapsMs.entries()) expect(gapMs).toBeGreaterThan(0.9 * 40 * 2 ** nth);
    const peer = await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    peer.socket.end();
    const startMs = performance.now();
    await other.next();
    // Without the reset, the delay would be at least 0.6 s.
    expect(performance.now() - startMs).toBeLessThan(400);
  });

  it("ends when the peer connects", async () => {
    const other = await fixture.listener();
    fixture.random = 0.999;
    const transport = await fixture.dial([at(other.port)]);
    // After five failed rounds, the next delay is at least 0.6 s.
    await gapsOf(other, 5);
    const startMs = performance.now();
    const peer = RawPeer.dial(transport.port);
    peer.send({ ...WELCOME, kind: "hello" });
    await other.next();
    expect(performance.now() - startMs).toBeLessThan(400);
    peer.socket.destroy();
  });

  it("never falls below the minimum", async () => {
    const other = await fixture.listener();
    fixture.random = 0;
    await fixture.dial([at(other.port)]);
    for (const gapMs of await gapsOf(other, 5)) expect(gapMs).toBeGreaterThan(PEER_BACKOFF_MIN_MS - 3);
  });
});

describe("dialler addresses", () => {
  it("tries addresses in order until it reaches the expected peer", async () => {
    const [wrong, right, later] = [await fixture.listener(), await fixture.listener(), await fixture.listener()];
    await fixture.dial([at(wrong.port), at(right.port), at(later.port)]);
    await fixture.welcome(wrong, { ...WELCOME, from: peerAt("app-7", 7) });
    await fixture.welcome(right);
    await fixture.seen.untilConnected("app-1");
    expect(fixture.seen.faults().map(({ code }) => code)).toEqual(["peer_name"]);
    expect(later.accepted()).toBe(0);
  });

  it("learns the new port each time the peer restarts and connects", async () => {
    const transport = await fixture.dial([]);
    const fault = { kind: "fault", code: "peer_unreachable", peer: "app-1" };
    await fixture.seen.until(() => fixture.seen.faults().length >= 3);
    expect(fixture.seen.events.slice(0, 3)).toMatchObject([fault, fault, fault]);
    for (const incarnation of [2, 3]) {
      const other = await fixture.world.start(localPeer("app-1", incarnation), new Recorder());
      other.setPeers([peerAt("app-0", 1, transport.address)]);
      await fixture.seen.until(() => transport.connectedId("app-1") === idOf(incarnation));
      await other.close();
    }
  });

  it("skips this node's own address without an error", async () => {
    const other = await fixture.listener();
    const transport = await fixture.world.start(APP_0, fixture.seen);
    transport.setPeers(membersAt([at(transport.port), at(other.port)]));
    await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    expect(fixture.seen.faults()).toEqual([]);
  });

  it("rejects an address that now belongs to another pod", async () => {
    const transport = await fixture.world.start(APP_0, fixture.seen);
    const reused = await fixture.world.start(localPeer("app-7", 7), new Recorder());
    transport.setPeers(membersAt([at(reused.port)]));
    await fixture.seen.untilFault("peer_name");
    expect(fixture.seen.faults()[0]?.message).toContain("this is app-7, not app-1");
    expect(transport.connectedId("app-1")).toBeNull();
    const moved = await fixture.world.start(localPeer("app-1", 2), new Recorder());
    transport.setPeers(membersAt([at(reused.port), at(moved.port)]));
    await fixture.seen.untilConnected("app-1");
    expect(transport.connectedId("app-1")).toBe(idOf(2));
  });

  it("moves on from a dead host after the connect timeout", async () => {
    const dead = await deadPort();
    const other = await fixture.listener();
    const startMs = performance.now();
    await fixture.dial([at(dead.port), at(other.port)]);
    await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    const tookMs = performance.now() - startMs;
    await dead.close();
    expect(tookMs).toBeGreaterThan(PEER_CONNECT_TIMEOUT_MS - 50);
    expect(tookMs).toBeLessThan(PEER_HANDSHAKE_TIMEOUT_MS);
    await fixture.seen.untilFault("peer_timeout");
  });

  it("moves on from an address that accepts but never responds", async () => {
    const [silent, other] = [await fixture.listener(), await fixture.listener()];
    await fixture.dial([at(silent.port), at(other.port)]);
    await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    expect([silent.accepted(), fixture.backoffs]).toEqual([1, 0]);
  });
});
