import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/base/assert.ts";
import { logIndex, term } from "../../../../src/base/types.ts";
import type { Entry } from "../../../../src/core/raft/entry.ts";
import { RaftLog } from "../../../../src/core/raft/log.ts";
import { baseOf, claim, config, configurationOf, logOf, noop, votersOf } from "../../../support/entries.ts";

const THREE = votersOf(3);

function logWith(entries: readonly Entry[], baseIndex = 0, baseTerm = 0): RaftLog {
  return new RaftLog(baseOf(THREE, baseIndex, baseTerm), entries);
}

describe("RaftLog", () => {
  it("begins after its base", () => {
    const empty = logWith([], 7, 3);
    expect([empty.baseIndex, empty.lastIndex, empty.lastTerm]).toEqual([7, 7, 3]);
    const log = logWith([noop(8, 4)], 7, 3);
    expect([log.lastIndex, log.lastTerm]).toEqual([8, 4]);
    expect(log.entryAt(logIndex(8))).toEqual(noop(8, 4));
  });

  it("returns terms only for the base and its entries", () => {
    const log = logWith([noop(8, 4), noop(9, 5)], 7, 3);
    const terms = [6, 7, 8, 9, 10].map((index) => log.termAt(logIndex(index)));
    expect(terms).toEqual([null, 3, 4, 5, null]);
    expect(() => log.entryAt(logIndex(7))).toThrow(AssertionError);
    expect(() => log.entryAt(logIndex(10))).toThrow(AssertionError);
  });

  it("accepts only contiguous entries with non-decreasing terms", () => {
    const log = logWith(logOf(1, 1, 2));
    expect(() => log.append(noop(5, 2))).toThrow(AssertionError);
    expect(() => log.append(noop(3, 2))).toThrow(AssertionError);
    expect(() => log.append(noop(4, 1))).toThrow(AssertionError);
    log.append(noop(4, 2));
    expect(log.lastIndex).toBe(4);
    expect(() => logWith([noop(8, 2)], 7, 3)).toThrow(AssertionError);
  });

  it("slices inclusively, with a limit", () => {
    const log = logWith(
      [5, 6, 7, 8].map((index) => noop(index, 2)),
      4,
      2,
    );
    const indexes = (from: number, limit: number, characters = 100_000) =>
      log.slice(logIndex(from), limit, characters).map((entry) => entry.index);
    expect(indexes(5, 9)).toEqual([5, 6, 7, 8]);
    expect(indexes(7, 9)).toEqual([7, 8]);
    expect(indexes(5, 2)).toEqual([5, 6]);
    expect(indexes(9, 9)).toEqual([]);
    expect(indexes(5, 9, 1), "the first entry is included regardless of its size").toEqual([5]);
    expect(indexes(5, 9, 1_400), "entries are included up to the size limit").toEqual([5, 6]);
    expect(() => indexes(4, 9)).toThrow(AssertionError);
  });

  it("truncates after an index, down to the base and no further", () => {
    const log = logWith([noop(5, 2), noop(6, 3), noop(7, 3)], 4, 2);
    log.truncateAfter(logIndex(5));
    expect([log.lastIndex, log.lastTerm, log.termAt(logIndex(6))]).toEqual([5, 2, null]);
    log.append(noop(6, 9));
    expect(log.termAt(logIndex(6))).toBe(9);
    log.truncateAfter(logIndex(4));
    expect([log.lastIndex, log.lastTerm]).toEqual([4, 2]);
    expect(() => log.truncateAfter(logIndex(3))).toThrow(AssertionError);
  });
});

describe("configurations in the log (dissertation, 4.1)", () => {
  const four = configurationOf([0, 1, 2, 3]);
  const joined = configurationOf([0, 1, 2], [3]);

  it("uses the latest appended configuration, committed or not", () => {
    const log = logWith([noop(1, 1)]);
    expect(log.configuration).toEqual(THREE);
    log.append(config(2, 1, joined));
    expect(log.configuration).toEqual(joined);
    log.append(config(3, 1, four));
    log.append(noop(4, 1));
    expect(log.configuration).toEqual(four);
  });

  it("returns the same array of voter IDs until the configuration changes", () => {
    const log = logWith([noop(1, 1)]);
    const first = log.voterIds;
    log.append(noop(2, 1));
    expect(log.voterIds).toBe(first);
    log.append(config(3, 1, four));
    const second = log.voterIds;
    expect(second).toEqual(four.voters.map(({ id }) => id));
    expect(log.voterIds).toBe(second);
    log.truncateAfter(logIndex(2));
    expect(log.voterIds).toEqual(THREE.voters.map(({ id }) => id));
    expect(first).toHaveLength(3);
  });

  it("uses the latest stored configuration after a restart", () => {
    expect(logWith([config(1, 1, joined), noop(2, 1)]).configuration).toEqual(joined);
  });

  it("falls back to the previous configuration on truncation, and finally to that of the base", () => {
    const log = logWith([config(1, 1, joined), noop(2, 1), config(3, 1, four), noop(4, 1)]);
    log.truncateAfter(logIndex(3));
    expect(log.configuration).toEqual(four);
    log.truncateAfter(logIndex(2));
    expect(log.configuration).toEqual(joined);
    log.truncateAfter(logIndex(0));
    expect(log.configuration).toEqual(THREE);
  });
});

