/** Tests binding the peer port, and starting and closing the transport. */
import { connect, createServer, Server } from "node:net";
import type { AddressInfo } from "node:net";
import { networkInterfaces } from "node:os";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/base/assert.ts";
import { TenureError } from "../../../../src/base/errors.ts";
import { listen } from "../../../../src/adapters/net/listen.ts";
import { localPeer, peerAt, Recorder } from "../../../support/transport-recorder.ts";
import { TransportFixture } from "../../../support/transport-fixture.ts";

const LOCAL = localPeer("app-0", 1);
const hasIpv6 = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === "::1"));

let world: TransportFixture;
beforeEach(() => {
  world = new TransportFixture(null);
});
afterEach(async () => {
  await world.close();
});

/** A server that fails to bind to certain hosts with the given error codes. */
class FailingServer extends Server {
  readonly attemptedHosts: string[] = [];
  readonly #errors: Readonly<Record<string, string>>;

  constructor(errors: Readonly<Record<string, string>>) {
    super();
    this.#errors = errors;
  }

  override listen(...given: unknown[]): this {
    const [options] = given;
    const host = typeof options === "object" && options !== null && "host" in options ? String(options.host) : "";
    this.attemptedHosts.push(host);
    const code = this.#errors[host];
    if (code === undefined) return super.listen({ host: "127.0.0.1", port: 0 });
    process.nextTick(() => this.emit("error", Object.assign(new Error(code), { code })));
    return this;
  }
}

async function connects(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    socket.on("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });
}

describe("the host of a pod", () => {
  it.each(hasIpv6 ? ["127.0.0.2", "::1"] : ["127.0.0.2"])("is %s if it is reached there", async (host) => {
    const [here, there, seen] = [world.make({ host: "::" }), world.make({ host }), new Recorder()];
    const other = localPeer("app-1", 2);
    await here.start(LOCAL, seen);
    await there.start(other, new Recorder());
    expect([there.hostOf("app-1"), here.hostOf("app-1")]).toEqual([host, null]);
    here.setPeers([{ ...other.self, address: there.address }]);
    await seen.until(() => seen.of("connected").length > 0);
    // The inbound connection has the source address 127.0.0.1, at which the other pod does not listen.
    there.setPeers([{ ...LOCAL.self, address: `127.0.0.1:${here.port}` }]);
    await expect.poll(() => there.sendTo("app-0", { kind: "joinRequest" }), { timeout: 20_000 }).toBe(true);
    await seen.until(() => seen.of("message").length > 0);
    expect(here.hostOf("app-1")).toBe(host);
  });
});

describe("peer port", () => {
  it('listens on IPv4 and, if available, IPv6 for "::"', async () => {
    const transport = world.make({ host: "::" });
    await transport.start(LOCAL, new Recorder());
    expect(transport.port).toBeGreaterThan(0);
    expect(await connects("127.0.0.1", transport.port)).toBe(true);
    expect(await connects("::1", transport.port)).toBe(hasIpv6);
  });

  it.each(["EAFNOSUPPORT", "EADDRNOTAVAIL"])('falls back from "::" to IPv4 on %s', async (code) => {
    const server = new FailingServer({ "::": code });
    expect(await listen(server, { host: "::", port: 7400 })).toBeGreaterThan(0);
    expect(server.attemptedHosts).toEqual(["::", "0.0.0.0"]);
    server.close();
  });

  it("does not fall back for other errors or other hosts", async () => {
    const inUse = new FailingServer({ "::": "EADDRINUSE" });
    await expect(listen(inUse, { host: "::", port: 7400 })).rejects.toThrow("EADDRINUSE");
    expect(inUse.attemptedHosts).toEqual(["::"]);
    const foreign = new FailingServer({ "10.9.9.9": "EADDRNOTAVAIL" });
    await expect(listen(foreign, { host: "10.9.9.9", port: 7400 })).rejects.toThrow("10.9.9.9:7400");
    expect(foreign.attemptedHosts).toEqual(["10.9.9.9"]);
  });

  it("names the address when it is in use", async () => {
    const holder = createServer();
    await new Promise<void>((resolve) => holder.listen({ host: "127.0.0.1", port: 0 }, resolve));
    const { port } = holder.address() as AddressInfo;
    const failure: unknown = await world
      .make({ port })
      .start(LOCAL, new Recorder())
      .catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(TenureError);
    expect(failure).toMatchObject({ code: "listen_failed" });
    expect(String(failure)).toContain(`127.0.0.1:${port}`);
    holder.close();
  });
});

describe("PeerTransport", () => {
  it("fails to start with unusable certificates", async () => {
    const start = world.make({ tlsDir: "/nowhere" }).start(LOCAL, new Recorder());
    await expect(start).rejects.toMatchObject({ code: "tls_unusable" });
    await expect(start).rejects.toThrow("/nowhere/");
  });

  it("accepts setPeers before start", async () => {
    const seen = new Recorder();
    const other = await world.start(localPeer("app-1", 2), new Recorder());
    const transport = world.make();
    transport.setPeers([peerAt("app-1", 2, other.address)]);
    await transport.start(LOCAL, seen);
    await seen.untilConnected("app-1");
  });

  it("does not keep listening if it is closed while starting", async () => {
    const transport = world.make();
    const started = transport.start(LOCAL, new Recorder());
    await transport.close();
    await started;
    expect(await connects("127.0.0.1", transport.port)).toBe(false);
  });

  it("can be closed twice, or before it is started", async () => {
    const transport = await world.start(LOCAL, new Recorder());
    await Promise.all([transport.close(), transport.close()]);
    await world.make().close();
    expect(await connects("127.0.0.1", transport.port)).toBe(false);
  });

  it("asserts that the local node is not among its peers", async () => {
    const transport = await world.start(LOCAL, new Recorder());
    expect(() => transport.setPeers([peerAt("app-0", 1)])).toThrow(AssertionError);
  });
});
