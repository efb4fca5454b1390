/** A drain must neither end while the application may still act nor last forever (cilium#42920). */
import { describe, expect, it } from "vitest";
import { fencingToken, holderMs, monotonicMs, type Now } from "../../../../src/base/types.ts";
import { Drain } from "../../../../src/node/default-lock/drain.ts";

function at(monotonic: number, holder = monotonic): Now {
  return { monotonicMs: monotonicMs(monotonic), holderMs: holderMs(holder) };
}

/** A drain that starts at time 0. */
function drainOf(timeoutMs: number, issuedDeadline: number | null): Drain {
  return new Drain(fencingToken(41), at(0), timeoutMs, issuedDeadline === null ? null : monotonicMs(issuedDeadline));
}

describe("Drain", () => {
  it("lasts until the drain timeout", () => {
    const drain = drainOf(10_000, 800);
    expect(drain.isComplete(at(9_999))).toBe(false);
    expect(drain.isComplete(at(10_000))).toBe(true);
  });

  it("lasts until the last issued deadline if that is later", () => {
    const drain = drainOf(0, 800);
    expect(drain.isComplete(at(799))).toBe(false);
    expect(drain.remainingMs(at(500))).toBe(300);
    expect(drain.isComplete(at(800))).toBe(true);
  });

  it.each([null, 0, -5_000])("completes immediately if the last issued deadline is %s", (issuedDeadline) => {
    expect(drainOf(10_000, issuedDeadline).isComplete(at(0))).toBe(true);
  });

  it("measures deadlines on CLOCK_MONOTONIC, as the application does", () => {
    const drain = drainOf(0, 800);
    expect(drain.isComplete(at(300, 800)), "the machine was suspended for half a second").toBe(false);
    expect(drain.isComplete(at(800, 1_300))).toBe(true);
  });

  it("completes immediately when the application confirms", () => {
    const drain = drainOf(10_000, 800);
    drain.confirm();
    expect(drain.isComplete(at(1))).toBe(true);
  });

  it("can be shortened down to the last issued deadline, but never extended", () => {
    const drain = drainOf(10_000, 800);
    drain.onShutdown(at(100), 2_000);
    expect(drain.remainingMs(at(100))).toBe(2_000);
    drain.onShutdown(at(100), 5_000);
    expect(drain.remainingMs(at(100))).toBe(2_000);
    drain.onShutdown(at(100), 0);
    expect(drain.remainingMs(at(100))).toBe(700);
  });
});
