/** Fault injection in the in-memory group lease. The contract tests cover its normal behavior. */
import { describe, expect, it } from "vitest";
import type { GroupRecord } from "../../../../src/ports/group-lease.ts";
import { RESPONSE_LOST, type RequestTiming, MemoryGroupLease, IMMEDIATE } from "./memory-group-lease.ts";

const RECORD: GroupRecord = {
  groupId: "a".repeat(32),
  tokenBase: 1,
  isReleased: false,
  durationMs: 15_000,
  leader: null,
  holder: null,
};

describe("MemoryGroupLease", () => {
  it("applies a write whose response is lost", async () => {
    const lease = new MemoryGroupLease();
    await expect(lease.connect(() => RESPONSE_LOST).write(RECORD, null)).rejects.toThrow("request timed out");
    expect(lease.object?.record).toEqual(RECORD);
  });

  it("applies a write after its timeout unless another write came first", async () => {
    for (const isOvertaken of [false, true]) {
      const due = new Map<number, () => void>();
      const lease = new MemoryGroupLease((delayMs, action) => void due.set(delayMs, action));
      const slow: RequestTiming = { requestMs: 9, responseMs: 0, timeoutMs: 5 };
      const written = lease.connect(() => slow).write(RECORD, null);
      due.get(5)?.();
      await expect(written).rejects.toMatchObject({ code: "group_lease_unavailable" });
      expect(lease.object).toBeNull();
      if (isOvertaken) lease.put(null);
      due.get(9)?.();
      expect(lease.object?.record).toEqual(isOvertaken ? null : RECORD);
    }
  });

  it("rejects a read of an object that belongs to another program", async () => {
    const lease = new MemoryGroupLease();
    lease.put("foreign");
    await expect(lease.connect(() => IMMEDIATE).read()).rejects.toMatchObject({ code: "group_lease_foreign" });
  });
});
