/** Tests mutual TLS between peers: which certificates are accepted, and which errors each end reports. */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ConnectionOptions, TlsOptions } from "node:tls";
import { TLSSocket } from "node:tls";
import { afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import type { ErrorCode } from "../../../../src/base/errors.ts";
import { MAX_PEER_PENDING } from "../../../../src/adapters/transport/listener.ts";
import { createPeerFaults } from "../../../../src/adapters/ops/peer-faults.ts";
import type { PeerTransport } from "../../../../src/adapters/transport/peer-transport.ts";
import { makeCa, type IssueOptions, type TestCa } from "../../../support/ca.ts";
import { costlyChain } from "../../../support/costly-chain.ts";
import { rawListener, RawPeer } from "../../../support/raw-peer.ts";
import { HELLO, localPeer, peerAt, Recorder } from "../../../support/transport-recorder.ts";
import { SERVICE, TransportFixture } from "../../../support/transport-fixture.ts";
import { checkSafetyAtEnd } from "../../../support/safety.ts";

const HOUR_MS = 3_600_000;

let ca: TestCa;
let otherCa: TestCa;
let world: TransportFixture;

beforeAll(async () => {
  ca = await makeCa();
  otherCa = await makeCa();
});
beforeEach(() => {
  world = new TransportFixture(null);
});
afterEach(async () => {
  await world.close();
});

/** Waits for an error on an inbound and on an outbound connection. Outbound errors start with the address. */
async function untilBoth(seen: Recorder, accepting: ErrorCode, dialling: ErrorCode): Promise<void> {
  const isReported = (code: ErrorCode, isDialled: boolean): boolean =>
    seen.faults(code).some(({ message }) => message.startsWith("127.0.0.1:") === isDialled);
  await seen.until(
    () => isReported(accepting, false) && isReported(dialling, true),
    "a fault as acceptor and as dialler",
  );
}

/** Fails the test, even after another failure, if one of these transports has accepted a peer. */
function forbidPeers(...recorders: readonly Recorder[]): void {
  checkSafetyAtEnd(() =>
    recorders
      .flatMap((seen) => [...seen.of("connected"), ...seen.of("message")])
      .map((event) => `an unauthenticated peer was accepted: ${JSON.stringify(event)}`),
  );
}

/** Fails the test, even after another failure, if the transport has welcomed this peer. */
function forbidWelcome(peer: RawPeer): void {
  checkSafetyAtEnd(() =>
    peer.frames.some(({ kind }) => kind === "welcome") ? ["an unauthenticated peer was welcomed"] : [],
  );
}

function optionsOf(directory: string): ConnectionOptions & TlsOptions {
  const read = (file: string): Buffer => readFileSync(join(directory, file));
  return { cert: read("tls.crt"), key: read("tls.key"), ca: read("ca.crt"), minVersion: "TLSv1.3" };
}

/** Starts a node with a valid certificate, and returns a function that dials it with any TLS options. */
async function port(): Promise<{
  readonly seen: Recorder;
  readonly transport: PeerTransport;
  dial(options: ConnectionOptions): RawPeer;
}> {
  const seen = new Recorder();
  const transport = await world.start(localPeer("app-0", 1), seen, { tlsDir: await world.tlsDir(ca) });
  return { seen, transport, dial: (options) => RawPeer.dialTls(transport.port, options) };
}

describe("a peer certificate is accepted if it names", () => {
  it.each([
    ["every pod of the service", [`*.${SERVICE}`]],
    ["this pod", [`app-1.${SERVICE}`]],
    ["the service itself", [SERVICE]],
    ["this pod, in capitals", [`APP-1.${SERVICE.toUpperCase()}`]],
    ["this pod among others", ["localhost", `app-1.${SERVICE}`]],
  ])("%s", async (_what, dnsNames) => {
    const { one, two: other } = await world.two(await world.tlsDir(ca), await world.tlsDir(ca, { dnsNames }));
    await one.untilConnected("app-1");
    await other.untilConnected("app-0");
    expect([...one.faults(), ...other.faults()]).toEqual([]);
  });
});

describe("intermediate CA", () => {
  it("accepts only its own certificates when it is the only CA in ca.crt", async () => {
    const root = await makeCa("company root");
    const [own, foreign] = [await makeCa("peers", {}, root), await makeCa("others", {}, root)];
    const good = await world.two(await world.tlsDir(own), await world.tlsDir(own));
    await good.one.untilConnected("app-1");
    await good.two.untilConnected("app-0");
    expect([...good.one.faults(), ...good.two.faults()]).toEqual([]);
    const bad = await world.two(await world.tlsDir(own), await world.tlsDir(foreign, {}, own));
    forbidPeers(bad.one, bad.two);
    await untilBoth(bad.one, "peer_certificate", "peer_certificate");
    for (const { message } of bad.one.faults()) expect(message).toContain("another CA");
  });

  it("is trusted on its own even if the peers send their chain up to the root", async () => {
    const root = await makeCa("company root");
    const issuer = await makeCa("peers", {}, root);
    const directory = await world.tlsDir(issuer);
    appendFileSync(join(directory, "tls.crt"), `${issuer.certPem}\n${root.certPem}\n`);
    const { one, two } = await world.two(directory, directory);
    await one.untilConnected("app-1");
    await two.untilConnected("app-0");
    expect([...one.faults(), ...two.faults()]).toEqual([]);
  });

  it("may appear anywhere in tls.crt, and is reported as missing otherwise", async () => {
    const root = await makeCa("company root");
    const issuer = await makeCa("peers", {}, root);
    const [withChain, leafOnly] = [await world.tlsDir(issuer, {}, root), await world.tlsDir(issuer, {}, root)];
    const own = readFileSync(join(withChain, "tls.crt"), "utf8");
    writeFileSync(join(withChain, "tls.crt"), `${issuer.certPem}\n${own}`);
    const good = await world.two(withChain, withChain);
    await good.one.untilConnected("app-1");
    const bad = await world.two(withChain, leafOnly);
    forbidPeers(bad.one, bad.two);
    await untilBoth(bad.one, "peer_certificate", "peer_certificate");
    for (const { message } of bad.one.faults()) expect(message).toContain("lacks an intermediate CA");
  });
});

describe("a peer certificate is rejected and reported if it", () => {
  const bad: readonly (readonly [string, Partial<IssueOptions>, string])[] = [
    ["names another pod", { dnsNames: [`app-2.${SERVICE}`] }, `app-2.${SERVICE}`],
    ["names another service", { dnsNames: ["*.other.default.svc.cluster.local"] }, "other"],
    ["covers the service by a wildcard above it", { dnsNames: ["*.default.svc.cluster.local"] }, "*.default"],
    ["names a pod below this pod", { dnsNames: [`x.app-1.${SERVICE}`] }, "x.app-1"],
    ["has the name in its CN only", { dnsNames: [], commonName: `app-1.${SERVICE}` }, "names are missing"],
    ["has the name in its CN, and another name", { dnsNames: ["x.test"], commonName: `app-1.${SERVICE}` }, "x.test"],
    ["has expired", { notAfter: new Date(Date.now() - HOUR_MS / 2) }, "cert has expired"],
    ["is not valid yet", { notBefore: new Date(Date.now() + HOUR_MS / 2) }, "cert not yet valid"],
  ];

  it.each(bad)("%s", async (_what, options, text) => {
    const good = await world.tlsDir(ca);
    const sides = await world.two(good, await world.tlsDir(ca, options));
    forbidPeers(sides.one, sides.two);
    await untilBoth(sides.one, "peer_certificate", "peer_certificate");
    await sides.two.untilFault("peer_certificate");
    for (const { message } of sides.one.faults()) expect(message).toContain(text);
    expect(sides.two.faults("peer_certificate").some(({ message }) => message.includes(text))).toBe(true);
  });

  it("comes from another CA", async () => {
    const good = await world.tlsDir(ca);
    const sides = await world.two(good, await world.tlsDir(otherCa, {}, ca));
    forbidPeers(sides.one, sides.two);
    await untilBoth(sides.one, "peer_certificate", "peer_certificate");
    await sides.two.untilFault("peer_certificate");
    for (const { message } of sides.one.faults()) expect(message).toContain("another CA");
  });

  it("lacks the clientAuth usage", async () => {
    const { seen, dial } = await port();
    const peer = dial(optionsOf(await world.tlsDir(ca, { clientAuth: false }))).send(HELLO);
    forbidPeers(seen);
    forbidWelcome(peer);
    expect(await peer.next()).toMatchObject({ kind: "refusal", code: "peer_certificate" });
    await seen.untilFault("peer_certificate");
    expect(seen.faults()[0]?.message).toContain("clientAuth");
  });

  it("is missing", async () => {
    const { seen, dial } = await port();
    const { ca: trusted } = optionsOf(await world.tlsDir(ca));
    const peer = dial({ ca: trusted, minVersion: "TLSv1.3" }).send(HELLO, { kind: "joinRequest" });
    forbidPeers(seen);
    forbidWelcome(peer);
    // The refusal must not identify the sender.
    const message = "invalid peer certificate: none was presented";
    expect(await peer.next()).toStrictEqual({ kind: "refusal", code: "peer_certificate", message });
    await peer.closed;
    await seen.untilFault("peer_certificate");
    expect(seen.faults()[0]?.peer).toBe("127.0.0.1");
    expect(seen.faults()[0]?.message).toContain("none was presented");
  });

  it("belongs to another pod of the same service", async () => {
    const { seen, dial } = await port();
    const peer = dial(optionsOf(await world.tlsDir(ca, { dnsNames: [`app-2.${SERVICE}`] }))).send(HELLO);
    forbidPeers(seen);
    forbidWelcome(peer);
    expect(await peer.next()).toMatchObject({ kind: "refusal", code: "peer_certificate" });
    await seen.untilFault("peer_certificate");
    expect(seen.faults()[0]?.peer).toBe("app-1");
  });
});

describe("TLS connection", () => {
  it("never resumes a session", async () => {
    const { dial } = await port();
    const options = optionsOf(await world.tlsDir(ca));
    const first = dial(options);
    const session = new Promise<Buffer>((resolve) => first.socket.once("session", resolve));
    first.send(HELLO);
    expect(await first.next()).toMatchObject({ kind: "welcome" });
    const again = dial({ ...options, session: await session }).send(HELLO);
    expect(await again.next()).toMatchObject({ kind: "welcome" });
    expect(again.socket instanceof TLSSocket && again.socket.isSessionReused()).toBe(false);
  });

  it("requires TLS 1.3", async () => {
    const { seen, dial } = await port();
    const peer = dial({ ...optionsOf(await world.tlsDir(ca)), minVersion: "TLSv1.2", maxVersion: "TLSv1.2" });
    expect(await peer.closed).toMatchObject({ code: "ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION" });
    await seen.untilFault("peer_protocol");
  });

  it("is aborted before the hello if the acceptor's certificate is untrusted", async () => {
    const untrusted = await rawListener(optionsOf(await world.tlsDir(otherCa)));
    checkSafetyAtEnd(() => (untrusted.accepted() > 0 ? ["a handshake with an untrusted acceptor was completed"] : []));
    const seen = new Recorder();
    const transport = await world.start(localPeer("app-0", 1), seen, { tlsDir: await world.tlsDir(ca) });
    transport.setPeers([peerAt("app-1", 2, `127.0.0.1:${untrusted.port}`)]);
    await seen.untilFault("peer_certificate");
    expect(seen.faults()[0]?.peer).toBe("app-1");
    expect(seen.faults()[0]?.message).toContain("another CA");
    await untrusted.close();
  });

  it("reports helpful errors at both ends when only one uses TLS", async () => {
    const sides = await world.two(await world.tlsDir(ca), null);
    forbidPeers(sides.one, sides.two);
    await untilBoth(sides.one, "peer_protocol", "peer_protocol");
    // A later attempt may be closed before TLS has processed any data, so only these errors are checked.
    for (const { message } of sides.one.faults("peer_protocol")) expect(message).toContain("does not use TLS");
    await untilBoth(sides.two, "frame_too_large", "peer_unreachable");
    expect(sides.two.faults("frame_too_large")[0]?.message).toContain("look like TLS");
    expect(sides.two.faults("peer_unreachable")[0]?.message).toContain("it may require TLS");
  });

  it("logs a Prometheus scrape as such, and keeps it out of the status", async () => {
    const { seen, transport } = await port();
    await RawPeer.dial(transport.port).bytes("GET /metrics HTTP/1.1\r\nHost: app\r\n\r\n").closed;
    expect(seen.faults()[0]?.message).toContain("prometheus.io/port");

    const status = createPeerFaults(() => 0);
    for (const { code, peer, message } of seen.faults()) status.observe({ kind: "fault", code, where: peer, message });
    expect(status.recent()).toEqual([]);
  });

  it("closes on garbage from a plaintext client, and the port keeps working", async () => {
    const { seen, transport, dial } = await port();
    const options = optionsOf(await world.tlsDir(ca));
    for (const bytes of ["GET / HTTP/1.1\r\n\r\n", "\0\0\0\x05hello", "\x16\x03\x01\0\x05hello"]) {
      await RawPeer.dial(transport.port).bytes(bytes).closed;
    }
    expect(seen.faults().length).toBeGreaterThan(0);
    expect(await dial(options).send(HELLO).next()).toMatchObject({ kind: "welcome" });
  });

  it("reports an aborted TLS handshake, but not a TCP health check", async () => {
    const { seen, transport, dial } = await port();
    const probe = RawPeer.dial(transport.port);
    probe.socket.once("connect", () => probe.socket.end());
    await probe.closed;
    expect(
      await dial(optionsOf(await world.tlsDir(ca)))
        .send(HELLO)
        .next(),
    ).toMatchObject({ kind: "welcome" });
    expect(seen.faults()).toEqual([]);
    const distrustful = dial({ ...optionsOf(await world.tlsDir(otherCa)), rejectUnauthorized: true });
    expect(await distrustful.closed).toMatchObject({ code: "SELF_SIGNED_CERT_IN_CHAIN" });
    await seen.untilFault("peer_unreachable");
    expect(seen.faults()).toHaveLength(1);
    expect(seen.faults()[0]?.message).toContain("may have timed out, or may not accept this node's certificate");
  });

  it("closes before verifying an oversized certificate chain, in both directions", async () => {
    const { seen, dial } = await port();
    const { certPem: cert, keyPem: key } = costlyChain(70);
    const before = process.threadCpuUsage();
    await dial({ cert, key, rejectUnauthorized: false }).closed;
    await seen.untilFault("peer_certificate");
    expect(seen.faults()).toMatchObject([{ peer: "127.0.0.1" }]);
    expect(seen.faults()[0]?.message).toContain("chain too long");

    const listener = await rawListener({ cert, key });
    const other = new Recorder();
    const dialler = await world.start(localPeer("app-1", 2), other, { tlsDir: await world.tlsDir(ca) });
    dialler.setPeers([peerAt("app-0", 1, `127.0.0.1:${listener.port}`)]);
    await other.untilFault("peer_certificate");
    expect(other.faults()[0]?.message).toContain("chain too long");
    await listener.close();
    const { user } = process.threadCpuUsage(before);
    expect(user).toBeLessThan(250_000);
  });

  it("admits a peer while many clients never start TLS", async () => {
    const { seen, transport, dial } = await port();
    const options = optionsOf(await world.tlsDir(ca));
    const clients = Array.from({ length: 2 * MAX_PEER_PENDING }, () => RawPeer.dial(transport.port));
    await seen.untilFault("peer_too_many");
    expect(await dial(options).send(HELLO).next()).toMatchObject({ kind: "welcome" });
    for (const { socket } of clients) socket.destroy();
  });
});
