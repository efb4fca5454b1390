/** Tests every client library against real sidecars: handover, crashes, jobs, shares and a contended mutex. */
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { deadlineMs } from "../support/holder-journal.ts";
import { monotonicMs, startGroup } from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { Driver } from "./driver.ts";
import { LANGUAGES } from "./languages.ts";
import { expectWithin, Timeout } from "../support/timeout.ts";
import { checkSafetyAtEnd, retryTimeouts } from "../support/safety.ts";

retryTimeouts();

const LEASE_MS = 4_000;
/** The limit for a handover: much shorter than a lease, but long enough for a busy machine. */
const HANDOVER_MS = LEASE_MS / 2;
const CALLERS_PER_PROCESS = 3;
const CALLS_PER_CALLER = 8;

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

/** Starts a share, and returns the live set of its partitions. A partition is released when it is wanted or lost. */
function startShare(driver: Driver): ReadonlySet<string> {
  const locks = new Set<string>();
  const follow = async (): Promise<void> => {
    for (let event = await driver.next(); event !== null && event.seen !== "exit"; event = await driver.next()) {
      const { lock = "" } = event;
      if (event.seen === "held") locks.add(lock);
      else if (locks.delete(lock)) driver.send("returns", { lock });
    }
  };
  driver.send("runs", { share: "orders" });
  void follow();
  return locks;
}

/** A critical section as the test observes it. It lies within the time for which the body really runs. */
interface Section {
  readonly caller: string;
  readonly token: number;
  readonly startMs: number;
  endMs: number;
}

/** Runs concurrent mutex calls for one lock in a driver, and appends their critical sections in order of entry. */
async function contend(language: string, driver: Driver, sections: Section[]): Promise<void> {
  const total = CALLERS_PER_PROCESS * CALLS_PER_CALLER;
  let started = 0;
  const startCall = (): void => driver.send("locks", { lock: "orders/7", call: `c${started++}` });
  const runBody = async (call: string, token: number): Promise<void> => {
    const section = { caller: `${language} ${call}`, token, startMs: monotonicMs(), endMs: Infinity };
    sections.push(section);
    await delay(10);
    section.endMs = monotonicMs();
    driver.send("returns", { call });
  };
  for (let caller = 0; caller < CALLERS_PER_PROCESS; caller += 1) startCall();
  for (let returned = 0; returned < total;) {
    const event = await driver.next(60_000);
    if (event === null) throw new Timeout(`${language} completed only ${returned} calls\n${driver.stderr}`);
    // Events are read while a body runs, so that an overlap within one process is recorded too.
    if (event.seen === "held") void runBody(event.call ?? "", event.token ?? 0);
    else if (event.seen === "returned") {
      returned += 1;
      if (started < total) startCall();
    } else if (event.seen !== "lost") throw new Error(`${language}: ${JSON.stringify(event)}\n${driver.stderr}`);
  }
}

function findExclusionViolations(sections: readonly Section[]): readonly string[] {
  return sections.flatMap(({ caller, token, startMs }, index) => {
    const previous = sections[index - 1];
    if (previous === undefined) return [];
    if (startMs < previous.endMs) return [`${caller} overlapped ${previous.caller}`];
    return token > previous.token ? [] : [`${caller} has token ${token} after ${previous.token}`];
  });
}

describe("with real sidecars", () => {
  it.for(LANGUAGES)(
    "the client for $name balances a share",
    { timeout: 240_000 },
    async ({ needs, command }, context) => {
      const missing = missingProgram(needs);
      context.skip(missing !== null, `needs ${missing}`);
      const directory = await createTemporaryDirectory();
      onTestFinished(() => directory.remove());
      const program = command(directory.path);
      const group = await startGroup({ size: 3 });
      const drivers = group.members.map(({ ports }) => new Driver(program, `http://127.0.0.1:${ports.api}`));
      onTestFinished(() => drivers.forEach((driver) => driver.kill("SIGKILL")));
      const shares = drivers.map(startShare);
      let running = shares;
      checkSafetyAtEnd(() => {
        const held = running.flatMap((share) => [...share]);
        return held.filter((lock, index) => held.indexOf(lock) !== index).map((lock) => `two processes hold ${lock}`);
      });
      const areBalanced = (live: readonly ReadonlySet<string>[]): true | null => {
        const sizes = live.map(({ size }) => size);
        const isComplete = new Set(live.flatMap((share) => [...share])).size === 64;
        return (isComplete && Math.max(...sizes) - Math.min(...sizes) <= 1) || null;
      };
      await group.until("the shares to be balanced", () => areBalanced(shares));
      drivers[0]?.kill("SIGKILL");
      running = shares.slice(1);
      await group.until("the survivors to hold all partitions", () => areBalanced(running));
    },
  );

  it.for(LANGUAGES)("the client for $name fails over", { timeout: 240_000 }, async ({ needs, command }, context) => {
    const missing = missingProgram(needs);
    context.skip(missing !== null, `needs ${missing}`);
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const program = command(directory.path);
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

  it("a mutex excludes callers in all languages, with increasing tokens", { timeout: 240_000 }, async () => {
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const languages = LANGUAGES.filter(({ needs }) => missingProgram(needs) === null);
    const programs = languages.map(({ name, command }) => ({ name, program: command(directory.path) }));
    const { members } = await startGroup({ size: 3, leaseDuration: `${LEASE_MS}ms`, heartbeatInterval: "200ms" });
    const sections: Section[] = [];
    checkSafetyAtEnd(() => findExclusionViolations(sections));
    // With more processes than pods, there is contention between pods, within a pod and within a process.
    const runs = programs.map(({ name, program }, index) => {
      const driver = new Driver(program, `http://127.0.0.1:${members[index % members.length]?.ports.api}`);
      onTestFinished(() => driver.kill("SIGKILL"));
      return contend(name, driver, sections);
    });
    await Promise.all(runs);
    expect(sections).toHaveLength(languages.length * CALLERS_PER_PROCESS * CALLS_PER_CALLER);
  });
});
