/**
 * The `raise-tokens` command. It only raises the token ceiling in the Lease, which no version ever lowers. The Raft
 * leader then releases the group, and the next group begins above both that ceiling and the wall clock (G8).
 */
import { LEGACY_TOKEN_RANGE, MAX_TOKEN_BASE } from "../base/limits.ts";
import { ceilingOf, RAISED_CEILING_GAP } from "../core/lease/token.ts";
import type { RecoverOptions, RecoverResult } from "./recover.ts";

/** Leaves room for the ceilings of later groups. */
export const MAX_RAISED_TOKEN = MAX_TOKEN_BASE - LEGACY_TOKEN_RANGE;
const POLL_INTERVAL_MS = 500;
/** How long to wait for the new group, in addition to the leader's interval between two reads of the Lease (G1). */
const JOIN_TIMEOUT_MS = 30_000;
const NO_GROUP = "nothing was changed: this pod is not a member of the running group. Check with status";
const PENDING =
  "the Lease has the request, but this pod is in no new group yet. Check with status. A leader of version 0.19.0 " +
  "or earlier leaves the request to the next leader, so transfer leadership to an upgraded pod";

export async function raiseTokens(
  options: Omit<RecoverOptions, "confirmation">,
  token: number,
): Promise<RecoverResult> {
  const { store, cluster, sleep, onProgress } = options;
  const { groupId, tokenBase, lastIndex } = await cluster();
  // After an ordinary failover, a former holder's error names a token of this group.
  if (tokenBase !== null && token <= tokenBase + lastIndex)
    return { kind: "released", message: `nothing was changed: the group's tokens have already reached ${token}` };

  let readIntervalMs = 0;
  for (let isWritten = false; !isWritten;) {
    const object = await store.read();
    const record = object?.record;
    if (object === null || record?.groupId !== groupId || record.isReleased)
      return { kind: "refused", message: NO_GROUP };
    const tokenCeiling = Math.max(token, ceilingOf(record)) + RAISED_CEILING_GAP;
    // Any write prolongs the group lease, from which the time of the jobs' copy is counted (J19).
    const jobsCopy = record.jobsCopy && { jobsCopy: { ...record.jobsCopy, writtenAt: Date.now() } };
    isWritten = (await store.write({ ...record, ...jobsCopy, tokenCeiling }, object.version)) !== null;
    readIntervalMs = record.durationMs / 10;
  }

  onProgress("waiting for the new group; every holder loses its lock once, as in a failover");
  for (let waitedMs = 0; waitedMs < readIntervalMs + JOIN_TIMEOUT_MS; waitedMs += POLL_INTERVAL_MS) {
    await sleep(POLL_INTERVAL_MS);
    const base = (await cluster().catch(() => null))?.tokenBase ?? 0;
    if (base >= token) return { kind: "released", message: `the group's tokens are now above ${base}` };
  }
  return { kind: "refused", message: PENDING };
}
