/** What may be sent while writes are in progress. */
import { describe, expect, it } from "vitest";
import { logIndex, term } from "../../../../src/base/types.ts";
import { blocksMessages, durablePart, supersede, type Writes } from "../../../../src/core/raft/durability.ts";
import type { HardState } from "../../../../src/core/raft/effect.ts";
import type { Entry } from "../../../../src/core/raft/entry.ts";
import { memberAt } from "../../../support/cluster.ts";
import { baseOf, noop, votersOf } from "../../../support/entries.ts";
import { appendReply, appendRequest } from "../../../support/messages.ts";

const CONFIG: Entry = { kind: "config", index: logIndex(3), term: term(1), configuration: votersOf(3) };

function write(...entries: readonly Entry[]): Writes {
  return { persist: { entries }, snapshot: null };
}

describe("blocksMessages", () => {
  const durable = { term: term(1), votedFor: null, largestPromiseMs: 2_000 };
  const writeOf = (change: Partial<HardState>): Writes => ({
    persist: { hardState: { ...durable, ...change }, entries: [] },
    snapshot: null,
  });

  it.each([
    [{ term: term(2) }, 2_000, true],
    [{ votedFor: memberAt(1).id }, 2_000, true],
    [{ largestPromiseMs: 8_000 }, 2_001, true],
    [{ largestPromiseMs: 8_000 }, 2_000, false],
    [{ largestPromiseMs: 1_000 }, 1_000, false],
  ])("for the unsynced change %j and a required promise of %i ms is %s", (change, requiredMs, blocks) => {
    expect(blocksMessages(durable, [write(CONFIG), writeOf(change)], requiredMs)).toBe(blocks);
  });

  it("does not rely on a durable promise that an unsynced write shortens", () => {
    expect(blocksMessages(durable, [writeOf({ largestPromiseMs: 1_000 }), writeOf({})], 2_000)).toBe(true);
  });
});

describe("durablePart", () => {
  const request = appendRequest(1, { entries: [noop(1, 1), noop(2, 1), CONFIG, noop(4, 1)] });
  const reply = appendReply(2, { matchIndex: 4 });

  it("omits an unsynced configuration and the entries after it", () => {
    const unsynced = [write(noop(2, 1)), write(CONFIG), write(noop(4, 1))];
    expect(durablePart(request, unsynced, 3)).toEqual({ ...request, entries: [noop(1, 1), noop(2, 1)] });
    expect(durablePart(request, unsynced.slice(2), 3)).toBe(request);
  });

  it("omits every unsynced entry with two voters", () => {
    expect(durablePart(request, [write(noop(2, 1), CONFIG)], 2)).toEqual({ ...request, entries: [noop(1, 1)] });
  });

  it("acknowledges no index that any unsynced write changes", () => {
    const replacement = { persist: { truncateAfter: logIndex(1), entries: [noop(2, 2)] }, snapshot: null };
    expect(durablePart(reply, [write(noop(4, 1)), replacement, write(noop(3, 2))], 3)).toMatchObject({ matchIndex: 1 });
    expect(durablePart(reply, [write(noop(5, 2))], 3)).toBe(reply);
  });

  it("acknowledges only the previous snapshot while another is being written", () => {
    const snapshot = { ...baseOf(votersOf(3)), index: logIndex(4), removed: [], lock: [] };
    expect(durablePart(reply, [{ persist: null, snapshot }], 3)).toMatchObject({ matchIndex: 0 });
    expect(durablePart(reply, [{ persist: null, snapshot }], 3, 2)).toMatchObject({ matchIndex: 2 });
  });
});

describe("supersede", () => {
  const earlier = appendReply(1, { round: 5, matchIndex: 4 });

  it("keeps the acknowledgement of the earlier reply and the status of the later one", () => {
    const later = appendReply(1, { round: 0, matchIndex: 0, leaving: true });
    expect(supersede(earlier, later)).toEqual({ ...later, round: 5, matchIndex: 4 });
  });

  it.each([appendReply(2, { matchIndex: 1 }), appendReply(1, { accepted: false, matchIndex: 1 })])(
    "carries nothing into a rejection or another term",
    (later) => {
      expect(supersede(earlier, later)).toBe(later);
    },
  );
});
