/**
 * Workloads that drivers run against real sidecars, and their safety checks.
 *
 * The arrival of an event shows only that the driver held its lock at some earlier time. A claim therefore ends when
 * the test sends a command, and counts only if the library's response confirms that its deadline had not passed.
 */
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { type Claim, violationsByLock } from "../support/oracle.ts";
import { monotonicMs } from "../support/process-test.ts";
import { waitFor } from "../support/timeout.ts";
import { expectNoViolation } from "../support/violation.ts";
import type { Driver } from "./driver.ts";

/** The size of every driver's share. */
const PARTITIONS = 64;
const CALLERS_PER_PROCESS = 3;
export const CALLS_PER_PROCESS = 24;

interface Partition extends Omit<Claim, "untilMs"> {
  readonly lock: string;
  /** Whether the driver has started a step under this token. */
  hasStepped: boolean;
}

interface Share {
  readonly driver: Driver;
  /** The partitions whose functions are running, by name. */
  readonly partitions: ReadonlyMap<string, Partition>;
  hasExited: boolean;
}

/** Starts a share. A partition is released when it is wanted or lost. */
export function startShare(driver: Driver, set = "orders"): Share {
  const partitions = new Map<string, Partition>();
  const share = { driver, partitions, hasExited: false };
  const name = `process ${driver.pid}`;
  const follow = async (): Promise<void> => {
    while (!share.hasExited) {
      const { seen, lock = "", token } = (await driver.next()) ?? {};
      const partition = partitions.get(lock);
      if (seen === "exit") share.hasExited = true;
      else if (seen === "held") {
        partitions.set(lock, { name, lock, token: token ?? 0, fromMs: monotonicMs(), hasStepped: false });
      } else if (seen === "step" && partition !== undefined) partition.hasStepped = partition.token === token;
      else if (partitions.delete(lock)) driver.send("returns", { lock });
    }
  };
  driver.send("runs", { share: set });
  void follow();
  return share;
}

/** Starts a step in every partition, and fails if two drivers start one in the same. It must be the last command. */
export async function checkShares(shares: readonly Share[]): Promise<void> {
  const untilMs = monotonicMs();
  const probed = new Set(shares.flatMap(({ partitions }) => [...partitions.values()]));
  for (const { driver, partitions } of shares) for (const lock of partitions.keys()) driver.send("steps", { lock });
  const findPending = (): readonly Partition[] =>
    shares
      .flatMap(({ partitions, hasExited }) => (hasExited ? [] : [...partitions.values()]))
      .filter((partition) => probed.has(partition) && !partition.hasStepped);
  try {
    await waitFor(() => expect(findPending(), "the partitions without a step or a loss").toEqual([]));
  } finally {
    const confirmed = [...probed].filter(({ hasStepped }) => hasStepped);
    expectNoViolation(violationsByLock(confirmed.map((partition) => ({ ...partition, untilMs }))));
  }
}

/** Returns true if the shares cover all partitions evenly, and otherwise null, as `LocalGroup.until` expects. */
export function areBalanced(shares: readonly Share[]): true | null {
  const sizes = shares.map(({ partitions }) => partitions.size);
  const isComplete = new Set(shares.flatMap(({ partitions }) => [...partitions.keys()])).size === PARTITIONS;
  return (isComplete && Math.max(...sizes) - Math.min(...sizes) <= 1) || null;
}

/**
 * Runs concurrent mutex calls for one lock in a driver, and appends the critical section of each call that succeeds. A
 * body that ends after its deadline makes its call fail with `lock lost`.
 */
export async function contend(language: string, driver: Driver, sections: Claim[]): Promise<void> {
  let started = 0;
  const unconfirmed = new Map<string, Claim>();
  const startCall = (): void => driver.send("locks", { lock: "orders/7", call: `c${started++}` });
  const runBody = async (call: string, token: number): Promise<void> => {
    const fromMs = monotonicMs();
    await delay(10);
    unconfirmed.set(call, { name: `${language} ${call}`, token, fromMs, untilMs: monotonicMs() });
    driver.send("returns", { call });
  };
  for (let caller = 0; caller < CALLERS_PER_PROCESS; caller += 1) startCall();
  for (let returned = 0; returned < CALLS_PER_PROCESS;) {
    const event = await driver.next();
    if (event === null) throw new Error(`${language} completed only ${returned} calls\n${driver.stderr}`);
    const section = unconfirmed.get(event.call ?? "");
    // Events are read while a body runs, so that an overlap within one process is recorded too.
    if (event.seen === "held") void runBody(event.call ?? "", event.token ?? 0);
    else if (event.seen === "returned" && section !== undefined) {
      sections.push(section);
      returned += 1;
      if (started < CALLS_PER_PROCESS) startCall();
    } else if (event.seen !== "lost") throw new Error(`${language}: ${JSON.stringify(event)}\n${driver.stderr}`);
  }
}
