/** What a leader that uses a client library can expect when it freezes, is paused or loses its quorum. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { renderStatus } from "../../src/cli/status.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { logLineFor } from "../../src/adapters/ops/log-lines.ts";
import { nameOf, NodeWorld, type PodOptions } from "../simulation/engine/node-world.ts";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { LIBRARY_TERMS, startLibraryLeaders } from "./support/library-leader.ts";
import { DEFAULTS, withLease } from "./support/lock-clients.ts";

const OPTIONS = { ...DEFAULTS, applicationTimeoutMs: 20_000, renewalTimeoutMs: 4_000, drainTimeoutMs: 10_000 };
const STRETCHING = { timing: { ...present(DEFAULTS.timing, "the defaults have a timing"), maxLeaseStretch: 4 } };

async function start(options: PodOptions = OPTIONS, terms = LIBRARY_TERMS) {
  const world = await NodeWorld.formed(3, options);
  const applications = startLibraryLeaders(world, terms);
  await world.run(5_000);
  const pod = world.leader();
  const count = (kind: string): number => world.events.filter(({ event }) => event.kind === kind).length;
  const api = new NodeApplication(world.node(pod));
  return { world, pod, api, count, applications, leader: present(applications[pod], "the leader has an application") };
}

describe("a frozen leader", () => {
  it.each([
    ["renews continuously", OPTIONS, true, 4_000],
    ["does not announce that", OPTIONS, false, 20_000],
    ["has been given a longer timeout", { ...OPTIONS, renewalTimeoutMs: 30_000 }, true, 30_000],
  ])("that %s is replaced after its timeout", async (_, options, isContinuous, timeoutMs) => {
    const { world, api, leader, applications } = await start(options, { ...LIBRARY_TERMS, isContinuous });
    const frozenAtMs = world.clock.nowMs;
    leader.isFrozen = true;
    const isReplaced = (): boolean => {
      // A health check must not extend the wait.
      api.leader();
      return applications.some((each) => each !== leader && each.isWorking);
    };
    await world.until("another pod works", isReplaced, 60_000);
    expect(world.clock.nowMs - frozenAtMs).toSatisfy((ms: number) => ms >= timeoutMs && ms < timeoutMs + 500);
    const timeouts = world.events.map(({ event }) => event).filter((event) => event.kind === "clientTimedOut");
    const setting = isContinuous ? "TENURE_RENEWAL_TIMEOUT" : "TENURE_APPLICATION_TIMEOUT";
    expect(timeouts.map((event) => logLineFor(event, undefined).text)).toEqual([expect.stringContaining(setting)]);
  });

  it.each([10, 130, 260, 390])("survives a freeze of the whole timeout, %i ms into a poll", async (afterMs) => {
    const { world, leader } = await start();
    const { responses } = leader;
    await world.until("the next poll is sent", () => leader.responses > responses);
    await world.run(afterMs);
    leader.isFrozen = true;
    const { token } = world.status(world.leader());
    await world.run(OPTIONS.renewalTimeoutMs - 10);
    expect(world.status(world.leader()).token).toBe(token);
  });

  it("keeps the lock if the timeout is disabled", async () => {
    const { world, pod, leader } = await start({ ...OPTIONS, renewalTimeoutMs: 0 });
    leader.isFrozen = true;
    await world.run(60_000);
    expect(world.holders()).toEqual([pod]);
  });

  it.each([
    ["the drain timeout", false, 10_000],
    ["its renewal timeout", true, 1_000],
  ])("whose deadline has passed is given until %s to stop in a drain", async (_, isContinuous, waitMs) => {
    const { world, api, leader, applications } = await start(OPTIONS, { ...LIBRARY_TERMS, isContinuous });
    leader.isFrozen = true;
    await world.run(3_000);
    const startMs = world.clock.nowMs;
    void api.transfer(null);
    await world.until(
      "another pod works",
      () => applications.some((each) => each !== leader && each.isWorking),
      60_000,
    );
    expect(world.clock.nowMs - startMs).toSatisfy((ms: number) => ms >= waitMs && ms < waitMs + 500);
  });

  it("is not assumed if the client stops polling in a drain", async () => {
    const { world, api, leader } = await start();
    void api.transfer(null);
    await world.run(50);
    leader.isFrozen = true;
    await world.run(9_000);
    expect(world.holders()).toEqual([]);
  });
});

describe("an idle leader", () => {
  it("sends one request for each heartbeat", async () => {
    const { world, leader } = await start();
    const { responses } = leader;
    await world.run(20_000);
    expect(leader.responses - responses).toBe(50);
  });
});

describe("a resignation", () => {
  it("counts as a release if the lease is being renewed", async () => {
    const { world, api, count } = await start();
    void api.resign(null, api.status().token);
    await world.run(100);
    expect([count("released"), count("lapsed")]).toEqual([1, 0]);
  });

  it("counts as a lapse if the client reports that its deadline was not renewed", async () => {
    const { world, api, count } = await start();
    void api.resign(null, api.status().token, true);
    await world.run(100);
    expect([count("released"), count("lapsed")]).toEqual([0, 1]);
  });

  it.each([
    ["lapsed", true],
    ["released", false],
  ])("appears as %s in the status, even after a later lapse", async (state, isExpiring) => {
    const { world, pod, api } = await start();
    const { token } = api.status();
    void api.resign(null, token, isExpiring);
    await world.run(1_000);
    void new NodeApplication(world.node(world.leader())).transfer(nameOf(pod));
    await world.until("the pod leads again", () => api.status().isLeader, 20_000);
    void api.resign(null, api.status().token, true);
    await world.run(1_000);
    const overview = new NodeOverview(world.node(pod), api);
    const status = renderStatus(overview.cluster(), overview.history(), undefined);
    expect(status).toMatch(new RegExp(`^ *${token} +${nameOf(pod)} +${state} `, "mu"));
  });

  it("counts as a lapse if it preempts the expiry after a quorum loss, even without that report", async () => {
    const { world, pod, api, leader, count } = await start();
    leader.isFrozen = true;
    world.isolate(pod);
    await world.until("the stop time has come", () => api.status().remainingMs < api.status().leaseMs / 4);
    void api.resign(null, api.status().token);
    await world.run(100);
    expect([count("released"), count("lapsed")]).toEqual([0, 1]);
  });
});

/** The lease duration and the tolerated pause from each row of the first table in the tuning guide. */
function documentedPauses(): readonly (readonly [number, number])[] {
  const page = readFileSync(join(import.meta.dirname, "../../docs/operations/tuning.md"), "utf8");
  const rows = page.matchAll(/^\| (?<lease>[\d.]+) s \| \d+ ms \| \d+ ms \| (?<pause>\d+) ms \|/gmu);
  return [...rows].map(({ groups }) => [1_000 * Number(groups?.["lease"]), Number(groups?.["pause"])]);
}

