import { describe, expect, it, vi } from "vitest";
import { emptyRecord } from "../../../../src/core/job-records/table.ts";
import { lazyCalendarLookup } from "../../../../src/features/jobs/schedule/lazy-calendar.ts";
import { HANG_TIMEOUT_MS } from "../../../support/timeout.ts";

const RECORD = { ...emptyRecord("report", "app-0"), definition: { cron: "0 2 * * *", timeZone: "UTC", attempts: 1 } };

describe("the calendars of the metrics", () => {
  it("are unavailable at first, and then evaluate the record", async () => {
    const lookup = lazyCalendarLookup();
    expect(lookup(RECORD)).toBeNull();
    await vi.waitFor(() => expect(lookup(RECORD)?.next(0)).toBe(7_200_000), HANG_TIMEOUT_MS);
  });

  it("are loaded once, and leave the verdict to the record if that fails", async () => {
    const load = vi.fn<() => Promise<never>>().mockRejectedValue(new Error("EMFILE"));
    const lookup = lazyCalendarLookup(load);
    expect(load).not.toHaveBeenCalled();
    expect([lookup(RECORD), lookup(RECORD)]).toEqual([null, null]);

    await vi.waitFor(() => expect(lookup(RECORD)).toBeUndefined(), HANG_TIMEOUT_MS);
    expect(load).toHaveBeenCalledOnce();
  });
});
