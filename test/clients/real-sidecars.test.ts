/** Tests every client library against real sidecars: handover, priority, crashes, jobs, shares and a mutex. */
import { afterAll, beforeAll, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { deadlineMs } from "../support/holder-journal.ts";
import { LocalGroup } from "../support/local-group.ts";
import { violationsOf } from "../support/oracle.ts";
import { monotonicMs, startGroup } from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { Driver } from "./driver.ts";
import { expectOutput } from "./expectations.ts";
import { type Language, LANGUAGES } from "./languages.ts";
import type { Line } from "./scenario.ts";
import { expectWithin } from "../support/timeout.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import {
  areBalanced,
  CALLS_PER_PROCESS,
  contend,
  findSharedPartitions,
  type Section,
  startShare,
} from "./workloads.ts";

const LEASE_MS = 4_000;
/** The limit for a handover: much shorter than a lease, but long enough for a busy machine. */
const HANDOVER_MS = LEASE_MS / 2;

const directory = await createTemporaryDirectory();
afterAll(() => directory.remove());
const builtPrograms = new Map<Language["command"], readonly string[]>();

/** Builds each driver once for all tests. */
function programOf(command: Language["command"]): readonly string[] {
  const program = builtPrograms.get(command) ?? command(directory.path);
  builtPrograms.set(command, program);
  return program;
}

const expectLine = (driver: Driver, line: Line): Promise<void> => expectOutput(driver, line, () => null);

/** Waits until a watch reports this leader. A pod that has just joined may learn the name before the address. */
async function untilWatched(watcher: Driver, { name }: Sidecar): Promise<void> {
  for (let event = await watcher.next(); event !== null; event = await watcher.next()) {
    if (event.name === name && event.address === "127.0.0.1" && event.isSelf === false) return;
  }
  throw new Error(`the watch did not report ${name} with its address\n${watcher.stderr}`);
}

/** Starts a job in all pods at the same time, and expects it to run in exactly one. */
async function expectJobRunsOnce(members: readonly Sidecar[], program: readonly string[]): Promise<void> {
  const drivers = members.map(({ ports }) => new Driver(program, `http://127.0.0.1:${ports.api}`));
  onTestFinished(() => drivers.forEach((driver) => driver.kill("SIGKILL")));
  for (const driver of drivers) driver.send("tries", { lock: "nightly-report" });
  const events = await Promise.all(drivers.map((driver) => driver.next()));
  const outcomes = events.map((event) => event?.seen ?? "no event");
  expect(outcomes.toSorted((a, b) => (a < b ? -1 : 1))).toEqual(["held", "skipped", "skipped"]);
  const winner = drivers[outcomes.indexOf("held")];
  winner?.send("returns", { lock: "nightly-report" });
  expect(await winner?.next()).toEqual({ seen: "ran" });
}

describe("with one group of real sidecars", () => {
  let group: LocalGroup;
  beforeAll(async () => {
    group = await LocalGroup.start({ size: 3 });
    return () => group.stop();
  });

  it.for(LANGUAGES)(
    "the client for $name balances a share",
    { timeout: 240_000 },
    async ({ name, needs, command }, context) => {
      const missing = missingProgram(needs);
      context.skip(missing !== null, `needs ${missing}`);
      const program = programOf(command);
      onTestFailed(() => console.error(group.logs()));
      const drivers = group.members.map(({ ports }) => new Driver(program, `http://127.0.0.1:${ports.api}`));
      onTestFinished(() => drivers.forEach((driver) => driver.kill("SIGKILL")));
      const shares = drivers.map((driver) => startShare(driver, name.replace(" ", "-")));
      let running = shares;
      checkSafetyAtEnd(() => findSharedPartitions(running));
      await group.until("the shares to be balanced", () => areBalanced(shares));
      drivers[0]?.kill("SIGKILL");
      running = shares.slice(1);
      await group.until("the survivors to hold all partitions", () => areBalanced(running));
    },
  );
});

