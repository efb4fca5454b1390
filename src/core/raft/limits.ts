/** The limits of the Raft core that the simulator lowers. src/base/limits.ts explains each default. */
import {
  COMPACT_AFTER_ENTRIES,
  MAX_APPEND_CHARACTERS,
  MAX_APPEND_ENTRIES,
  MAX_HISTORY,
  MAX_OPEN_ROUNDS,
} from "../../base/limits.ts";

export interface CoreLimits {
  readonly maxAppendEntries: number;
  readonly maxAppendCharacters: number;
  readonly compactAfterEntries: number;
  readonly maxOpenRounds: number;
  /** The history is replicated state, so all members must use the same limit. */
  readonly maxHistory: number;
}

export const CORE_LIMITS: CoreLimits = {
  maxAppendEntries: MAX_APPEND_ENTRIES,
  maxAppendCharacters: MAX_APPEND_CHARACTERS,
  compactAfterEntries: COMPACT_AFTER_ENTRIES,
  maxOpenRounds: MAX_OPEN_ROUNDS,
  maxHistory: MAX_HISTORY,
};