describe("firstIndexOfTermAt (Raft paper, 5.3)", () => {
  it.each([
    [1, 1],
    [3, 1],
    [4, 4],
    [5, 4],
    [6, 6],
  ])("the term of index %d begins at %d", (index, first) => {
    expect(logWith(logOf(1, 1, 1, 4, 4, 6)).firstIndexOfTermAt(logIndex(index))).toBe(first);
  });

  it("never goes below the first entry after the base, even when the base has the same term", () => {
    const log = logWith([noop(5, 2), noop(6, 2)], 4, 2);
    expect(log.firstIndexOfTermAt(logIndex(6))).toBe(5);
  });

  it("finds the first index of the term in any log", async () => {
    const terms = fc.array(fc.integer({ min: 1, max: 5 }), { minLength: 1, maxLength: 20 });
    const sortedTerms = terms.map((all) => all.toSorted((a, b) => a - b));
    await fc.assert(
      fc.property(sortedTerms, fc.nat(), (log, pick) => {
        const index = (pick % log.length) + 1;
        const found = logWith(logOf(...log)).firstIndexOfTermAt(logIndex(index));
        expect(found).toBe(log.indexOf(log[index - 1] ?? 0) + 1);
      }),
    );
  });
});

describe("lastRelease", () => {
  const release = (index: number): Entry => ({ ...noop(index, 1), kind: "release", claim: logIndex(index - 1) });
  const entries = [claim(1, 1, 0), release(2), claim(3, 1, 0), release(4), noop(5, 1)];

  it("is the newest release that has not been truncated", () => {
    const log = logWith(entries);
    expect(log.lastRelease).toEqual(release(4));
    log.truncateAfter(logIndex(3));
    expect(log.lastRelease).toEqual(release(2));
    log.resetTo(baseOf(THREE, 9, 2));
    expect(log.lastRelease).toBeNull();
  });

  it("is null once that release has been compacted", () => {
    const log = logWith(entries);
    log.compactTo(baseOf(THREE, 3, 1));
    expect(log.lastRelease).toEqual(release(4));
    log.compactTo(baseOf(THREE, 4, 1));
    expect(log.lastRelease).toBeNull();
  });
});

describe("the up-to-date comparison (Raft paper, 5.4.1)", () => {
  // This log ends with (index 3, term 2).
  it.each([
    [3, 2, true],
    [4, 2, true],
    [2, 2, false],
    [1, 3, true],
    [0, 3, true],
    [9, 1, false],
  ])("a log that ends at index %d, term %d is at least as up to date: %s", (lastIndex, lastTerm, covers) => {
    expect(logWith(logOf(1, 1, 2)).isCoveredBy(logIndex(lastIndex), term(lastTerm))).toBe(covers);
  });

  it("is a total order in which logs are equal only if they end at the same index and term", async () => {
    const end = fc.record({ index: fc.integer({ min: 1, max: 6 }), atTerm: fc.integer({ min: 1, max: 6 }) });
    await fc.assert(
      fc.property(end, end, (a, b) => {
        const logs = [a, b].map(({ index, atTerm }) => logWith(logOf(...Array<number>(index).fill(atTerm))));
        const [first, second] = logs;
        if (first === undefined || second === undefined) throw new Error("expected two logs");
        const covers = [
          first.isCoveredBy(second.lastIndex, second.lastTerm),
          second.isCoveredBy(first.lastIndex, first.lastTerm),
        ];
        expect(covers).toContain(true);
        expect(covers.every(Boolean)).toBe(a.index === b.index && a.atTerm === b.atTerm);
      }),
    );
  });
});
