/** Tests certificate expiry and rotation while peers are connected. */
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ConnectionOptions } from "node:tls";
import { afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { issue, makeCa, writeTlsDir, type TestCa } from "../../../support/ca.ts";
import { RawPeer } from "../../../support/raw-peer.ts";
import { HELLO, localPeer, peerAt, Recorder } from "../../../support/transport-recorder.ts";
import { SERVICE, TransportFixture } from "../../../support/transport-fixture.ts";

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

/** Waits until a new connection has been rejected because of a certificate. */
async function untilRefused(end: Recorder): Promise<void> {
  await end.until(() => end.faults("peer_certificate").length > 0);
}

function optionsOf(directory: string): ConnectionOptions {
  const read = (file: string): Buffer => readFileSync(join(directory, file));
  return { cert: read("tls.crt"), key: read("tls.key"), ca: read("ca.crt"), minVersion: "TLSv1.3" };
}

describe("established TLS connection", () => {
  it("closes when the certificate expires, and reconnects only after renewal", async () => {
    const notAfter = new Date(Math.ceil(Date.now() / 1_000 + 2) * 1_000);
    const dirOfTwo = await world.tlsDir(ca, { notAfter });
    const { one, two: other } = await world.two(await world.tlsDir(ca), dirOfTwo);
    await one.untilConnected("app-1");
    await other.untilConnected("app-0");
    for (const end of [one, other]) await end.until(() => end.of("disconnected").length > 0);
    expect(Date.now()).toBeGreaterThan(notAfter.getTime());
    await untilRefused(one);
    expect([one.of("connected"), other.of("connected")].map(({ length }) => length)).toEqual([1, 1]);
    await writeTlsDir(dirOfTwo, ca, await issue(ca, { dnsNames: [SERVICE] }));
    for (const end of [one, other]) await end.until(() => end.of("connected").length === 2);
  });

  it("closes when its CA is removed from ca.crt", async () => {
    const dirOfOne = await world.tlsDir(ca);
    const own = await issue(otherCa, { dnsNames: [SERVICE] });
    await writeTlsDir(dirOfOne, [ca, otherCa], own);
    const dirOfTwo = await world.tlsDir(ca);
    await writeTlsDir(dirOfTwo, [ca, otherCa], await issue(ca, { dnsNames: [SERVICE] }));
    const { one, two: other } = await world.two(dirOfOne, dirOfTwo);
    await one.untilConnected("app-1");
    await other.untilConnected("app-0");
    await writeTlsDir(dirOfOne, otherCa, own);
    for (const end of [one, other]) await end.until(() => end.of("disconnected").length > 0);
    await untilRefused(one);
    expect([one.of("connected"), other.of("connected")].map(({ length }) => length)).toEqual([1, 1]);
  });
});

describe("certificate reload", () => {
  it("uses new files for new connections, and keeps the old ones while the new ones are invalid", async () => {
    const dir = await world.tlsDir(ca, { notAfter: new Date(Date.now() + HOUR_MS) });
    const seen = new Recorder();
    const transport = await world.start(localPeer("app-0", 1), seen, { tlsDir: dir });
    const before = transport.certificateNotAfterMs() ?? 0;
    const stray = await issue(ca, { dnsNames: [`*.${SERVICE}`] });

    await writeFile(join(dir, "tls.key"), stray.keyPem);
    await seen.untilFault("tls_unusable");
    expect(seen.faults()).toMatchObject([{ peer: dir }]);
    expect(seen.faults()[0]?.message).toContain("tls.key does not match any certificate");
    expect(transport.certificateNotAfterMs()).toBe(before);
    const good = optionsOf(await world.tlsDir(ca));
    expect(await RawPeer.dialTls(transport.port, good).send(HELLO).next()).toMatchObject({ kind: "welcome" });

    // Rotate the CA: the bundle trusts both CAs, and the node's certificate comes from the new one.
    const renewed = await issue(otherCa, { dnsNames: [`*.${SERVICE}`], notAfter: new Date(Date.now() + 3 * HOUR_MS) });
    await writeTlsDir(dir, [ca, otherCa], renewed);
    const other = new Recorder();
    const second = await world.start(localPeer("app-1", 2), other, {
      tlsDir: await world.tlsDir(otherCa, {}, otherCa),
    });
    second.setPeers([peerAt("app-0", 1, transport.address)]);
    transport.setPeers([peerAt("app-1", 2, second.address)]);
    await other.untilConnected("app-0");
    await seen.untilConnected("app-1");
    expect(transport.certificateNotAfterMs()).toBeGreaterThan(before);
  }, 30_000);
});
