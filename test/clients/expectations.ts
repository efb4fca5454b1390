/** The expectations of a scenario that concern only the output of its driver: clients/scenarios/README.md. */
import { setTimeout as delay } from "node:timers/promises";
import { Violation } from "../support/violation.ts";
import type { Driver, DriverEvent } from "./driver.ts";
import type { Line } from "./scenario.ts";

/** These limits are part of the scenario format. */
export const EVENT_TIMEOUT_MS = 20_000;
const LOG_TIMEOUT_MS = 10_000;

/**
 * The events with which a program claims its lock, each with the event that denies it. A scenario expects a denial only
 * after the loss has been signalled or the last deadline has passed, or if no grant can suffice.
 */
export const DENIAL_OF: Readonly<Record<string, string>> = {
  step: "no step",
  leading: "not leading",
  holding: "not holding",
  returned: "lock lost",
};

/** The fields of a `seen` line, and the events to which each applies. */
const FIELD_APPLIES: Readonly<Record<string, (event: DriverEvent) => boolean>> = {
  call: ({ seen }) => seen !== "release" && seen !== "exit",
  token: ({ seen }) => ["held", "step", "elected", "release"].includes(seen),
  lock: ({ seen, call }) =>
    ["held", "release"].includes(seen) || (call === undefined && /^(?:lost|step|wanted)/u.test(seen)),
  dueAt: ({ seen }) => seen === "held",
  status: ({ seen }) => seen === "exit",
  // A session has no polling connections.
  connections: ({ connections }) => connections !== undefined,
  more: ({ seen }) => seen === "release",
  kept: ({ seen }) => seen === "release",
  keepMs: ({ seen }) => seen === "release",
  expiring: ({ seen }) => seen === "release",
  failed: ({ seen }) => seen === "release",
  name: ({ seen }) => seen === "leader",
  address: ({ seen }) => seen === "leader",
  isSelf: ({ seen }) => seen === "leader",
  priority: ({ seen }) => seen === "priority",
  // Only a session reports outcomes.
  outcome: ({ outcome }) => outcome !== undefined,
};

/** Returns what is wrong with an event that matches its line, or null. */
type EventCheck = (event: DriverEvent) => string | null;

/** Executes a `seen`, `seenOneOf`, `logs`, `neverLogs` or `quiet` line. */
export async function expectOutput(driver: Driver, line: Line, check: EventCheck): Promise<void> {
  if (line.quiet !== undefined) await expectQuiet(driver, line.quiet);
  else if (line.logs !== undefined) await expectLog(driver, line.logs, line);
  else if (line.neverLogs !== undefined) expectNoLog(driver, line.neverLogs);
  else if (line.seenOneOf !== undefined) await expectEvent(driver, line.seenOneOf, line, check);
  else if (line.seen === undefined) throw new Error("the line has no action");
  else {
    const kinds = [line.seen].flat();
    if (line.optional === true && !kinds.includes((await driver.peek(line.within ?? EVENT_TIMEOUT_MS))?.seen ?? ""))
      return;
    while (kinds.length > 0) kinds.splice(kinds.indexOf(await expectEvent(driver, kinds, line, check)), 1);
  }
}

export async function expectQuiet(driver: Driver, durationMs: number): Promise<void> {
  const event = await driver.next(durationMs);
  if (event !== null) throw new Error(`unexpected event ${JSON.stringify(event)}`);
}

async function expectLog(driver: Driver, text: string, { once = false, count: minimum = 1 }: Line): Promise<void> {
  const count = (): number => driver.stderr.split("\n").filter((line) => line.includes(text)).length;
  const endMs = performance.now() + LOG_TIMEOUT_MS;
  while (count() < minimum && performance.now() < endMs) await delay(10);
  if (count() === 0) throw new Error("the text was not logged");
  if (count() < minimum || (once && count() > 1)) throw new Error(`the text was logged ${count()} times`);
}

function expectNoLog(driver: Driver, text: string): void {
  if (driver.stderr.includes(text)) throw new Error("the text was logged");
}

/** Consumes an event of one of these kinds, and returns its kind. */
async function expectEvent(driver: Driver, kinds: readonly string[], line: Line, check: EventCheck): Promise<string> {
  const { within = EVENT_TIMEOUT_MS } = line;
  let event = await driver.next(within);
  while (event !== null && event.seen === line.ignoring) event = await driver.next(within);
  if (event === null) throw new Error(`no event for ${within} ms; expected ${kinds.join(", ")}`);
  if (!kinds.includes(event.seen) && kinds.includes(DENIAL_OF[event.seen] ?? "") && event.call === line.call) {
    throw new Violation(`the program claims a lock that it does not have: ${JSON.stringify(event)}`);
  }
  const mismatch = kinds.includes(event.seen) ? (findWrongField(event, line) ?? check(event)) : "unexpected event";
  if (mismatch !== null) throw new Error(`${mismatch}: ${JSON.stringify(event)}`);
  return event.seen;
}

function findWrongField(event: DriverEvent, line: Line): string | null {
  for (const [field, applies] of Object.entries(FIELD_APPLIES)) {
    const expected = line[field as keyof Line];
    if (expected !== undefined && applies(event) && expected !== event[field as keyof DriverEvent]) {
      return `wrong ${field}`;
    }
  }
  return null;
}
