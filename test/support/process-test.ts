/**
 * Groups and single sidecars for test/process. They are stopped when the test ends, and their logs are printed if it
 * fails.
 */
import { onTestFailed, onTestFinished } from "vitest";
import { HolderJournal } from "./holder-journal.ts";
import { type GroupSettings, LocalGroup } from "./local-group.ts";
import { Sidecar } from "./sidecar.ts";
import { checkSafetyAtEnd } from "./safety.ts";

/** The default lease duration, heartbeat interval and usable lease of these tests. */
export const LEASE_MS = 2_000;
export const HEARTBEAT_MS = 400;
export const USABLE_MS = (LEASE_MS * 0.9) / 1.1;
const NS_PER_MS = 1_000_000;

/** Creates a group without starting any member. */
export async function createGroup(settings: GroupSettings): Promise<LocalGroup> {
  return stopAtEnd(await LocalGroup.create(settings));
}

export async function startGroup(settings: GroupSettings): Promise<LocalGroup> {
  return stopAtEnd(await LocalGroup.start(settings));
}

function stopAtEnd(group: LocalGroup): LocalGroup {
  onTestFinished(() => group.stop());
  // The test's own time limit can expire before that of a wait, which would have diagnosed the group.
  onTestFinished(async ({ signal }) => {
    if (signal.aborted) throw await group.diagnose("the test timed out");
  });
  onTestFailed(() => console.error(group.logs()));
  return group;
}

/** Records every leader of the group, and checks for overlaps when the test ends. */
export function journalOf(group: LocalGroup): HolderJournal {
  const journal = new HolderJournal(group);
  checkSafetyAtEnd(async () => {
    await journal.stop();
    return journal.violations();
  });
  return journal;
}

export async function incarnationOf(member: Sidecar): Promise<unknown> {
  return (await member.logged(({ event }) => event === "started"))["incarnation"];
}

/** Starts a sidecar without waiting for it, for tests in which startup may fail. */
export function runSidecar(env: Readonly<Record<string, string>>): Sidecar {
  const sidecar = new Sidecar("app-0", env);
  onTestFinished(() => sidecar.stop());
  onTestFailed(() => console.error(`${sidecar.tail()}\n${sidecar.stderr}`));
  return sidecar;
}

/** This machine's CLOCK_MONOTONIC, the clock of the deadlines in `/leader`. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / NS_PER_MS;
}
