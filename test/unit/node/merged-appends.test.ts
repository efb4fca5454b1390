/** The appends of a batch of steps are merged into one write. */
import { describe, expect, it } from "vitest";
import { logIndex, memberId, term } from "../../../src/base/types.ts";
import { mergeAppends } from "../../../src/node/write-queue.ts";
import type { Append, Effects } from "../../../src/core/raft/effect.ts";
import type { Entry } from "../../../src/core/raft/entry.ts";

function effects(persist: Append): Effects {
  return { persist, snapshot: null, send: [], apply: [], events: [] };
}

function noop(index: number, inTerm: number): Entry {
  return { kind: "noop", index: logIndex(index), term: term(inTerm) };
}

describe("mergeAppends", () => {
  it("has the same result as persisting each append in turn", () => {
    const voter = memberId("1".padStart(32, "0"));
    const merged = mergeAppends([
      effects({ entries: [noop(5, 1), noop(6, 1)], hardState: { term: term(1), votedFor: null, largestPromiseMs: 0 } }),
      effects({ truncateAfter: logIndex(5), entries: [noop(6, 2)] }),
      effects({
        truncateAfter: logIndex(3),
        entries: [noop(4, 3)],
        hardState: { term: term(3), votedFor: voter, largestPromiseMs: 9 },
      }),
      effects({ entries: [noop(5, 3)] }),
    ]);
    expect(merged).toEqual({
      truncateAfter: 3,
      entries: [noop(4, 3), noop(5, 3)],
      hardState: { term: 3, votedFor: voter, largestPromiseMs: 9 },
    });
  });

  it("does not truncate the disk for entries that only this batch added", () => {
    const merged = mergeAppends([
      effects({ entries: [noop(5, 3), noop(6, 3)] }),
      effects({ truncateAfter: logIndex(5), entries: [noop(6, 4)] }),
    ]);
    expect(merged).toEqual({ entries: [noop(5, 3), noop(6, 4)] });
    const all = mergeAppends([
      effects({ entries: [noop(5, 3)] }),
      effects({ truncateAfter: logIndex(4), entries: [noop(5, 4)] }),
    ]);
    expect(all).toEqual({ entries: [noop(5, 4)] });
  });

  it("returns null if no step persists anything", () => {
    expect(mergeAppends([{ persist: null, snapshot: null }])).toBeNull();
  });
});
