/** Tests the TLS handshake through a local relay that replays or corrupts the traffic. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server } from "node:net";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { RawPeer } from "../../../support/raw-peer.ts";
import { localPeer, peerAt, Recorder } from "../../../support/transport-recorder.ts";
import { tlsFixture, type TransportFixture } from "../../../support/transport-fixture.ts";

let world: TransportFixture;
let relay: Server;

beforeEach(async () => {
  world = await tlsFixture();
});
afterEach(async () => {
  await world.close();
  relay.close();
});

/** Connects app-0 to app-1 through a relay. `tap` transforms each chunk, and also receives the connection's number. */
async function tapped(tap: (chunk: Buffer, nth: number) => Buffer): Promise<{
  readonly dialler: Recorder;
  readonly acceptor: Recorder;
  readonly port: number;
}> {
  const [dialler, acceptor] = [new Recorder(), new Recorder()];
  const { port } = await world.start(localPeer("app-1", 2), acceptor);
  let count = 0;
  relay = createServer((near) => {
    const nth = (count += 1);
    const far = connect({ host: "127.0.0.1", port });
    for (const socket of [near, far]) socket.on("error", () => undefined);
    near.on("data", (chunk: Buffer) => far.write(tap(chunk, nth)));
    near.on("close", () => far.destroy());
    far.pipe(near);
  });
  relay.listen(0, "127.0.0.1");
  await once(relay, "listening");
  const one = await world.start(localPeer("app-0", 1), dialler);
  one.setPeers([peerAt("app-1", 2, `127.0.0.1:${(relay.address() as AddressInfo).port}`)]);
  return { dialler, acceptor, port };
}

describe("TLS handshake", () => {
  it("cannot be replayed", async () => {
    const recorded: Buffer[] = [];
    const { dialler, acceptor, port } = await tapped((chunk) => {
      recorded.push(chunk);
      return chunk;
    });
    await dialler.untilConnected("app-1");
    const again = RawPeer.dial(port);
    for (const chunk of recorded) again.bytes(chunk);
    await again.closed;
    await acceptor.until(() => acceptor.faults().length > 0);
    expect(acceptor.faults()).toMatchObject([{ code: "peer_unreachable", peer: "127.0.0.1" }]);
    expect(dialler.of("disconnected")).toEqual([]);
  });

  // The offsets are in the client random, in the key share, and after the first flight of about 1.6 KB.
  it.each([20, 700, 1_700, 2_100])(
    "fails at both ends if byte %i is corrupted, and succeeds on the next attempt",
    async (position) => {
      let passed = 0;
      const { dialler, acceptor } = await tapped((chunk, nth) => {
        const changed = Buffer.from(chunk);
        const index = position - passed;
        if (nth === 1 && index >= 0 && index < chunk.length) changed.writeUInt8(changed.readUInt8(index) ^ 1, index);
        if (nth === 1) passed += chunk.length;
        return changed;
      });
      await dialler.untilConnected("app-1");
      expect(dialler.faults()).toHaveLength(1);
      await acceptor.until(() => acceptor.faults().length === 1);
    },
  );
});
