import { expect, it } from "vitest";
import { ClockOffsets } from "../../../../src/features/jobs/clock-offsets.ts";
import { memberOf } from "../../node/support/replica-fixture.ts";

it("the group's time is the later median of its current members' clocks (J6)", () => {
  const offsets = new ClockOffsets(1);
  const [leader, ahead, correct] = [memberOf(0), memberOf(1), memberOf(2)];
  expect(offsets.groupMs([leader, ahead], 1_000, 0)).toBe(1_000);
  offsets.recordMember(ahead, 9_000, 0);
  expect(offsets.groupMs([leader, ahead], 1_010, 10)).toBe(9_010);
  offsets.recordMember(correct, 1_012, 10);
  expect(offsets.groupMs([leader, ahead, correct], 1_020, 20)).toBe(1_022);
  expect(offsets.groupMs([leader], 1_030, 30)).toBe(1_030);
});
