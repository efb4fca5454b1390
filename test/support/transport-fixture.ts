/** A fixture of real transports on loopback, which `close` shuts down together. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LocalPeer, TransportHandlers } from "../../src/ports/transport.ts";
import { PeerTransport, type PeerTransportOptions } from "../../src/adapters/transport/peer-transport.ts";
import { issue, makeCa, writeTlsDir, type IssueOptions, type TestCa } from "./ca.ts";
import { localPeer, peerAt, Recorder } from "./transport-recorder.ts";
import { FORMATS } from "./codec.ts";

export const SERVICE = "app-peers.default.svc.cluster.local";

export interface Sides {
  readonly one: Recorder;
  readonly two: Recorder;
}

export class TransportFixture {
  readonly #transports: PeerTransport[] = [];
  readonly #directories: string[] = [];
  readonly #tlsDir: string | null;

  /** @param tlsDir the default TLS directory of the transports; null for plain TCP */
  constructor(tlsDir: string | null) {
    this.#tlsDir = tlsDir;
  }

  /** Creates a transport without starting it. */
  make(changes: Partial<PeerTransportOptions> = {}): PeerTransport {
    const transport = new PeerTransport({
      host: "127.0.0.1",
      port: 0,
      service: SERVICE,
      formats: () => FORMATS,
      tlsDir: this.#tlsDir,
      random: () => 0.5,
      ...changes,
    });
    this.#transports.push(transport);
    return transport;
  }

  async start(
    local: LocalPeer,
    handlers: TransportHandlers,
    changes: Partial<PeerTransportOptions> = {},
  ): Promise<PeerTransport> {
    const transport = this.make(changes);
    await transport.start(local, handlers);
    return transport;
  }

  /** A directory with a certificate of this CA. */
  async tlsDir(ca: TestCa, options: Partial<IssueOptions> = {}, trusted: TestCa = ca): Promise<string> {
    const directory = await mkdtemp(join(tmpdir(), "tenure-tls-"));
    this.#directories.push(directory);
    await writeTlsDir(directory, trusted, await issue(ca, { dnsNames: [`*.${SERVICE}`], ...options }));
    return directory;
  }

  /** Starts app-0 and app-1 as peers, each with the given TLS directory or, for null, with plain TCP. */
  async two(dirOfOne: string | null, dirOfTwo: string | null): Promise<Sides> {
    const sides = { one: new Recorder(), two: new Recorder() };
    const first = await this.start(localPeer("app-0", 1), sides.one, { tlsDir: dirOfOne });
    const second = await this.start(localPeer("app-1", 2), sides.two, { tlsDir: dirOfTwo });
    first.setPeers([peerAt("app-1", 2, second.address)]);
    second.setPeers([peerAt("app-0", 1, first.address)]);
    return sides;
  }

  async close(): Promise<void> {
    await Promise.all(this.#transports.map((transport) => transport.close()));
    await Promise.all(this.#directories.map((directory) => rm(directory, { recursive: true, force: true })));
  }
}

/** A fixture whose transports share one valid certificate. */
export async function tlsFixture(): Promise<TransportFixture> {
  const directory = await mkdtemp(join(tmpdir(), "tenure-tls-"));
  const ca = await makeCa();
  await writeTlsDir(directory, ca, await issue(ca, { dnsNames: [`*.${SERVICE}`] }));
  const world = new TransportFixture(directory);
  const close = world.close.bind(world);
  world.close = async (): Promise<void> => {
    await close();
    await rm(directory, { recursive: true, force: true });
  };
  return world;
}
