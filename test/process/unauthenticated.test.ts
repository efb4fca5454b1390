/** Attacks a real group from clients without a valid certificate. With a 2 s lease, the leader must keep its tenure. */
import { connect as connectTcp } from "node:net";
import { connect, createServer } from "node:tls";
import type { TLSSocket } from "node:tls";
import { setTimeout as delay } from "node:timers/promises";
import { aroundAll, describe, expect, it, onTestFinished } from "vitest";
import { MAX_DNS_RECORDS } from "../../src/base/limits.ts";
import { costlyChain } from "../support/costly-chain.ts";
import { type LocalGroup, SERVICE } from "../support/local-group.ts";
import { sendRequest } from "../support/http.ts";
import { withGroup } from "../support/process-test.ts";
import { UNCACHED } from "../support/sidecar.ts";
import { startFlood } from "./support/flood.ts";
import { TenureGuard } from "./support/tenure-guard.ts";
import { expectWithin, HANG_TIMEOUT_MS } from "../support/timeout.ts";

const MIB = 2 ** 20;
/** The chart's memory limit for the container. */
const MEMORY_LIMIT_MIB = 256;
/** The timeout of the chart's liveness probe. */
const PROBE_TIMEOUT_MS = 5_000;
const PROBE_INTERVAL_MS = 500;
const ATTACK_MS = 5_000;
/** For a long run at 1 MB/s, which needs a dedicated core: `FLOOD_SECONDS=600 npm test -- process/unauthenticated`. */
const SECONDS = process.env["FLOOD_SECONDS"];
const FLOOD_MS = 1_000 * Number(SECONDS ?? 15);
const BYTES_PER_SECOND = SECONDS === undefined ? 250_000 : 1_000_000;
/** A chain of 70 CAs takes 93 KB. A chain of 5 fits within the limit on what a peer may send. */
const CHAINS = [70, 5] as const;

let group: LocalGroup;

aroundAll((runSuite) =>
  withGroup({ size: 3, secure: true, env: UNCACHED }, (started) => {
    group = started;
    return runSuite();
  }),
);

async function guardOf(): Promise<TenureGuard> {
  const guard = await TenureGuard.of(group);
  onTestFinished(() => guard.stop());
  return guard;
}

describe("a certificate chain that is expensive to validate does not cost the leader its lease", () => {
  it.for(CHAINS)("when clients repeatedly present %i CAs on the peer port", async (length) => {
    const guard = await guardOf();
    const { peers } = guard.holder.ports;
    const done = new AbortController();
    onTestFinished(() => done.abort());
    const intruders = Array.from({ length: 20 }, async (_, at) => {
      const { certPem: cert, keyPem: key } = costlyChain(length);
      while (!done.signal.aborted) {
        const socket = connectTcp({ host: "127.0.0.1", port: peers, localAddress: `127.0.0.${2 + (at % 4)}` });
        await ended(connect({ socket, cert, key, rejectUnauthorized: false }));
      }
    });
    // A real peer must still be able to connect during the attack.
    const [follower] = group.othersThan(guard.holder);
    await follower?.crash();
    await group.startMember(follower?.name ?? "");
    await group.untilAgreed();
    await delay(ATTACK_MS);
    done.abort();
    await Promise.all(intruders);
    expect(await guard.problems()).toStrictEqual([]);
  });

  it.for(CHAINS)("when an impostor presents %i CAs at a peer's address", async (length) => {
    const guard = await guardOf();
    const [follower] = group.othersThan(guard.holder);
    if (follower === undefined) throw new Error("expected three members");
    const { certPem: cert, keyPem: key } = costlyChain(length);
    let calls = 0;
    const intruder = createServer({ cert, key }, (socket) => socket.destroy());
    intruder.on("connection", () => (calls += 1));
    intruder.on("tlsClientError", () => undefined);
    onTestFinished(() => void intruder.close());
    // This simulates the address of a deleted pod being reassigned to another pod.
    const port = follower.ports.peers;
    await follower.crash();
    await new Promise<void>((resolve) => intruder.listen(port, "127.0.0.1", resolve));
    await delay(ATTACK_MS);
    expect(calls).toBeGreaterThan(5);
    await group.startMember(follower.name);
    await group.untilAgreed();
    expect(await guard.problems()).toStrictEqual([]);
  });
});

describe("a combined attack by unauthenticated clients and a malicious DNS server", () => {
  it(
    `causes no lease loss, probe failure or memory exhaustion in ${FLOOD_MS / 1_000} s`,
    async () => {
      const guard = await guardOf();
      const { holder } = guard;
      const [follower] = group.othersThan(holder);
      if (follower === undefined) throw new Error("expected three members");
      await follower.crash();
      const impostor = { host: "127.0.0.9", port: follower.ports.peers };
      poisonDns(follower.name, impostor);
      const intruders = startFlood({ ...holder.ports, impostor, bytesPerSecond: BYTES_PER_SECOND });
      onTestFinished(async () => void (await intruders.terminate()));

      const endMs = performance.now() + FLOOD_MS;
      const worst = { probeMs: 0, mib: 0 };
      while (performance.now() < endMs) {
        for (const path of ["/healthz", "/readyz", "/metrics"]) {
          const startMs = performance.now();
          expect((await sendRequest({ port: holder.ports.ops, path })).status).toBe(200);
          worst.probeMs = Math.max(worst.probeMs, performance.now() - startMs);
        }
        worst.mib = Math.max(worst.mib, (await holder.residentBytes()) / MIB);
        await delay(PROBE_INTERVAL_MS);
      }
      await guard.awaitPoll();
      expect(await guard.problems()).toStrictEqual([]);
      expect(worst.mib).toBeLessThan(MEMORY_LIMIT_MIB);
      expectWithin("the slowest probe", worst.probeMs, PROBE_TIMEOUT_MS);
      if (SECONDS !== undefined) console.log(worst);
    },
    FLOOD_MS + HANG_TIMEOUT_MS,
  );
});

/** Publishes many false records, each with as many addresses as fit into a response. */
function poisonDns(name: string, { host, port }: { readonly host: string; readonly port: number }): void {
  const targets = Array.from({ length: MAX_DNS_RECORDS }, (_, nth) => `${name}.a${nth}.test`);
  group.dns.set(
    targets.flatMap((target) => [
      { type: "SRV", name: `_peer._tcp.${SERVICE}`, data: { target, port } },
      { type: "A", name: target, data: host },
    ]),
  );
  group.dns.setMode("poisoned", ["A", "AAAA"]);
}

function ended(socket: TLSSocket): Promise<void> {
  return new Promise((resolve) => {
    socket.on("error", () => undefined);
    socket.once("close", () => resolve());
    socket.resume();
  });
}
