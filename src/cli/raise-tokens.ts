/**
 * The `raise-tokens` command. It only raises the token ceiling in the Lease, which no version ever lowers. The Raft
 * leader then releases the group, and the next group begins above both that ceiling and the wall clock (G8).
 *
 * Invariant: the command writes only for a group that has a Raft leader. Every write prolongs the group lease, and
 * would delay the successor of a lost group (G3).
 */
import { messageOf } from "../base/errors.ts";
import { LEGACY_TOKEN_RANGE, MAX_TOKEN_BASE } from "../base/limits.ts";
import { ceilingOf, RAISED_CEILING_GAP, TOKENS_PER_SECOND } from "../core/lease/token.ts";
import type { ClusterResponse } from "../ports/application.ts";
import type { GroupRecord } from "../ports/group-lease.ts";
import { EPOCH_2025_MS } from "../ports/wall-clock.ts";
import type { LeaseCommandOptions } from "./recover.ts";

/** Leaves room for the ceilings of later groups. */
export const MAX_RAISED_TOKEN = MAX_TOKEN_BASE - LEGACY_TOKEN_RANGE;
const DAY_MS = 86_400_000;
/** A clock in the wrong time zone is less than this ahead. An error in the first three digits is more. */
const PLAUSIBLE_LEAD_MS = DAY_MS;
const POLL_INTERVAL_MS = 500;
/** How long to try to write. That outlasts an election, or the change of group that another operator has requested. */
const WRITE_TIMEOUT_MS = 15_000;
/** How long to wait for the new group, apart from the last deadline. A voter reads the Lease every 10 s (G1). */
const JOIN_TIMEOUT_MS = 30_000;

export interface RaiseOptions extends LeaseCommandOptions {
  /** The token that a store has accepted. */
  readonly token: number;
  /** Returns the Unix time. */
  readonly wallMs: () => number;
}

export interface RaiseResult {
  /** `pending`: the Lease has the request, or may have it, so the group can still be released later. */
  readonly kind: "raised" | "unchanged" | "pending" | "unconfirmed" | "refused";
  readonly message: string;
}

export async function raiseTokens(options: RaiseOptions): Promise<RaiseResult> {
  const { store, cluster, sleep, token } = options;
  for (let waitedMs = 0; waitedMs < WRITE_TIMEOUT_MS; waitedMs += POLL_INTERVAL_MS) {
    const view = await cluster();
    // After an ordinary failover, a former holder's error names a token of this group.
    if (hasReached(view, token)) return { kind: "unchanged", message: describeReached(view, token) };
    const warning = describeImplausible(options);
    if (warning !== null) return { kind: "unconfirmed", message: warning };

    const object = await store.read();
    // Without a leader, this pod's log may also lack the token that its own group has issued.
    if (view.leader !== null && object?.record?.groupId === view.groupId && !object.record.isReleased) {
      const written = await store.write(withRaisedCeiling(object.record, options), object.version).catch(unknownResult);
      if (typeof written === "string") return awaitNewGroup(options, view);
      if (written !== null) return written;
    }
    await sleep(POLL_INTERVAL_MS);
  }

  const reason = "this pod is not a member of a group that has a leader and can write its Lease. Check with status";
  return { kind: "refused", message: `nothing was changed: ${reason}` };
}

function hasReached({ tokenBase, lastIndex }: ClusterResponse, token: number): boolean {
  return tokenBase !== null && tokenBase + lastIndex >= token;
}

/** Shows both numbers, so that a dropped digit stands out. */
function describeReached({ tokenBase, lastIndex }: ClusterResponse, token: number): string {
  const latest = (tokenBase ?? 0) + lastIndex;
  return [
    `nothing was changed: the group's tokens have already reached ${token}, and are now at about ${latest}.`,
    "If the fence still rejects the current holder, compare your number with the one in its latest error",
  ].join("\n");
}

/** Returns null if the token is plausible, or if its year has been confirmed. */
function describeImplausible({ token, confirmation, wallMs }: RaiseOptions): string | null {
  const tokenMs = EPOCH_2025_MS + (1_000 * token) / TOKENS_PER_SECOND;
  const year = String(new Date(tokenMs).getUTCFullYear());
  if (tokenMs - wallMs() <= PLAUSIBLE_LEAD_MS || confirmation === year) return null;

  const days = Math.floor((tokenMs - wallMs()) / DAY_MS);
  const lead = days === 1 ? "more than a day" : `${days} days`;
  return [
    `nothing was changed: the token ${token} is ${lead} ahead of the clock, so it may be mistyped.`,
    "Tokens cannot be lowered again. Compare it with the fence's error, and if it is correct,",
    `repeat the command with --confirm ${year}`,
  ].join("\n");
}

function withRaisedCeiling(record: GroupRecord, { token, wallMs }: RaiseOptions): GroupRecord {
  // The group may start runs for one more duration after this write, as after a renewal (J19).
  const copy = record.jobsCopy && { jobsCopy: { ...record.jobsCopy, writtenAt: wallMs() } };
  return { ...record, ...copy, tokenCeiling: Math.max(token, ceilingOf(record)) + RAISED_CEILING_GAP };
}

function unknownResult(error: unknown): RaiseResult {
  const advice = "The request may still take effect. It is safe to repeat the command";
  return { kind: "pending", message: `the Lease could not be written: ${messageOf(error)}\n${advice}` };
}

async function awaitNewGroup(options: RaiseOptions, before: ClusterResponse): Promise<RaiseResult> {
  const { store, cluster, sleep, onProgress, token } = options;
  onProgress("waiting for the new group; every holder loses its lock once, as in a failover");

  let view = before;
  for (let waitedMs = 0; waitedMs < JOIN_TIMEOUT_MS + before.maxLeaseDurationMs; waitedMs += POLL_INTERVAL_MS) {
    await sleep(POLL_INTERVAL_MS);
    view = (await cluster().catch(() => null)) ?? view;
    // The new group can be full before this pod has joined it.
    const outside = view.waitingOutside === true ? await store.read().catch(() => null) : null;
    if (hasReached(view, token) || (outside?.record?.tokenBase ?? 0) >= token)
      return { kind: "raised", message: `the group's tokens are now above ${token}` };
  }
  return { kind: "pending", message: describePending(view, before.groupId) };
}

function describePending({ groupId, leader }: ClusterResponse, oldGroupId: string | null): string {
  if (groupId !== oldGroupId || leader === null)
    return "the Lease has the request, but this pod is in no new group yet. Check with status";

  return [
    `the Lease has the request, but the leader ${leader} has not acted on it, and may not reach the API server.`,
    "Check with status, or transfer leadership to another pod, which then completes the request",
  ].join("\n");
}
