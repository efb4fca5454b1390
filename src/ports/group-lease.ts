/**
 * The one object that says which group of sidecars may have a holder: a Lease at the API server, or a file.
 *
 * It decides nothing about the lock. It is read and written every few minutes or seconds, and the rules that rest on it
 * are in src/node/group-lease.
 */

/** Two voters, of whom either may found the next group when it has lost the other one; or `only` that one. */
export interface Pair {
  readonly voters: readonly string[];
  readonly only: string | null;
}

export interface GroupRecord {
  /** The group that has the object: 32 hexadecimal digits. */
  readonly groupId: string;
  /** Tokens of this group are above it. It rises with every group. */
  readonly tokenBase: number;
  /**
   * The group issues no token above it, and raises it with its renewals (G8). Absent if a version before 0.6.0 wrote
   * the record; `ceilingOf` in src/lease/token.ts then supplies the fixed range of those versions.
   */
  readonly tokenCeiling?: number;
  /** The last member has left in order: a new group may be founded at once. */
  readonly isReleased: boolean;
  /**
   * Only in a released record: the longest lease duration on which a named lock of this group may still depend, in ms.
   * A removed member that was partitioned can hold one beyond the release (N10). Versions before 0.6.0 do not write it.
   */
  readonly longestLeaseMs?: number;
  /** How long others must see no new version before they found a group, in ms: whole seconds. */
  readonly durationMs: number;
  /** `host:port` of the leader's peer port, so that a newcomer finds it before DNS knows it; null: unknown. */
  readonly leader: string | null;
  /** Who holds the lock. For people and tools: no rule reads it. */
  readonly holder: { readonly name: string; readonly token: number } | null;
  /** Null or missing: nobody. Releases before 0.3.0 know nothing of it. */
  readonly pair?: Pair | null;
}

export interface GroupObject {
  /** Changes with every write of anybody; never the same again after the object was deleted. */
  readonly version: string;
  /** Null: the object was made by hand, or emptied. */
  readonly record: GroupRecord | null;
}

export interface GroupLeaseStore {
  /**
   * The object as it is now, never an older state than an earlier read has seen; null: there is none. Rejects with
   * `group_lease_unavailable`, or with `group_lease_foreign` when the object belongs to somebody else's election.
   */
  read(): Promise<GroupObject | null>;
  /**
   * Writes if the object is still at `version` (null: still missing). Resolves to the new version, or to null where
   * somebody else was first. After a rejection nobody knows: the write may have happened, or may still happen.
   */
  write(record: GroupRecord, version: string | null): Promise<string | null>;
  close(): void;
}
