/** Each client beside real sidecars: the lock moves within milliseconds, and a crash stops the function in time. */
import { describe, expect, it, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { deadlineMs } from "../support/holder-journal.ts";
import { monotonicMs, startGroup } from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { Driver } from "./driver.ts";
import { LANGUAGES } from "./languages.ts";
import { expectWithin } from "../support/timeout.ts";
import { checkSafetyAtEnd, retryTimeouts } from "../support/safety.ts";

retryTimeouts();

const LEASE_MS = 4_000;
/** Of a handover: far less than a lease, and enough for a busy machine. */
const SOON_MS = LEASE_MS / 2;

/** A job that is started in each pod at the same time runs in one of them. */
async function tryIn(members: readonly Sidecar[], program: readonly string[]): Promise<void> {
  const drivers = members.map(({ ports }) => new Driver(program, `http://127.0.0.1:${ports.api}`));
  onTestFinished(() => drivers.forEach((driver) => driver.kill("SIGKILL")));
  for (const driver of drivers) driver.order("tries", { lock: "nightly-report" });
  const seen = await Promise.all(drivers.map((driver) => driver.next()));
  const how = seen.map((each) => each?.seen ?? "nothing");
  expect(how.toSorted((a, b) => (a < b ? -1 : 1))).toEqual(["held", "skipped", "skipped"]);
  const runs = drivers[how.indexOf("held")];
  runs?.order("returns", { lock: "nightly-report" });
  expect(await runs?.next()).toEqual({ seen: "ran" });
}

/** What the program has of the set. It gives back what is wanted. */
function shareOf(driver: Driver): ReadonlySet<string> {
  const locks = new Set<string>();
  const follow = async (): Promise<void> => {
    for (let seen = await driver.next(); seen !== null && seen.seen !== "exit"; seen = await driver.next()) {
      const { lock = "" } = seen;
      if (seen.seen === "held") locks.add(lock);
      else if (locks.delete(lock)) driver.order("returns", { lock });
    }
  };
  driver.order("runs", { share: "orders" });
  void follow();
  return locks;
}

describe("beside real sidecars", () => {
  it.for(LANGUAGES)("the client for $name has its share", { timeout: 240_000 }, async ({ needs, command }, context) => {
    const missing = missingProgram(needs);
    context.skip(missing !== null, `needs ${missing}`);
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const program = command(directory.path);
    const group = await startGroup({ size: 3 });
    const drivers = group.members.map(({ ports }) => new Driver(program, `http://127.0.0.1:${ports.api}`));
    onTestFinished(() => drivers.forEach((driver) => driver.kill("SIGKILL")));
    const shares = drivers.map(shareOf);
    let running = shares;
    checkSafetyAtEnd(() => {
      const held = running.flatMap((share) => [...share]);
      return held.filter((lock, index) => held.indexOf(lock) !== index).map((lock) => `two programs hold ${lock}`);
    });
    const areEven = (some: readonly ReadonlySet<string>[]): true | null => {
      const sizes = some.map(({ size }) => size);
      const isWhole = new Set(some.flatMap((share) => [...share])).size === 64;
      return (isWhole && Math.max(...sizes) - Math.min(...sizes) <= 1) || null;
    };
    await group.until("all to have as many", () => areEven(shares));
    drivers[0]?.kill("SIGKILL");
    running = shares.slice(1);
    await group.until("the others to have all", () => areEven(running));
  });

  it.for(LANGUAGES)("the client for $name", { timeout: 240_000 }, async ({ needs, command }, context) => {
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
      driver.order("runs");
      drivers.set(sidecar, driver);
    }
    const driverOf = (sidecar: Sidecar): Driver => drivers.get(sidecar) ?? expect.fail("each has a driver");
    // The lock goes to a pod whose program has started. Each of them always has a question at its sidecar.
    await group.until("every program to ask", async () => {
      const silent = await Promise.all(group.members.map((each) => each.metric("tenure_application_silent_seconds")));
      return silent.every((seconds) => seconds === 0) || null;
    });
    const held = async (not: string | null): Promise<{ readonly sidecar: Sidecar; readonly token: number }> => {
      const sidecar = await group.until("a program to have the lock", async () => {
        const answers = await group.leaderResponses();
        const holder = answers.find(({ isLeader, client, self }) => isLeader && client !== null && self !== not);
        return holder === undefined ? null : group.member(holder.self);
      });
      const seen = await driverOf(sidecar).next();
      expect(seen?.seen).toBe("held");
      return { sidecar, token: seen?.token ?? 0 };
    };

    await tryIn(group.members, program);
    const first = await held(null);
    const released = first.sidecar.request("POST", "/transfer");
    expect(await driverOf(first.sidecar).next()).toMatchObject({ seen: "lost" });
    const returnedMs = monotonicMs();
    driverOf(first.sidecar).order("returns");
    const second = await held(first.sidecar.name);
    expect(second.token).toBeGreaterThan(first.token);
    expectWithin("the handover", monotonicMs() - returnedMs, SOON_MS);
    expect((await released).status).toBe(200);

    const last = await second.sidecar.leader();
    await second.sidecar.crash();
    expect(await driverOf(second.sidecar).next()).toMatchObject({ seen: "lost" });
    expect(monotonicMs()).toBeLessThan(deadlineMs(last));
    driverOf(second.sidecar).order("returns");
    expect((await held(second.sidecar.name)).token).toBeGreaterThan(second.token);
  });
});
