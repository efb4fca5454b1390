/** Workloads that drivers run against real sidecars, and their safety checks. */
import { setTimeout as delay } from "node:timers/promises";
import { type Claim, violationsByLock } from "../support/oracle.ts";
import { monotonicMs } from "../support/process-test.ts";
import type { Driver } from "./driver.ts";

/** The size of every driver's share. */
const PARTITIONS = 64;
const CALLERS_PER_PROCESS = 3;
export const CALLS_PER_PROCESS = 24;

/** The partitions that a driver holds at present. Their claims have no end yet. */
type Share = ReadonlyMap<string, Claim>;

/** Starts a share, and returns its live partitions. A partition is released when it is wanted or lost. */
export function startShare(driver: Driver, share = "orders"): Share {
  const locks = new Map<string, Claim>();
  const follow = async (): Promise<void> => {
    for (let event = await driver.next(); event !== null && event.seen !== "exit"; event = await driver.next()) {
      const [lock, token] = [event.lock ?? "", event.token ?? 0];
      if (event.seen === "held") locks.set(lock, { name: "a driver", token, fromMs: monotonicMs(), untilMs: Infinity });
      else if (locks.delete(lock)) driver.send("returns", { lock });
    }
  };
  driver.send("runs", { share });
  void follow();
  return locks;
}

export function findSharedPartitions(shares: readonly Share[]): readonly string[] {
  return violationsByLock(shares.flatMap((share) => [...share].map(([lock, claim]) => ({ lock, ...claim }))));
}

/** Returns true if the shares cover all partitions evenly, and otherwise null, as `LocalGroup.until` expects. */
export function areBalanced(shares: readonly Share[]): true | null {
  const sizes = shares.map(({ size }) => size);
  const isComplete = new Set(shares.flatMap((share) => [...share.keys()])).size === PARTITIONS;
  return (isComplete && Math.max(...sizes) - Math.min(...sizes) <= 1) || null;
}

/** A critical section as the test observes it. It lies within the time for which the body really runs. */
export interface Section extends Claim {
  untilMs: number;
}

/** Runs concurrent mutex calls for one lock in a driver, and appends their critical sections in order of entry. */
export async function contend(language: string, driver: Driver, sections: Section[]): Promise<void> {
  let started = 0;
  const startCall = (): void => driver.send("locks", { lock: "orders/7", call: `c${started++}` });
  const runBody = async (call: string, token: number): Promise<void> => {
    const section = { name: `${language} ${call}`, token, fromMs: monotonicMs(), untilMs: Infinity };
    sections.push(section);
    await delay(10);
    section.untilMs = monotonicMs();
    driver.send("returns", { call });
  };
  for (let caller = 0; caller < CALLERS_PER_PROCESS; caller += 1) startCall();
  for (let returned = 0; returned < CALLS_PER_PROCESS;) {
    const event = await driver.next(60_000);
    if (event === null) throw new Error(`${language} completed only ${returned} calls\n${driver.stderr}`);
    // Events are read while a body runs, so that an overlap within one process is recorded too.
    if (event.seen === "held") void runBody(event.call ?? "", event.token ?? 0);
    else if (event.seen === "returned") {
      returned += 1;
      if (started < CALLS_PER_PROCESS) startCall();
    } else if (event.seen !== "lost") throw new Error(`${language}: ${JSON.stringify(event)}\n${driver.stderr}`);
  }
}
