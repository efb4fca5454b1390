/**
 * The `recover` command, which ends the wait for a lost group by releasing that group on the operator's behalf (G7).
 *
 * The operator asserts that the old pods have stopped, except for reachable survivors without a quorum. Those cannot
 * elect a leader, and leave the group when they read the release (G5). The command can only refute the assertion, by
 * observing a renewal. The released record keeps the token ceiling, so tokens rise even if the assertion is wrong (G8).
 */
import type { ClusterResponse } from "../ports/application.ts";
import type { GroupLeaseStore } from "../ports/group-lease.ts";
import { formatElapsed } from "./format.ts";

/** The confirmation is a prefix of the lost group's ID, so a saved command cannot release a later group. */
const CONFIRMATION_LENGTH = 8;
const POLL_INTERVAL_MS = 1_000;
/** How long to wait for the new group. Until this pod has joined it, `status` would still show a countdown. */
const JOIN_TIMEOUT_MS = 15_000;
const RENEWED = "the Lease is being renewed, so a group is running. Check the network and certificates with status";

export interface RecoverOptions {
  readonly store: GroupLeaseStore;
  /** Returns the view of the sidecar in this pod, which has been watching the Lease. */
  readonly cluster: () => Promise<ClusterResponse>;
  readonly confirmation: string | undefined;
  readonly sleep: (durationMs: number) => Promise<void>;
  readonly onProgress: (message: string) => void;
}

export interface RecoverResult {
  readonly kind: "released" | "unconfirmed" | "refused";
  readonly message: string;
}

export async function recover(options: RecoverOptions): Promise<RecoverResult> {
  const { store, cluster, confirmation, sleep, onProgress } = options;
  const object = await store.read();
  const record = object?.record ?? null;
  if (object === null || record === null || record.isReleased) return refusal("the Lease names no group to wait for");
  let view = await cluster();
  if (view.groupLease.bootstrap === null) return refusal(reasonNotWaiting(view));
  const expected = record.groupId.slice(0, CONFIRMATION_LENGTH);
  if (confirmation !== expected) {
    const waitMs = view.groupLease.bootstrap?.overdueInMs ?? 0;
    return { kind: "unconfirmed", message: warning(record.holder?.name, expected, waitMs) };
  }

  for (let isFirst = true; ; isFirst = false) {
    const wait = view.groupLease.bootstrap ?? null;
    if (wait === null) return refusal(reasonNotWaiting(view));
    if (wait.version === object.version && wait.overdueInMs === 0) break;
    if (isFirst) onProgress(`watching the Lease for renewals for another ${formatElapsed(wait.overdueInMs)}`);
    await sleep(POLL_INTERVAL_MS);
    if ((await store.read())?.version !== object.version) return refusal(RENEWED);
    view = await cluster();
  }
  const released = { ...record, isReleased: true, longestLeaseMs: view.leaseDurationMs, leader: null, holder: null };
  if ((await store.write(released, object.version)) === null) return refusal(RENEWED);
  return { kind: "released", message: `released the lost group; ${await awaitNewGroup(options, record.groupId)}` };
}

/** Resolves to a description of the outcome. The release has succeeded, so an unreachable sidecar is not an error. */
async function awaitNewGroup({ cluster, sleep }: RecoverOptions, lostGroupId: string): Promise<string> {
  for (let waitedMs = 0; waitedMs < JOIN_TIMEOUT_MS; waitedMs += POLL_INTERVAL_MS) {
    await sleep(POLL_INTERVAL_MS);
    const view = await cluster().catch(() => null);
    // A survivor reports the lost group's holder until it has read the release.
    if (view === null || view.groupId === lostGroupId || view.holder === null) continue;
    return `${view.holder} is the leader of the new group`;
  }
  return "this pod knows of no new leader yet. Check with status";
}

function refusal(reason: string): RecoverResult {
  return { kind: "refused", message: `nothing was changed: ${reason}` };
}

function reasonNotWaiting({ groupLease, self }: ClusterResponse): string {
  return groupLease.trouble ?? `${self} is not waiting for a lost group`;
}

function warning(holder: string | undefined, confirmation: string, waitMs: number): string {
  return [
    `WARNING: recover declares that every pod of the lost group has stopped (last leader: ${holder ?? "none"}),`,
    'except for survivors that this pod can reach and that report "no quorum". Leave those running.',
    "If any other is still running, for example on a partitioned node, two pods can hold the same lock until",
    "the old group lease expires. A deleted pod object does not prove that its processes have stopped.",
    "Fencing tokens keep rising in either case.",
    "",
    "Nothing was changed. Once the missing pods' nodes are powered off or their containers have exited for good,",
    `repeat the command with --confirm ${confirmation}`,
    ...(waitMs > 0 ? [`It will first watch the Lease for renewals for up to ${formatElapsed(waitMs)}.`] : []),
  ].join("\n");
}
