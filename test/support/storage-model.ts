/**
 * A reference model of the storage port, as a pure function from a state and a call to the next state. It shares no
 * code with src/adapters/storage, so that the two cannot share a bug.
 */
import { term } from "../../src/base/types.ts";
import type { StoredRelease } from "../../src/ports/group-lease.ts";
import type { Append, Identity, Snapshot, Storage, StoredState } from "../../src/ports/storage.ts";
import type { Entry } from "../../src/core/raft/entry.ts";

export type StorageCall =
  | { readonly kind: "saveIdentity"; readonly identity: Identity; readonly release?: StoredRelease }
  | { readonly kind: "saveSnapshot"; readonly snapshot: Snapshot }
  | { readonly kind: "append"; readonly batch: Append }
  | { readonly kind: "wipe" };

export const EMPTY_STATE: StoredState = {
  identity: null,
  snapshot: null,
  hardState: { term: term(0), votedFor: null, largestPromiseMs: 0 },
  entries: [],
};

export async function applyCall(storage: Storage, call: StorageCall): Promise<void> {
  switch (call.kind) {
    case "saveIdentity":
      return storage.saveIdentity(call.identity, call.release);
    case "saveSnapshot":
      return storage.saveSnapshot(call.snapshot);
    case "append":
      return storage.append(call.batch);
    case "wipe":
      return storage.wipe();
  }
}

export function stateAfter(state: StoredState, call: StorageCall): StoredState {
  switch (call.kind) {
    case "saveIdentity":
      return { ...EMPTY_STATE, identity: call.identity, ...(call.release !== undefined && { release: call.release }) };
    case "saveSnapshot": {
      const { release: _, ...kept } = state;
      return { ...kept, snapshot: call.snapshot, entries: entriesAfter(state, call.snapshot) };
    }
    case "append": {
      const { hardState = state.hardState, truncateAfter = Infinity, entries } = call.batch;
      const kept = state.entries.filter((old) => old.index <= truncateAfter);
      return { ...state, hardState, entries: [...kept, ...entries] };
    }
    case "wipe":
      return EMPTY_STATE;
  }
}

/** The entries after a snapshot are kept only if the log contains its last entry (Raft paper, figure 13). */
function entriesAfter(state: StoredState, { index, term: snapshotTerm }: Snapshot): readonly Entry[] {
  const at = [state.snapshot, ...state.entries].find((found) => found?.index === index);
  return at?.term === snapshotTerm ? state.entries.filter((old) => old.index > index) : [];
}

/** The initial state, followed by the state after each call. */
export function statesOf(calls: readonly StorageCall[]): readonly StoredState[] {
  const states = [EMPTY_STATE];
  for (const call of calls) states.push(stateAfter(states.at(-1) ?? EMPTY_STATE, call));
  return states;
}
