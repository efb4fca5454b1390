import { describe, expect, it } from "vitest";
import { holderMs } from "../../../src/base/types.ts";
import { RenewalExpiries } from "../../../src/lock-protocol/member/leader-session.ts";

describe("the ends of answers", () => {
  it("are those of the answers that came after a confirmation, and of no other", () => {
    const given = [50, 90, 70, 60, 65, 40];
    const ends = new RenewalExpiries();
    for (const end of given) ends.add(holderMs(end));
    const after = given.map((_, count) => ends.after(count));
    expect(after).toEqual(given.map((_, count) => Math.max(...given.slice(count))));
    expect(ends.after(given.length)).toBeNull();
  });
});
