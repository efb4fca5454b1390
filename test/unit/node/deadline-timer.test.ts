/** The timer for state that changes without an input, such as the expiry of a lease. */
import { describe, expect, it } from "vitest";
import { holderMs, type MonotonicMs, monotonicMs } from "../../../src/base/types.ts";
import { DeadlineTimer } from "../../../src/node/timers/deadline-timer.ts";
import type { Clock } from "../../../src/ports/clock.ts";

/** A clock that the test advances manually. */
class ManualClock implements Clock {
  nowMs = 0;
  readonly armed = new Map<() => void, number>();
  armCount = 0;

  now(): ReturnType<Clock["now"]> {
    return { monotonicMs: monotonicMs(this.nowMs), holderMs: holderMs(this.nowMs) };
  }

  monotonic(): MonotonicMs {
    return monotonicMs(this.nowMs);
  }

  toMonotonicNs(): bigint {
    return 0n;
  }

  wallSeconds(): number {
    return 0;
  }

  wakeAt(at: MonotonicMs, callback: () => void): () => void {
    this.armCount += 1;
    this.armed.set(callback, at);
    return () => this.armed.delete(callback);
  }

  advanceTo(ms: number): void {
    this.nowMs = ms;
    for (const [callback, at] of this.armed) {
      if (at <= ms && this.armed.delete(callback)) callback();
    }
  }
}

function timerFor(deadlines: number[]): { clock: ManualClock; timer: DeadlineTimer; firedAt: number[] } {
  const clock = new ManualClock();
  const firedAt: number[] = [];
  const next = (): MonotonicMs | null => {
    const upcoming = deadlines.filter((deadline) => deadline > clock.nowMs);
    return upcoming.length === 0 ? null : monotonicMs(Math.min(...upcoming));
  };
  return { clock, timer: new DeadlineTimer(clock, next, () => firedAt.push(clock.nowMs)), firedAt };
}

describe("DeadlineTimer", () => {
  it("fires once at each deadline, and is then disarmed", () => {
    const { clock, timer, firedAt } = timerFor([100, 250]);
    timer.rearm(clock.now());
    for (let ms = 0; ms <= 400; ms += 10) clock.advanceTo(ms);
    expect(firedAt).toEqual([100, 250]);
    expect(clock.armed.size).toBe(0);
  });

  it("reschedules when the deadline moves earlier, but not when it moves later", () => {
    const deadlines = [100];
    const { clock, timer, firedAt } = timerFor(deadlines);
    timer.rearm(clock.now());
    for (let ms = 10; ms <= 90; ms += 10) {
      clock.advanceTo(ms);
      deadlines[0] = 100 + ms;
      timer.rearm(clock.now());
    }
    expect(clock.armCount).toBe(1);
    deadlines[0] = 95;
    timer.rearm(clock.now());
    clock.advanceTo(95);
    expect(firedAt).toEqual([95]);
  });

  it("rearms when it fires before a postponed deadline", () => {
    const deadlines = [100];
    const { clock, timer, firedAt } = timerFor(deadlines);
    timer.rearm(clock.now());
    deadlines[0] = 300;
    clock.advanceTo(100);
    clock.advanceTo(299);
    expect(firedAt).toEqual([100]);
    clock.advanceTo(300);
    expect(firedAt).toEqual([100, 300]);
  });

  it("cannot be rearmed after it has been stopped", () => {
    const { clock, timer, firedAt } = timerFor([100]);
    timer.rearm(clock.now());
    timer.stop();
    timer.rearm(clock.now());
    clock.advanceTo(200);
    expect(firedAt).toEqual([]);
    expect(clock.armed.size).toBe(0);
  });
});
