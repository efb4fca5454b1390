/** Tests an outbound connection: keepalive, reconnecting, backpressure and closing. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import {
  MAX_FRAME_BYTES,
  MAX_PEER_QUEUE_BYTES,
  PEER_CLOSE_TIMEOUT_MS,
  PEER_PING_TIMEOUT_MS,
} from "../../../../src/base/limits.ts";
import { logIndex, term } from "../../../../src/base/types.ts";
import { APP_0, APP_1, at, DiallerFixture } from "./support/dialler-fixture.ts";
import { appendRequest } from "../../../support/messages.ts";
import { entryOfLength } from "../../../support/storage-sequences.ts";
import { idOf } from "../../../support/transport-recorder.ts";

/** An append of about 140 kB, which fills the send buffer quickly. */
const LARGE = appendRequest(1, {
  entries: Array.from({ length: 128 }, (_, nth) => entryOfLength(nth + 1, 1, 1_100)),
});

let fixture: DiallerFixture;
beforeEach(() => {
  fixture = new DiallerFixture();
});
afterEach(async () => {
  await fixture.close();
});

describe("OutboundConnection", () => {
  it("reconnects immediately, without an error, after a graceful close", async () => {
    const other = await fixture.listener();
    await fixture.dial([at(other.port)]);
    const first = await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    const startMs = performance.now();
    first.socket.end();
    await fixture.welcome(other);
    expect(performance.now() - startMs).toBeLessThan(500);
    await fixture.seen.until(() => fixture.seen.of("connected").length === 2);
    expect(fixture.seen.events.map(({ kind }) => kind)).toEqual(["connected", "disconnected", "connected"]);
  });

  it("reports a reset and reconnects", async () => {
    const other = await fixture.listener();
    await fixture.dial([at(other.port)]);
    const first = await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    first.socket.resetAndDestroy();
    await fixture.welcome(other);
    await fixture.seen.until(() => fixture.seen.of("connected").length === 2);
    expect(fixture.seen.events.map(({ kind }) => kind)).toEqual(["connected", "fault", "disconnected", "connected"]);
    expect(fixture.seen.faults("peer_unreachable")).toHaveLength(1);
  });

  it("sends one ping at a time and reports the round-trip time", async () => {
    const other = await fixture.listener();
    await fixture.dial([at(other.port)]);
    const peer = await fixture.welcome(other);
    expect(await peer.next()).toEqual({ kind: "ping" });
    peer.send({ kind: "pong" });
    await fixture.seen.until(() => fixture.seen.of("roundTrip").length === 1);
    const [trip] = fixture.seen.of("roundTrip");
    expect(trip?.name).toBe("app-1");
    expect(trip?.durationMs).toBeGreaterThan(0);
    expect(trip?.durationMs).toBeLessThan(500);
    expect(await peer.next()).toEqual({ kind: "ping" });
    peer.send({ kind: "pong" }, { kind: "pong" });
    await fixture.seen.untilFault("frame_malformed");
  });

  it("piggybacks a due ping on a message", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    const peer = await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    const withPing = new Promise<string>((resolve) => {
      peer.socket.on("data", (chunk: Buffer) => void (chunk.includes("ping") && resolve(chunk.toString())));
    });
    const sender = setInterval(() => transport.send(APP_1, appendRequest(1)), 20);
    expect(await withPing).toContain("appendRequest");
    clearInterval(sender);
  });

  it("closes when a ping times out", async () => {
    const other = await fixture.listener();
    await fixture.dial([at(other.port)]);
    const peer = await fixture.welcome(other);
    await peer.next();
    const startMs = performance.now();
    await peer.closed;
    expect(performance.now() - startMs).toBeGreaterThan(PEER_PING_TIMEOUT_MS - 100);
    expect(peer.frames.filter(({ kind }) => kind === "ping")).toHaveLength(1);
    await fixture.seen.untilFault("peer_timeout");
    await fixture.welcome(other);
  });

  it("drops messages and reports an overflow until a slow reader catches up", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    const peer = await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    peer.socket.pause();
    const fill = async (): Promise<number> => {
      let accepted = 0;
      // The kernel gradually buffers a few megabytes. After that, the send buffer grows to its limit.
      for (let refused = 0; refused < 5 && accepted < 400;) {
        const isAccepted = transport.send(APP_1, LARGE);
        accepted += isAccepted ? 1 : 0;
        refused = isAccepted ? 0 : refused + 1;
        if (!isAccepted || accepted % 20 === 0) await new Promise(setImmediate);
      }
      return accepted;
    };
    const accepted = await fill();
    expect(accepted).toBeGreaterThan(MAX_PEER_QUEUE_BYTES / 140_000);
    expect(accepted).toBeLessThan(400);
    expect(transport.send(APP_1, LARGE)).toBe(false);
    expect(fixture.seen.faults("peer_overflow").length).toBeGreaterThan(0);
    peer.socket.resume();
    const isAppend = ({ kind }: { readonly kind?: string }): boolean => kind === "appendRequest";
    while (peer.frames.filter(isAppend).length < accepted) expect(await peer.next()).not.toBeNull();
    expect(await fill()).toBeGreaterThan(0);
    expect(peer.frames.filter(isAppend).length).toBeGreaterThanOrEqual(accepted);
  });

  it("drops and reports a message for another incarnation", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    const stale = { name: "app-1", id: idOf(9) };
    const vote = { kind: "voteRequest", term: term(1), lastIndex: logIndex(0), lastTerm: term(0) } as const;
    const fault = { code: "peer_incarnation", peer: "app-1" };
    expect(transport.send(stale, vote)).toBe(false);
    expect(fixture.seen.faults()).toMatchObject([fault]);
  });

  it("drops and reports a message that exceeds the frame limit", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    const tooLarge = appendRequest(1, { entries: [entryOfLength(1, 1, MAX_FRAME_BYTES)] });
    expect(transport.send(APP_1, tooLarge)).toBe(false);
    expect(fixture.seen.faults()).toMatchObject([{ code: "frame_too_large", peer: "app-1" }]);
  });

  it("flushes its send buffer before closing", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    const peer = await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    // Send more than the kernel buffers, so that the rest is queued in the process.
    let sent = 0;
    while (transport.send(APP_1, LARGE)) sent += 1;
    expect(transport.sendTo("app-1", { kind: "joinRequest" })).toBe(true);
    // A busy machine must not reach the close timeout while it transfers megabytes.
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    transport.setLocal(APP_0);
    vi.useRealTimers();
    expect(await peer.closed).toBeNull();
    expect(peer.frames.map(({ kind }) => kind).slice(-2)).toEqual(["appendRequest", "joinRequest"]);
    expect(peer.frames.filter(({ kind }) => kind === "appendRequest")).toHaveLength(sent);
  });

  it("closes when the peer is removed", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    const peer = await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    transport.setPeers([]);
    expect(fixture.seen.of("disconnected")).toHaveLength(1);
    expect(await peer.closed).toBeNull();
  });

  it("does not delay shutdown when the peer stops reading", async () => {
    const other = await fixture.listener();
    const transport = await fixture.dial([at(other.port)]);
    const peer = await fixture.welcome(other);
    await fixture.seen.untilConnected("app-1");
    peer.socket.pause();
    while (transport.send(APP_1, LARGE)) await new Promise(setImmediate);
    const startMs = performance.now();
    await transport.close();
    expect(performance.now() - startMs).toBeLessThan(PEER_CLOSE_TIMEOUT_MS + 500);
  });
});
