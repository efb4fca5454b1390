/** Reserves log indexes as fencing tokens for named locks (N9), by appending no-op entries. */
import { assert } from "../../base/assert.ts";
import { MAX_APPEND_ENTRIES } from "../../base/limits.ts";
import { logIndex, type Now } from "../../base/types.ts";
import type { Outbox } from "./outbox.ts";
import { appendAsLeader, openRound } from "./replication.ts";
import type { CoreState } from "./state.ts";

export function reserveTokens(state: CoreState, entries: number, now: Now, out: Outbox): void {
  assert(entries > 0 && entries <= MAX_APPEND_ENTRIES, "a reservation fits in one append");
  const { leadership, log, term } = state;
  // A pending handover waits for the whole log to commit, and new entries would delay it.
  if (leadership === null || leadership.resignation !== null) return;
  for (let count = 0; count < entries; count += 1) {
    appendAsLeader(state, { kind: "noop", index: logIndex(log.lastIndex + 1), term }, out);
  }
  openRound(state, leadership, now, out);
}
