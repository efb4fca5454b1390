/** A fixture with one real transport, app-0, which dials app-1 at ports where the test scripts the responses. */
import { hostPort } from "../../../../../src/base/host-port.ts";
import type { PeerAddress } from "../../../../../src/ports/discovery.ts";
import type { Member } from "../../../../../src/core/raft/entry.ts";
import type { PeerTransport } from "../../../../../src/adapters/transport/peer-transport.ts";
import { rawListener, type RawListener, type RawPeer } from "../../../../support/raw-peer.ts";
import { HELLO, localPeer, peerAt, Recorder } from "../../../../support/transport-recorder.ts";
import { TransportFixture } from "../../../../support/transport-fixture.ts";

export const APP_0 = localPeer("app-0", 1);
export const APP_1 = peerAt("app-1", 2);

/** The response of app-1 to the hello of app-0. */
export const WELCOME = { ...HELLO, kind: "welcome" } as const;

export const at = (port: number): PeerAddress => ({ host: "127.0.0.1", port });

/** Returns one incarnation of app-1 per address, or a single one without an address if the list is empty. */
export function membersAt(addresses: readonly PeerAddress[]): readonly Member[] {
  if (addresses.length === 0) return [{ id: APP_1.id, name: APP_1.name }];
  return addresses.map((address, index) => peerAt("app-1", 2 + index, hostPort(address)));
}

export class DiallerFixture {
  readonly world = new TransportFixture(null);
  readonly seen = new Recorder();
  /** The value that app-0 receives from its random source. */
  random = 0.5;
  /** The number of random values drawn, which equals the number of backoffs. */
  backoffs = 0;
  readonly #listeners: RawListener[] = [];

  async listener(port = 0, host = "127.0.0.1"): Promise<RawListener> {
    const listener = await rawListener(null, port, host);
    this.#listeners.push(listener);
    return listener;
  }

  /** Starts app-0, which dials app-1 at these addresses in order. */
  async dial(addresses: readonly PeerAddress[]): Promise<PeerTransport> {
    const transport = await this.world.start(APP_0, this.seen, {
      random: () => {
        this.backoffs += 1;
        return this.random;
      },
    });
    transport.setPeers(membersAt(addresses));
    return transport;
  }

  /** Accepts the next connection, waits for its hello and responds. */
  async welcome(listener: RawListener, welcome: object = WELCOME): Promise<RawPeer> {
    const peer = await listener.next();
    await peer.next();
    return peer.send(welcome);
  }

  async close(): Promise<void> {
    await this.world.close();
    await Promise.all(this.#listeners.map((listener) => listener.close()));
  }
}