describe("with real sidecars", () => {
  it.for(LANGUAGES)("the client for $name fails over", { timeout: 240_000 }, async ({ needs, command }, context) => {
    const missing = missingProgram(needs);
    context.skip(missing !== null, `needs ${missing}`);
    const program = programOf(command);
    const group = await startGroup({ size: 3, leaseDuration: `${LEASE_MS}ms`, heartbeatInterval: "200ms" });
    const drivers = new Map<Sidecar, Driver>();
    for (const sidecar of group.members) {
      const driver = new Driver(program, `http://127.0.0.1:${sidecar.ports.api}`);
      onTestFinished(() => driver.kill("SIGKILL"));
      driver.send("runs");
      drivers.set(sidecar, driver);
    }
    const driverOf = (sidecar: Sidecar): Driver => drivers.get(sidecar) ?? expect.fail("the sidecar has no driver");
    // Leadership goes only to a pod whose application is polling.
    await group.until("every application to poll", async () => {
      const silent = await Promise.all(group.members.map((each) => each.metric("tenure_application_silent_seconds")));
      return silent.every((seconds) => seconds === 0) || null;
    });
    const nextHolder = async (
      previous: string | null,
    ): Promise<{ readonly sidecar: Sidecar; readonly token: number }> => {
      const sidecar = await group.until("an application to hold the lock", async () => {
        const responses = await group.leaderResponses();
        const holder = responses.find(({ isLeader, client, self }) => isLeader && client !== null && self !== previous);
        return holder === undefined ? null : group.member(holder.self);
      });
      const event = await driverOf(sidecar).next();
      expect(event?.seen).toBe("held");
      return { sidecar, token: event?.token ?? 0 };
    };

    await expectJobRunsOnce(group.members, program);
    const first = await nextHolder(null);
    const released = first.sidecar.request("POST", "/transfer");
    expect(await driverOf(first.sidecar).next()).toMatchObject({ seen: "lost" });
    const returnedMs = monotonicMs();
    driverOf(first.sidecar).send("returns");
    const second = await nextHolder(first.sidecar.name);
    expect(second.token).toBeGreaterThan(first.token);
    expectWithin("the handover", monotonicMs() - returnedMs, HANDOVER_MS);
    expect((await released).status).toBe(200);

    const last = await second.sidecar.leader();
    await second.sidecar.crash();
    expect(await driverOf(second.sidecar).next()).toMatchObject({ seen: "lost" });
    expect(monotonicMs()).toBeLessThan(deadlineMs(last));
    driverOf(second.sidecar).send("returns");
    expect((await nextHolder(second.sidecar.name)).token).toBeGreaterThan(second.token);
  });

  it.for(LANGUAGES)(
    "the client for $name finishes its work when a higher priority takes over, while a locks-only pod watches",
    { timeout: 240_000 },
    async ({ needs, command }, context) => {
      const missing = missingProgram(needs);
      context.skip(missing !== null, `needs ${missing}`);
      const program = programOf(command);
      const env = (name: string): Record<string, string> => ({
        TENURE_DRAIN_TIMEOUT: "60s",
        TENURE_PRIORITY_TAKEOVER_DELAY: "1s",
        TENURE_LOCKS_ONLY: String(name === "app-2"),
      });
      const group = await startGroup({ size: 2, leaseDuration: `${LEASE_MS}ms`, heartbeatInterval: "200ms", env });
      const start = ({ ports }: Sidecar, first: string): Driver => {
        const driver = new Driver(program, `http://127.0.0.1:${ports.api}`);
        onTestFinished(() => driver.kill("SIGKILL"));
        driver.send(first, { blocks: true });
        return driver;
      };
      const leader = await group.untilAgreed();
      const follower = group.member(leader.name === "app-0" ? "app-1" : "app-0");
      const first = start(leader, "elects");
      await expectLine(first, { seen: "elected" });
      const second = start(follower, "elects");
      const watcher = start(await group.startMember("app-2"), "watches");
      await untilWatched(watcher, leader);
      watcher.send("elects");
      await expectLine(watcher, { logs: "TENURE_LOCKS_ONLY" });

      second.send("sets the priority", { priority: 50 });
      await expectLine(second, { seen: "returned" });
      await expectLine(first, { seen: "revoked" });
      await expectLine(second, { quiet: LEASE_MS });
      // Every library logs an overrun with one of these words.
      expect(first.stderr).not.toMatch(/deadline|expired/u);
      first.send("continues");
      await expectLine(second, { seen: "elected" });
      await untilWatched(watcher, follower);
    },
  );

  it("a mutex excludes callers in all languages, with increasing tokens", { timeout: 240_000 }, async () => {
    const languages = LANGUAGES.filter(({ needs }) => missingProgram(needs) === null);
    const programs = languages.map(({ name, command }) => ({ name, program: programOf(command) }));
    const { members } = await startGroup({ size: 3, leaseDuration: `${LEASE_MS}ms`, heartbeatInterval: "200ms" });
    const sections: Section[] = [];
    checkSafetyAtEnd(() => violationsOf(sections));
    // With more processes than pods, there is contention between pods, within a pod and within a process.
    const runs = programs.map(({ name, program }, index) => {
      const driver = new Driver(program, `http://127.0.0.1:${members[index % members.length]?.ports.api}`);
      onTestFinished(() => driver.kill("SIGKILL"));
      return contend(name, driver, sections);
    });
    await Promise.all(runs);
    expect(sections).toHaveLength(languages.length * CALLS_PER_PROCESS);
  });
});
