/**
 * Applies committed entries to the state machine.
 *
 * The commit index never decreases. Each process applies every entry up to it exactly once and in log order, so all
 * members reach the same state.
 */
import { assert, unreachable } from "../../base/assert.ts";
import { MAX_REMOVED } from "../../base/limits.ts";
import { type LogIndex, logIndex } from "../../base/types.ts";
import { allMembers, type Configuration, type Entry, isMemberOf } from "./entry.ts";
import type { Outbox } from "./outbox.ts";
import type { CoreState } from "./state.ts";

/** Advances the commit index to `index` and returns the newly committed entries. */
export function commitTo(state: CoreState, index: LogIndex, out: Outbox): readonly Entry[] {
  assert(index <= state.log.lastIndex, "the commit index is within the log");
  const committed: Entry[] = [];
  while (state.commitIndex < index) {
    state.commitIndex = logIndex(state.commitIndex + 1);
    const entry = state.log.entryAt(state.commitIndex);
    apply(state, entry, out);
    out.applied(entry);
    committed.push(entry);
  }
  return committed;
}

function apply(state: CoreState, entry: Entry, out: Outbox): void {
  switch (entry.kind) {
    case "claim":
      out.event({ kind: "tenureCommitted", tenure: state.lock.claim(entry.index, entry.term, entry.holder) });
      return;
    case "release":
      state.lock.release(entry.claim);
      return;
    case "config":
      return configurationCommitted(state, entry.configuration, out);
    case "noop":
      if (entry.job !== undefined) state.jobs.apply(entry.job);
      return;
    default:
      unreachable(entry);
  }
}

/** Applies a committed configuration. Removal is permanent: a removed incarnation is recorded and never readmitted. */
export function configurationCommitted(state: CoreState, configuration: Configuration, out: Outbox): void {
  const previousIds = allMembers(state.committedConfiguration).map(({ id }) => id);
  const removedIds = previousIds.filter((id) => !isMemberOf(configuration, id));
  if (removedIds.length > 0) state.removed = [...removedIds, ...state.removed].slice(0, MAX_REMOVED);
  state.committedConfiguration = configuration;
  out.event({ kind: "configurationCommitted", configuration });
  if (removedIds.includes(state.self.id)) out.event({ kind: "removed" });
}
