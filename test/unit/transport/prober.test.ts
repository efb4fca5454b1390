/** Asking an address which peer listens there: what counts as an answer, and what each may cost. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { MAX_DNS_RECORDS, MAX_CONCURRENT_PROBES, PROBE_TIMEOUT_MS } from "../../../src/base/limits.ts";
import type { PeerTransport } from "../../../src/transport/peer-transport.ts";
import { issue, makeCa } from "../../support/ca.ts";
import { APP_0, APP_1, at, DiallingBench, WELCOME } from "./support/dialling-bench.ts";
import { rawListener, RawPeer } from "../../support/raw-peer.ts";
import { localPeer, peerAt, Recorder } from "../../support/transport-recorder.ts";
import { SERVICE } from "../../support/transport-world.ts";

const OLD_APP_0 = { kind: "otherProtocol", name: "app-0" };

let bench: DiallingBench;
let transport: PeerTransport;
beforeEach(async () => {
  bench = new DiallingBench();
  transport = await bench.world.start(APP_0, bench.seen);
});
afterEach(async () => {
  await bench.close();
});

describe("a question", () => {
  it("is a hello to nobody in particular; the welcome is its answer, and the connection is closed", async () => {
    const other = await bench.listener();
    const answer = transport.ask(at(other.port));
    const connection = await other.next();
    const from = peerAt("app-0", 1, transport.address);
    expect(await connection.next()).toEqual({ ...WELCOME, kind: "hello", version: "0.1.0 r4", from, to: null });
    connection.send({ ...WELCOME, groupId: null });
    expect(await answer).toEqual({ kind: "peer", member: APP_1, groupId: null });
    expect(await connection.closed).toBeNull();
    expect(bench.seen.events).toEqual([]);
  });

  it.each([
    ["peer_protocol", { kind: "otherProtocol", name: null }],
    ["peer_group", null],
    ["peer_certificate", null],
  ])("that is refused with %s has its answer, and is a fault", async (code, expected) => {
    const other = await bench.listener();
    const answer = transport.ask(at(other.port));
    await bench.welcome(other, { kind: "refusal", code, message: "no" });
    expect(await answer).toEqual(expected);
    await bench.seen.until(() => bench.seen.faults().length === 1);
    expect(bench.seen.faults()).toMatchObject([{ code, peer: `127.0.0.1:${other.port}` }]);
  });

  it("is clear where nothing listens, and learns who refuses from protocol 2 alone", async () => {
    expect(await transport.ask({ host: "127.1.0.1", port: 1 })).toBeNull();
    const old = await bench.listener();
    const answer = transport.ask(at(old.port));
    await bench.welcome(old, { kind: "refusal", code: "peer_certificate", message: "no", from: { name: "app-2" } });
    expect(await answer).toEqual({ kind: "otherProtocol", name: "app-2" });
  });

  it("waits no longer than it may, and ends with the transport", async () => {
    const silent = await bench.listener();
    const startMs = performance.now();
    expect(await transport.ask(at(silent.port))).toEqual({ kind: "unclear" });
    const tookMs = performance.now() - startMs;
    expect(tookMs).toBeGreaterThan(PROBE_TIMEOUT_MS - 50);
    expect(tookMs).toBeLessThan(PROBE_TIMEOUT_MS + 500);
    const pending = transport.ask(at(silent.port));
    await transport.close();
    expect(await pending).toEqual({ kind: "unclear" });
    expect(bench.seen.events).toEqual([]);
  });

  it("waits while as many are open as may be, and has its answer after them", async () => {
    const [silent, other] = [await bench.listener(), await bench.listener()];
    const many = Array.from({ length: MAX_CONCURRENT_PROBES }, () => transport.ask(at(silent.port)));
    const last = transport.ask(at(other.port));
    const first = await silent.next();
    while (silent.accepted() < many.length) await silent.next();
    expect(other.accepted()).toBe(0);
    first.socket.destroy();
    await bench.welcome(other);
    expect(await last).toMatchObject({ kind: "peer" });
  });

  it("costs little however many wait: a poisoned answer of DNS must not hold up the event loop", async () => {
    const { user } = process.cpuUsage();
    // Nothing listens at port 1.
    await Promise.all(
      Array.from({ length: MAX_DNS_RECORDS }, (_, n) => transport.ask({ host: `127.1.0.${n}`, port: 1 })),
    );
    expect(process.cpuUsage().user - user).toBeLessThan(MAX_DNS_RECORDS * 4_000);
  });

  it("is answered only by the pod that the certificate names", async () => {
    const ca = await makeCa();
    const { world } = bench;
    const asker = await world.start(APP_0, new Recorder(), { tlsDir: await world.tlsDir(ca) });
    const dnsNames = ["app-7.app-peers.default.svc.cluster.local"];
    const seen = new Recorder();
    const other = await world.start(localPeer("app-1", 2), seen, { tlsDir: await world.tlsDir(ca, { dnsNames }) });
    expect(await asker.ask(at(other.port))).toBeNull();
    expect(await other.ask(at(asker.port))).toBeNull();
    await seen.untilFault("peer_certificate");
  });
});

describe("the peer port, asked who is there", () => {
  const HELLO = { ...WELCOME, kind: "hello", to: "app-0" } as const;
  const QUESTION = { ...HELLO, to: null };
  const JOIN = { kind: "joinRequest" };

  it("answers as to a hello, and ends the connection: nothing more is heard", async () => {
    const stranger = RawPeer.dial(transport.port).send(QUESTION, JOIN);
    expect(await stranger.next()).toMatchObject({ kind: "welcome", from: { name: "app-0" }, to: "app-1" });
    expect(await stranger.closed).toBeNull();
    expect(bench.seen.events).toEqual([]);
  });

  it("keeps the connection of that same incarnation", async () => {
    const connected = RawPeer.dial(transport.port).send(HELLO);
    await connected.next();
    await RawPeer.dial(transport.port).send(QUESTION).closed;
    connected.send(JOIN);
    await bench.seen.until(() => bench.seen.messages().length === 1);
  });

  it("refuses another group", async () => {
    const stranger = RawPeer.dial(transport.port).send({ ...QUESTION, group: "other" });
    expect(await stranger.next()).toMatchObject({ kind: "refusal", code: "peer_group" });
  });
});

describe("a stranger with a certificate of another CA", () => {
  it("hears nothing, and is heard only if it refuses", async () => {
    const [ours, theirs] = [await makeCa(), await makeCa()];
    const { world, seen } = bench;
    const asker = await world.start(localPeer("app-2", 3), seen, { tlsDir: await world.tlsDir(ours) });
    const { certPem: cert, keyPem: key } = await issue(theirs, { dnsNames: [`*.${SERVICE}`] });
    const stranger = await rawListener({ cert, key, minVersion: "TLSv1.3" });
    for (const [frame, expected] of [
      [{ kind: "refusal", code: "peer_certificate", message: "no", from: { name: "app-0" } }, OLD_APP_0],
      [{ kind: "refusal", code: "peer_certificate", message: "no" }, null],
      [{ ...WELCOME, to: "app-2" }, null],
    ] as const) {
      const answer = asker.ask(at(stranger.port));
      const connection = await stranger.next();
      connection.send(frame);
      expect(await answer).toEqual(expected);
      await connection.closed;
      expect(connection.frames).toEqual([]);
    }
    expect(seen.faults("peer_certificate")).toHaveLength(3);
    expect(seen.of("connected")).toEqual([]);
    await stranger.close();
  });
});
