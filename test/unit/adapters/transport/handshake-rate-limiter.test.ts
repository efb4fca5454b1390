import { pbkdf2Sync } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import {
  HandshakeRateLimiter,
  PEER_HANDSHAKE_BURST_MS,
  PEER_HANDSHAKE_SHARE,
} from "../../../../src/adapters/transport/handshake-rate-limiter.ts";

const FLOODER = "10.0.0.66";
const PEER = "10.0.0.1";
const STEP_MS = 20;

function work(): void {
  const endMs = cpuMs() + STEP_MS;
  // Burn CPU with few system calls.
  while (cpuMs() < endMs) pbkdf2Sync("", "", 1_000, 32, "sha256");
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

describe("HandshakeRateLimiter", () => {
  it("limits unauthenticated handshakes to their share of time after a burst", async () => {
    const rateLimiter = new HandshakeRateLimiter();
    let steps = 0;
    const startMs = performance.now();
    const startCpuMs = cpuMs();
    // A flood that outlived this test would run under the fake timers of a later file in the same process.
    let isFlooding = true;
    const repeat = (): void => {
      if (!isFlooding) return;
      work();
      steps += 1;
      rateLimiter.run({ address: FLOODER, work: repeat });
    };
    rateLimiter.run({ address: FLOODER, work: repeat });
    await delay(1_500);
    isFlooding = false;
    const share = PEER_HANDSHAKE_SHARE * (performance.now() - startMs);
    expect(steps).toBeGreaterThan(1);
    expect(cpuMs() - startCpuMs).toBeLessThan(PEER_HANDSHAKE_BURST_MS + share + 3 * STEP_MS);
  });

  it("yields to the event loop between steps", async () => {
    const rateLimiter = new HandshakeRateLimiter();
    const order: string[] = [];
    const turns = ["first", "second", "third"].map(
      (name) =>
        new Promise<void>((resolve) => {
          rateLimiter.run({ address: FLOODER, work: () => resolve(void order.push(name)) });
        }),
    );
    setImmediate(() => order.push("something else"));
    await Promise.all(turns);
    expect(order.indexOf("something else")).toBe(1);
  });

  it("runs a refunded address before one that has been charged", async () => {
    const rateLimiter = new HandshakeRateLimiter();
    for (const address of [FLOODER, PEER]) rateLimiter.run({ address, work });
    await delay(50);
    rateLimiter.refund(PEER);
    const order: string[] = [];
    rateLimiter.run({ address: FLOODER, work });
    for (const address of [FLOODER, PEER]) rateLimiter.run({ address, work: () => order.push(address) });
    await expect.poll(() => order, { timeout: 10_000 }).toEqual([PEER, FLOODER]);
  });

  it("does not run a cancelled step", async () => {
    const rateLimiter = new HandshakeRateLimiter();
    const done: string[] = [];
    const cancelled = { address: PEER, work: () => done.push("cancelled") };
    rateLimiter.run({ address: PEER, work: () => undefined });
    rateLimiter.run(cancelled);
    rateLimiter.run({ address: PEER, work: () => done.push("last") });
    rateLimiter.cancel(cancelled);
    await expect.poll(() => done).toEqual(["last"]);
  });
});
