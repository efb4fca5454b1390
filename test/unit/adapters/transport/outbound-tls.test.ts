/** Tests that closing a connection during the TLS handshake is not reported as a certificate error. */
import { connect, createServer } from "node:net";
import type { AddressInfo, Server } from "node:net";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { localPeer, peerAt, Recorder } from "../../../support/transport-recorder.ts";
import { type TransportFixture, tlsFixture } from "../../../support/transport-fixture.ts";

let world: TransportFixture;
let relay: Server;
beforeEach(async () => {
  world = await tlsFixture();
});
afterEach(async () => {
  relay.close();
  await world.close();
});

/** Relays both directions to `port`. Calls `started` before it forwards the first byte. */
async function relayTo(port: () => number, started: () => void): Promise<number> {
  relay = createServer({ allowHalfOpen: true }, (near) => {
    const far = connect({ host: "127.0.0.1", port: port(), allowHalfOpen: true });
    for (const socket of [near, far]) socket.on("error", () => undefined);
    near.once("data", started);
    near.pipe(far).pipe(near);
  });
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
  return (relay.address() as AddressInfo).port;
}

describe("TLS handshake in progress", () => {
  it("completes before reconnecting when the local identity changes, so neither end reports an error", async () => {
    const [one, two] = [new Recorder(), new Recorder()];
    const local = localPeer("app-0", 1, { groupId: null });
    const acceptor = await world.start(localPeer("app-1", 2), two);
    const dialler = await world.start(local, one);
    let started = 0;
    const port = await relayTo(
      () => acceptor.port,
      () => {
        started += 1;
        if (started === 1) dialler.setLocal(localPeer("app-0", 1));
      },
    );
    dialler.setPeers([peerAt("app-1", 2, `127.0.0.1:${port}`)]);
    await one.untilConnected("app-1");
    expect(started).toBe(2);
    await dialler.close();
    // Once both ends have closed, any error about the first connection would have been reported.
    await acceptor.close();
    expect(two.events).toEqual([]);
    expect(one.events.map(({ kind }) => kind)).toEqual(["connected"]);
  });

  it("does not delay shutdown when the peer hangs", async () => {
    const one = new Recorder();
    const dialler = await world.start(localPeer("app-0", 1), one);
    const received = new Promise<void>((resolve) => {
      relay = createServer((socket) => {
        socket.on("error", () => undefined);
        socket.once("data", () => resolve());
      });
    });
    await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
    dialler.setPeers([peerAt("app-1", 2, `127.0.0.1:${(relay.address() as AddressInfo).port}`)]);
    await received;
    await dialler.close();
    expect(one.events).toEqual([]);
  });
});
