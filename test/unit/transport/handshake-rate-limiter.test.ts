/** Which TLS handshakes may use the event loop's time, and when. */
import { pbkdf2Sync } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { PEER_HANDSHAKE_BURST_MS, PEER_HANDSHAKE_SHARE } from "../../../src/base/limits.ts";
import { HandshakeRateLimiter } from "../../../src/transport/handshake-rate-limiter.ts";

const STRANGER = "10.0.0.66";
const PEER = "10.0.0.1";
const STEP_MS = 20;

function work(): void {
  const endMs = cpuMs() + STEP_MS;
  // Mostly without a system call.
  while (cpuMs() < endMs) pbkdf2Sync("", "", 1_000, 32, "sha256");
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

describe("handshakes", () => {
  it("of strangers take no more than their share, after a burst", async () => {
    const ration = new HandshakeRateLimiter();
    let steps = 0;
    const startMs = performance.now();
    const startCpuMs = cpuMs();
    const again = (): void => {
      work();
      steps += 1;
      ration.run({ address: STRANGER, work: again });
    };
    ration.run({ address: STRANGER, work: again });
    await delay(1_500);
    const share = PEER_HANDSHAKE_SHARE * (performance.now() - startMs);
    expect(steps).toBeGreaterThan(1);
    expect(cpuMs() - startCpuMs).toBeLessThan(PEER_HANDSHAKE_BURST_MS + share + 3 * STEP_MS);
  });

  it("leave time for everything else between two steps", async () => {
    const ration = new HandshakeRateLimiter();
    const order: string[] = [];
    const turns = ["first", "second", "third"].map(
      (name) =>
        new Promise<void>((resolve) => {
          ration.run({ address: STRANGER, work: () => resolve(void order.push(name)) });
        }),
    );
    setImmediate(() => order.push("something else"));
    await Promise.all(turns);
    expect(order.indexOf("something else")).toBe(1);
  });

  it("of an address that has wasted nothing go first, as do those of one where a peer was found", async () => {
    const ration = new HandshakeRateLimiter();
    for (const address of [STRANGER, PEER]) ration.run({ address, work });
    await delay(50);
    ration.foundPeer(PEER);
    const order: string[] = [];
    ration.run({ address: STRANGER, work });
    for (const address of [STRANGER, PEER]) ration.run({ address, work: () => order.push(address) });
    await expect.poll(() => order, { timeout: 10_000 }).toEqual([PEER, STRANGER]);
  });

  it("that are cancelled take no time", async () => {
    const ration = new HandshakeRateLimiter();
    const done: string[] = [];
    const cancelled = { address: PEER, work: () => done.push("cancelled") };
    ration.run({ address: PEER, work: () => undefined });
    ration.run(cancelled);
    ration.run({ address: PEER, work: () => done.push("last") });
    ration.cancel(cancelled);
    await expect.poll(() => done).toEqual(["last"]);
  });
});
