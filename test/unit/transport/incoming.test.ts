/** One incoming connection on a fake socket. */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { describe, expect, it } from "vitest";
import { MAX_FRAMES_AT_ONCE, MAX_HANDSHAKE_FRAME_BYTES } from "../../../src/base/limits.ts";
import { InboundConnection } from "../../../src/transport/incoming.ts";
import { rawFrame } from "../../support/raw-peer.ts";
import { HELLO, localPeer, peerAt } from "../../support/transport-recorder.ts";

/** A socket whose other end never reads. */
class StuckSocket extends Duplex {
  override _read(): void {
    // What comes is pushed by the test.
  }

  override _write(): void {
    // Never done, so everything written stays queued.
  }

  setNoDelay(): this {
    return this;
  }
}

function incomingOn(socket: StuckSocket, deliver: (kind: string) => void): InboundConnection {
  return new InboundConnection({
    socket: socket as unknown as Socket,
    tls: null,
    local: () => ({ ...localPeer("app-0", 1), self: peerAt("app-0", 1) }),
    events: {
      admit: () => null,
      asked: () => undefined,
      message: (_from, message) => deliver(message.kind),
      closed: () => undefined,
    },
  });
}

describe("an incoming connection", () => {
  it("stops answering the pings of a peer that does not read, and still reads its messages", async () => {
    const socket = new StuckSocket();
    const pings = Buffer.concat(Array.from({ length: 5_000 }, () => rawFrame({ kind: "ping" })));
    const heard = new Promise<string>((resolve) => {
      incomingOn(socket, resolve);
    });
    socket.push(Buffer.concat([rawFrame(HELLO), pings, rawFrame({ kind: "joinRequest" })]));
    expect(await heard).toBe("joinRequest");
    expect(socket.writableLength).toBeGreaterThan(MAX_HANDSHAKE_FRAME_BYTES);
    expect(socket.writableLength).toBeLessThan(2 * MAX_HANDSHAKE_FRAME_BYTES);
  });

  it("hears nothing after a violation, in this chunk or a later one", async () => {
    const socket = new StuckSocket();
    const heard: string[] = [];
    incomingOn(socket, (kind) => heard.push(kind));
    const query = rawFrame({ kind: "joinRequest" });
    for (const chunk of [Buffer.concat([rawFrame(HELLO), query, rawFrame("{"), query]), query, query]) {
      socket.push(chunk);
      await new Promise(setImmediate);
    }
    expect(heard).toEqual(["joinRequest"]);
  });

  it("counts ticks and not time, so that its own pause does not look like a silent peer", async () => {
    const socket = new StuckSocket();
    const heard: string[] = [];
    const incoming = incomingOn(socket, (kind) => heard.push(kind));
    // A process that wakes from a pause runs its timer once, and reads after that.
    for (const frame of [HELLO, { kind: "joinRequest" }, { kind: "joinRequest" }]) {
      for (let tick = 0; tick < 4; tick += 1) incoming.tick();
      socket.push(rawFrame(frame));
      await new Promise(setImmediate);
    }
    expect(heard).toHaveLength(2);
    expect(socket.destroyed).toBe(false);
  });

  it("lets other connections go first when it floods", async () => {
    const socket = new StuckSocket();
    incomingOn(socket, () => undefined);
    socket.push(rawFrame(HELLO));
    await new Promise(setImmediate);
    let pauses = 0;
    socket.on("pause", () => (pauses += 1));
    socket.push(Buffer.concat(Array.from({ length: MAX_FRAMES_AT_ONCE }, () => rawFrame({ kind: "ping" }))));
    for (let turn = 0; turn < 3; turn += 1) await new Promise(setImmediate);
    expect(pauses).toBe(1);
    expect(socket.isPaused()).toBe(false);
  });

  it("is closed after its ticks of silence", () => {
    const socket = new StuckSocket();
    const incoming = incomingOn(socket, () => undefined);
    for (let tick = 0; tick < 4; tick += 1) incoming.tick();
    expect(socket.destroyed).toBe(false);
    incoming.tick();
    expect(socket.destroyed).toBe(true);
  });
});
