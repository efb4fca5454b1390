/** Draining: neither too early for the application nor for ever (cilium#42920). */
import { describe, expect, it } from "vitest";
import { fencingToken, holderMs, monotonicMs, type Now } from "../../../../src/base/types.ts";
import { Drain, type DrainCause } from "../../../../src/node/default-lock/drain.ts";

function at(monotonic: number, holder = monotonic): Now {
  return { monotonicMs: monotonicMs(monotonic), holderMs: holderMs(holder) };
}

/** From instant 0 on. */
function drainOf(timeoutMs: number, told: number | null, cause: DrainCause = "signal"): Drain {
  return new Drain(cause, fencingToken(41), at(0), timeoutMs, told === null ? null : monotonicMs(told));
}

describe("a drain", () => {
  it("lasts until the drain time is out", () => {
    const drain = drainOf(10_000, 800);
    expect(drain.isComplete(at(9_999))).toBe(false);
    expect(drain.isComplete(at(10_000))).toBe(true);
  });

  it("lasts until the last deadline told has passed, if that is later", () => {
    const drain = drainOf(0, 800);
    expect(drain.isComplete(at(799))).toBe(false);
    expect(drain.wakeMs(at(500))).toBe(300);
    expect(drain.isComplete(at(800))).toBe(true);
  });

  it.each([null, 0, -5_000])("waits for nobody where the last deadline told is %s", (told) => {
    expect(drainOf(10_000, told).isComplete(at(0))).toBe(true);
  });

  it("measures deadlines on CLOCK_MONOTONIC, as the application does", () => {
    const drain = drainOf(0, 800);
    expect(drain.isComplete(at(300, 800)), "the machine was suspended for half a second").toBe(false);
    expect(drain.isComplete(at(800, 1_300))).toBe(true);
  });

  it("is over at once when the application confirms", () => {
    const drain = drainOf(10_000, 800, "ineligible");
    drain.confirm("app-2");
    expect(drain.isComplete(at(1))).toBe(true);
    expect(drain.to).toBe("app-2");
  });

  it("can be hastened, never put off, and not beyond the last deadline told", () => {
    const drain = drainOf(10_000, 800);
    drain.shortenTimeout(at(100), 2_000);
    expect(drain.wakeMs(at(100))).toBe(2_000);
    drain.shortenTimeout(at(100), 5_000);
    expect(drain.wakeMs(at(100))).toBe(2_000);
    drain.shortenTimeout(at(100), 0);
    expect(drain.wakeMs(at(100))).toBe(700);
  });

  it("keeps the ordered target when the application confirms without one", () => {
    const drain = drainOf(10_000, 800, "transfer");
    drain.setTarget("app-1");
    drain.setTarget(null);
    drain.confirm(null);
    expect(drain.to).toBe("app-1");
    drain.setTarget("app-2");
    expect(drain.to, "the last wish counts").toBe("app-2");
  });
});
