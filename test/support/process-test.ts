/**
 * Groups and single sidecars for test/process. They are stopped when the test ends, and their logs are printed if it
 * fails.
 */
import { expect, onTestFailed, onTestFinished } from "vitest";
import { deadlineMs, HolderJournal, respondedAtMs } from "./holder-journal.ts";
import { type GroupSettings, LocalGroup } from "./local-group.ts";
import { checkSafetyAtEnd } from "./safety.ts";
import { type Leader, Sidecar } from "./sidecar.ts";
import { assertSafety, expectNoViolation } from "./violation.ts";

/** The default lease duration, heartbeat interval and usable lease of these tests. */
export const LEASE_MS = 2_000;
export const HEARTBEAT_MS = 400;
export const USABLE_MS = (LEASE_MS * 0.9) / 1.1;
const NS_PER_MS = 1_000_000;

/** Creates a group without starting any member. A crash of a member fails the test. */
export async function createGroup(settings: GroupSettings): Promise<LocalGroup> {
  const group = await LocalGroup.create(settings);
  onTestFinished(() => stop(group));
  // The test's own time limit can expire before that of a wait, which would have diagnosed the group.
  onTestFinished(async ({ signal }) => {
    if (signal.aborted) throw await group.diagnose("the test timed out");
  });
  onTestFailed(() => console.error(group.logs()));
  return group;
}

export async function startGroup(settings: GroupSettings): Promise<LocalGroup> {
  const group = await createGroup(settings);
  await group.form();
  return group;
}

/** Starts a group that a suite shares, from `aroundAll`. The group is stopped even if the suite's setup fails. */
export async function withGroup(settings: GroupSettings, use: (group: LocalGroup) => Promise<void>): Promise<void> {
  const group = await LocalGroup.create(settings);
  try {
    await group.form();
    await use(group);
  } finally {
    await stop(group);
  }
}

async function stop(group: LocalGroup): Promise<void> {
  await group.stop();
  expectNoViolation(group.crashes);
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

/** Returns the holder's token. A slow machine can cost the holder its lease, so that is an ordinary failure. */
export async function tokenOf(holder: Sidecar): Promise<number> {
  const { token, reason } = await holder.leader();
  if (token === null) throw new Error(`${holder.name} is not the leader: ${reason}`);
  return token;
}

/** Compares the tokens of two different tenures. A missing token is an ordinary failure. */
export function expectHigherToken(later: number | null, earlier: number | null): void {
  if (later === null || earlier === null) throw new Error(`expected two tokens, but got ${earlier} and ${later}`);
  assertSafety(() => expect(later, "the token of the later tenure").toBeGreaterThan(earlier));
}

/** A successor must not lead before a deadline that was issued to an application that has not confirmed its stop. */
export function expectAfterDeadline(successor: Leader, predecessor: Leader): void {
  const [fromMs, untilMs] = [respondedAtMs(successor), deadlineMs(predecessor)];
  assertSafety(() => expect(fromMs, "the successor's first response").toBeGreaterThan(untilMs));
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
