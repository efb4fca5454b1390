/** A holder's long poll with `after`, through the shipped handler. */
import { EventEmitter } from "node:events";
import type { ServerResponse } from "node:http";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { handleLeaderPoll } from "../../src/adapters/api/long-poll.ts";
import { createWaiters } from "../../src/adapters/api/waiters.ts";
import { present } from "../../src/base/assert.ts";
import { MAX_WAIT_MS } from "../../src/adapters/api/request.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import type { LeaderResponse } from "../../src/ports/application.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { LIBRARY_TERMS } from "./support/library-leader.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

const CLIENT = "worker";
const { clockDrift, heartbeatIntervalMs } = present(DEFAULTS.timing, "the defaults have a timing");

async function start() {
  const world = await NodeWorld.formed(3, { ...DEFAULTS, applicationTimeoutMs: 20_000, drainTimeoutMs: 10_000 });
  const pod = world.leader();
  const application = new NodeApplication(world.node(pod));
  const waiters = createWaiters(1);
  const disconnect = application.trackConnection(CLIENT);
  await world.run(3_000);

  /** Sends a long poll for the deadline that follows the current one by `aheadMs`. */
  const poll = (aheadMs = 0) => {
    const { index, deadlineMonotonicNs } = application.leader(CLIENT, LIBRARY_TERMS);
    const afterNs = BigInt(present(deadlineMonotonicNs, "the client holds the lock")) + BigInt(aheadMs * 1e6);
    let received: { readonly response: LeaderResponse; readonly atMs: number } | null = null;
    const end = (body: string): void => {
      received = { response: JSON.parse(body) as LeaderResponse, atMs: world.clock.nowMs };
    };
    const res = Object.assign(new EventEmitter(), { writeHead: () => undefined, end });
    const request = { client: CLIENT, terms: LIBRARY_TERMS, afterNs };
    handleLeaderPoll(res as unknown as ServerResponse, { index, waitMs: MAX_WAIT_MS }, request, application, waiters);
    const result = async () => {
      await world.until("the poll ends", () => received !== null);
      return present(received, "the poll has ended");
    };
    return { result, abort: () => res.emit("close") };
  };
  return { world, pod, application, disconnect, poll };
}

type Fixture = Awaited<ReturnType<typeof start>>;

describe("a holder's long poll", () => {
  it("ends at each renewal, with almost the whole lease", async () => {
    const { poll } = await start();
    const first = await poll().result();
    const { response, atMs } = await poll().result();
    expect(atMs - first.atMs).toBeCloseTo(heartbeatIntervalMs, -1);
    expect(response.remainingMs).toBeGreaterThan(response.leaseMs - 5);
    expect(response.waitedMs).toBeGreaterThan(0.75 * heartbeatIntervalMs);
  });

  it.each<[string, (fixture: Fixture) => unknown]>([
    ["a drain", ({ application }) => application.transfer(null)],
    ["a resignation", ({ application }) => application.resign(null, null)],
    ["a shutdown", ({ world, pod }) => world.leave(pod, 10_000)],
  ])("ends at once for %s", async (_, interrupt) => {
    const fixture = await start();
    const pending = fixture.poll();
    const startMs = fixture.world.clock.nowMs;
    void interrupt(fixture);
    const { response, atMs } = await pending.result();
    expect(response.isLeader).toBe(false);
    expect(atMs - startMs).toBeLessThan(5);
  });

  it("ends without a deadline when the lease expires", async () => {
    const { world, pod, poll } = await start();
    await poll().result();
    world.isolate(pod);
    expect((await poll().result()).response).toMatchObject({ isLeader: false, remainingMs: 0 });
  });

  it("renews nothing once its client has died", async () => {
    const { world, application, disconnect, poll } = await start();
    const pending = poll();
    const { token, remainingMs } = application.status();
    pending.abort();
    disconnect();
    await world.run(remainingMs - 10);
    expect(application.status().token).toBe(token);
    await world.run(20);
    expect(application.status().token).not.toBe(token);
  });

  it("never yields a later deadline than the sidecar's through its wait, at any clock rates", async () => {
    const { world, pod, poll } = await start();
    const machine = world.machine(pod);
    const [slowest, fastest] = [1 - clockDrift, 1 + clockDrift];
    const rate = fc.oneof(fc.constantFrom(slowest, fastest), fc.double({ min: slowest, max: fastest, noNaN: true }));
    const duration = (max: number): fc.Arbitrary<number> => fc.integer({ min: 0, max });
    const conditions = fc.record({
      sidecarRate: rate,
      clientRate: rate,
      transitMs: duration(50),
      aheadMs: duration(3_000),
      pauseMs: duration(500),
    });
    const property = fc.property(conditions, async ({ sidecarRate, clientRate, transitMs, aheadMs, pauseMs }) => {
      machine.clock.setRate(sidecarRate, world.clock.nowMs);
      machine.clockChanged();
      const sentMs = world.clock.nowMs;
      await world.run(transitMs);
      const pending = poll(aheadMs);
      world.pause(pod);
      await world.run(pauseMs);
      world.resume(pod);
      const { response, atMs } = await pending.result();
      const { waitedMs = Infinity, remainingMs, deadlineMonotonicNs } = response;
      const sidecarLeftMs = Number(deadlineMonotonicNs) / 1e6 - machine.clock.monotonic(world.clock.nowMs);
      // These are true times. A client with a shared clock uses the sidecar's deadline itself.
      const sidecarDeadlineMs = world.clock.nowMs + sidecarLeftMs / sidecarRate;
      const clientDeadlineMs = sentMs + (waitedMs + remainingMs) / clientRate;
      // As for a plain poll, a slower clock takes longer for `remainingMs`. The usable lease allows for that.
      const allowedMs = Math.max(0, remainingMs / clientRate - remainingMs / sidecarRate);
      expect(response.isLeader).toBe(true);
      expect(sentMs + waitedMs / clientRate).toBeLessThanOrEqual(atMs + 1e-3);
      expect(clientDeadlineMs).toBeLessThanOrEqual(sidecarDeadlineMs + allowedMs + 1e-3);
    });
    await fc.assert(property, { numRuns: 60, endOnFailure: true });
  });
});
