/** Tests an inbound connection on a fake socket. */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { describe, expect, it } from "vitest";
import { MAX_HANDSHAKE_FRAME_BYTES } from "../../../../src/base/limits.ts";
import { MAX_FRAMES_PER_TURN } from "../../../../src/adapters/transport/connection.ts";
import { InboundConnection } from "../../../../src/adapters/transport/inbound-connection.ts";
import { rawFrame } from "../../../support/raw-peer.ts";
import { HELLO, localPeer, peerAt } from "../../../support/transport-recorder.ts";
import { CODEC } from "../../../support/codec.ts";

/** A socket whose remote end never reads. */
class StuckSocket extends Duplex {
  override _read(): void {
    // The test pushes the input.
  }

  override _write(): void {
    // Never completes, so all writes stay buffered.
  }

  setNoDelay(): this {
    return this;
  }
}

function connectionOn(socket: StuckSocket, deliver: (kind: string) => void): InboundConnection {
  return new InboundConnection({
    socket: socket as unknown as Socket,
    tls: null,
    codec: CODEC,
    local: () => ({ ...localPeer("app-0", 1), self: peerAt("app-0", 1) }),
    events: {
      admit: () => null,
      probed: () => undefined,
      message: (_from, message) => deliver(message.kind),
      closed: () => undefined,
    },
  });
}

describe("InboundConnection", () => {
  it("stops sending pongs to a peer that does not read, but still delivers its messages", async () => {
    const socket = new StuckSocket();
    const pings = Buffer.concat(Array.from({ length: 5_000 }, () => rawFrame({ kind: "ping" })));
    const received = new Promise<string>((resolve) => {
      connectionOn(socket, resolve);
    });
    socket.push(Buffer.concat([rawFrame(HELLO), pings, rawFrame({ kind: "joinRequest" })]));
    expect(await received).toBe("joinRequest");
    expect(socket.writableLength).toBeGreaterThan(MAX_HANDSHAKE_FRAME_BYTES);
    expect(socket.writableLength).toBeLessThan(2 * MAX_HANDSHAKE_FRAME_BYTES);
  });

  it("delivers nothing after a protocol violation, from the same chunk or a later one", async () => {
    const socket = new StuckSocket();
    const received: string[] = [];
    connectionOn(socket, (kind) => received.push(kind));
    const joinRequest = rawFrame({ kind: "joinRequest" });
    for (const chunk of [
      Buffer.concat([rawFrame(HELLO), joinRequest, rawFrame("{"), joinRequest]),
      joinRequest,
      joinRequest,
    ]) {
      socket.push(chunk);
      await new Promise(setImmediate);
    }
    expect(received).toEqual(["joinRequest"]);
  });

  it("counts ticks rather than time, so that a local pause does not time out the peer", async () => {
    const socket = new StuckSocket();
    const received: string[] = [];
    const connection = connectionOn(socket, (kind) => received.push(kind));
    // A process that resumes from a pause runs its timer once before it reads.
    for (const frame of [HELLO, { kind: "joinRequest" }, { kind: "joinRequest" }]) {
      for (let tick = 0; tick < 4; tick += 1) connection.tick();
      socket.push(rawFrame(frame));
      await new Promise(setImmediate);
    }
    expect(received).toHaveLength(2);
    expect(socket.destroyed).toBe(false);
  });

  it("yields to other connections during a flood", async () => {
    const socket = new StuckSocket();
    connectionOn(socket, () => undefined);
    socket.push(rawFrame(HELLO));
    await new Promise(setImmediate);
    let pauses = 0;
    socket.on("pause", () => (pauses += 1));
    socket.push(Buffer.concat(Array.from({ length: MAX_FRAMES_PER_TURN }, () => rawFrame({ kind: "ping" }))));
    for (let turn = 0; turn < 3; turn += 1) await new Promise(setImmediate);
    expect(pauses).toBe(1);
    expect(socket.isPaused()).toBe(false);
  });

  it("closes after the maximum number of idle ticks", () => {
    const socket = new StuckSocket();
    const connection = connectionOn(socket, () => undefined);
    for (let tick = 0; tick < 12; tick += 1) connection.tick();
    expect(socket.destroyed).toBe(false);
    connection.tick();
    expect(socket.destroyed).toBe(true);
  });
});