describe("the documented pause tolerance", () => {
  const rows = documentedPauses();

  it("is stated for the default lease", () => {
    expect(rows.map(([leaseMs]) => leaseMs)).toContain(2_000);
  });

  it.each(rows)("with a lease of %i ms, %i ms, holds at any moment and is tight", async (leaseMs, pauseMs) => {
    const { world, leader } = await start({ ...OPTIONS, ...withLease(leaseMs) });
    let shortestMs = Infinity;
    for (let passedMs = 0; passedMs < 20 * leaseMs; passedMs += leaseMs / 200) {
      await world.run(leaseMs / 200);
      shortestMs = Math.min(shortestMs, leader.workLeftMs);
    }
    expect(shortestMs).toSatisfy((ms: number) => ms >= pauseMs - 1 && ms < 1.35 * pauseMs, `${shortestMs} ms`);
  });
});

describe("the leader of two voters", () => {
  it.each([0, 50, 130, 210, 290, 370])("keeps working if the follower dies %i ms into a heartbeat", async (afterMs) => {
    const world = await NodeWorld.formed(2, OPTIONS);
    const applications = startLibraryLeaders(world);
    // A write to the Lease or to the disk takes a moment, during which the library's stop time approaches.
    world.syncMs = () => 5;
    for (const pod of world.ordinals()) world.setApiTiming(pod, { requestMs: 10, responseMs: 10, timeoutMs: 20_000 });
    await world.run(15_000 + afterMs);
    const leader = present(applications[world.leader()], "the leader has an application");
    await world.kill(world.follower(), "lost");
    let leastLeftMs = Infinity;
    for (let step = 0; step < 500; step += 1) {
      await world.run(10);
      leastLeftMs = Math.min(leastLeftMs, leader.workLeftMs);
    }
    expect(leader.tokens).toHaveLength(1);
    expect(leastLeftMs, "the margin for delays on a real machine").toBeGreaterThan(200);
  });
});

describe("the follower of two voters", () => {
  async function startPair() {
    const world = await NodeWorld.formed(2, STRETCHING);
    await world.run(15_000);
    const [follower, first] = [world.follower(), world.events.length];
    const demotions = (): number =>
      world.events
        .slice(first)
        .filter(({ name }) => name !== nameOf(follower))
        .flatMap(({ event }) => (event.kind === "configurationChanged" ? [event.voters.length] : []))
        .filter((voters, at, all) => voters === 1 && all[at - 1] !== 1).length;
    /** Misses two heartbeats, but not a third. */
    const stall = async (): Promise<void> => {
      const core = present(world.core(world.leader()), "the leader has a core");
      await world.until("a heartbeat is due", () => core.wakeAt(world.clock.now()) - world.clock.nowMs <= 10);
      world.pause(follower);
      await world.run(700);
      world.resume(follower);
      await world.run(4_000);
    };
    return { world, demotions, stall };
  }

  it("that keeps stalling is demoted once, and then covered by a stretched lease", async () => {
    const { demotions, stall } = await startPair();
    for (let count = 0; count < 8; count += 1) await stall();
    expect(demotions()).toBe(1);
  });

  it("keeps its seat through a stall while its ticket cannot be revoked", async () => {
    const { world, demotions, stall } = await startPair();
    for (const pod of world.ordinals()) world.setApiTiming(pod, UNREACHABLE);
    await stall();
    expect(demotions()).toBe(0);
  });
});
