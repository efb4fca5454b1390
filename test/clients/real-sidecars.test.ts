/** Tests every client library against real sidecars: handover, priority, crashes, jobs, shares and a mutex. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { afterAll, beforeAll, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { LocalGroup } from "../support/local-group.ts";
import { type Claim, violationsOf } from "../support/oracle.ts";
import { monotonicMs, startGroup } from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { Driver } from "./driver.ts";
import { expectOutput } from "./expectations.ts";
import { type Language, LANGUAGES } from "./languages.ts";
import type { Line } from "./scenario.ts";
import { expectWithin, WAIT_TIMEOUT_MS } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import { areBalanced, CALLS_PER_PROCESS, checkShares, contend, startShare } from "./workloads.ts";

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

const expectLine = (driver: Driver, line: Line): Promise<void> =>
  expectOutput(driver, { within: WAIT_TIMEOUT_MS, ...line }, () => null);

interface Tap {
  readonly url: string;
  /** The latest deadline that has passed through, on CLOCK_MONOTONIC. */
  lastDeadlineMs(): number;
}

/**
 * Starts a proxy that lasts as long as the sidecar. Each renewal replaces the deadline and may stretch it, so only the
 * responses to the driver show which deadline the driver has.
 */
async function tap(sidecar: Sidecar): Promise<Tap> {
  const streams: string[] = [];
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: "127.0.0.1", port: sidecar.ports.api, noDelay: true });
    const index = streams.push("") - 1;
    far.on("data", (chunk: Buffer) => (streams[index] += chunk.toString()));
    pipeline(near, far, near, () => {});
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  void sidecar.exited.then(() => server.close());
  const deadlinesNs = (): readonly string[] => streams.join("\n").match(/(?<="deadlineMonotonicNs":")\d+/gu) ?? [];
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    lastDeadlineMs: () => Math.max(...deadlinesNs().map(Number)) / 1e6,
  };
}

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
  // The keep time outlasts the test, so that no delay of a driver permits a second run.
  for (const driver of drivers) driver.send("tries", { lock: "nightly-report", keepMs: 3_600_000 });
  const events = await Promise.all(drivers.map((driver) => driver.next()));
  const outcomes = events.map((event) => event?.seen ?? "no event");
  assertSafety(() => expect(outcomes.filter((seen) => seen === "held").length, "runs of the job").toBeLessThan(2));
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

  it.for(LANGUAGES)("the client for $name balances a share", async ({ name, needs, command }, context) => {
    const missing = missingProgram(needs);
    context.skip(missing !== null, `needs ${missing}`);
    const program = programOf(command);
    onTestFailed(() => console.error(group.logs()));
    const drivers = group.members.map(({ ports }) => new Driver(program, `http://127.0.0.1:${ports.api}`));
    onTestFinished(() => drivers.forEach((driver) => driver.kill("SIGKILL")));
    const shares = drivers.map((driver) => startShare(driver, name.replace(" ", "-")));
    onTestFinished(() => checkShares(shares));
    await group.until("the shares to be balanced", () => areBalanced(shares));
    drivers[0]?.kill("SIGKILL");
    await group.until("the survivors to hold all partitions", () => areBalanced(shares.slice(1)));
  });
});

describe("with real sidecars", () => {
  it.for(LANGUAGES)("the client for $name fails over", async ({ needs, command }, context) => {
    const missing = missingProgram(needs);
    context.skip(missing !== null, `needs ${missing}`);
    const program = programOf(command);
    const group = await startGroup({ size: 3, leaseDuration: `${LEASE_MS}ms` });
    const drivers = new Map<Sidecar, Driver>();
    const taps = new Map<Sidecar, Tap>();
    for (const sidecar of group.members) taps.set(sidecar, await tap(sidecar));
    for (const [sidecar, { url }] of taps) {
      const driver = new Driver(program, url);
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
    let lastToken = 0;
    const nextHolder = async (previous: Sidecar | null): Promise<Sidecar> => {
      const { self, token } = await group.until("an application to hold the lock", async () => {
        const holders = (await group.leaderResponses()).filter(({ isLeader, client }) => isLeader && client !== null);
        return holders.find((holder) => holder.self !== previous?.name) ?? null;
      });
      // The responses are in the order of time, whereas a driver's next event may belong to an earlier tenure.
      assertSafety(() => expect(token).toBeGreaterThan(lastToken));
      lastToken = token ?? 0;
      await expectLine(driverOf(group.member(self)), { seen: "held", token: lastToken });
      return group.member(self);
    };

    await expectJobRunsOnce(group.members, program);
    const first = await nextHolder(null);
    const released = first.request("POST", "/transfer");
    await expectLine(driverOf(first), { seen: "lost" });
    const returnedMs = monotonicMs();
    driverOf(first).send("returns");
    const second = await nextHolder(first);
    expectWithin("the handover", monotonicMs() - returnedMs, HANDOVER_MS);
    expect((await released).status).toBe(200);

    await second.crash();
    await expectLine(driverOf(second), { seen: "lost" });
    const lostMs = monotonicMs();
    driverOf(second).send("steps");
    await expectLine(driverOf(second), { seen: "no step" });
    expect(lostMs, "the time of the loss").toBeLessThan(taps.get(second)?.lastDeadlineMs() ?? 0);
    driverOf(second).send("returns");
    await nextHolder(second);
  });

  it.for(LANGUAGES)(
    "the client for $name finishes its work when a higher priority takes over, while a locks-only pod watches",
    async ({ needs, command }, context) => {
      const missing = missingProgram(needs);
      context.skip(missing !== null, `needs ${missing}`);
      const program = programOf(command);
      const env = (name: string): Record<string, string> => ({
        TENURE_DRAIN_TIMEOUT: "60s",
        TENURE_PRIORITY_TAKEOVER_DELAY: "1s",
        TENURE_LOCKS_ONLY: String(name === "app-2"),
      });
      const group = await startGroup({ size: 2, leaseDuration: `${LEASE_MS}ms`, env });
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

  it("a mutex excludes callers in all languages, with increasing tokens", async () => {
    const languages = LANGUAGES.filter(({ needs }) => missingProgram(needs) === null);
    const programs = languages.map(({ name, command }) => ({ name, program: programOf(command) }));
    const { members } = await startGroup({ size: 3, leaseDuration: `${LEASE_MS}ms` });
    const sections: Claim[] = [];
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
