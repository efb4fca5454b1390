/** Tests the system clock against the real clocks and timers. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";
import { type MonotonicMs, monotonicMs } from "../../../../src/base/types.ts";
import { SystemClock } from "../../../../src/adapters/clock/system-clock.ts";

afterEach(() => {
  vi.restoreAllMocks();
});

describe("SystemClock", () => {
  it("reports the CLOCK_MONOTONIC nanoseconds that a pod's containers share", () => {
    const clock = new SystemClock();
    const before = process.hrtime.bigint();
    const now = clock.toMonotonicNs(clock.now().monotonicMs);
    const after = process.hrtime.bigint();
    clock.close();
    expect(now).toBeGreaterThanOrEqual(before - 1_000n);
    expect(now).toBeLessThanOrEqual(after);
  });

  it("throws clock_backwards if CLOCK_MONOTONIC goes backwards", () => {
    const clock = new SystemClock();
    vi.spyOn(process.hrtime, "bigint").mockReturnValueOnce(5_000_000n).mockReturnValueOnce(4_999_999n);
    clock.monotonic();
    expect(() => clock.monotonic()).toThrow(expect.objectContaining({ code: "clock_backwards" }));
    clock.close();
  });

  it("detects suspensions through the boot-time clock", () => {
    const directory = mkdtempSync(join(tmpdir(), "tenure-clock-"));
    const path = join(directory, "uptime");
    writeFileSync(path, "1000.00 4000.00\n");
    const clock = new SystemClock(path);
    vi.spyOn(process.hrtime, "bigint").mockReturnValue(5_000_000n);
    const before = clock.now();
    writeFileSync(path, "1060.00 4000.00\n");
    const after = clock.now();
    clock.close();
    rmSync(directory, { recursive: true });
    expect(after.monotonicMs).toBe(before.monotonicMs);
    expect(after.holderMs - before.holderMs).toBeGreaterThanOrEqual(60_000);
  });

  it("uses only CLOCK_MONOTONIC if there is no boot-time clock", () => {
    const clock = new SystemClock("/nonexistent");
    const { monotonicMs: monotonic, holderMs } = clock.now();
    expect(holderMs).toBe(monotonic);
  });

  it("fires a timer at most 1 ms early, and not after it is cancelled", async () => {
    const clock = new SystemClock();
    const at = monotonicMs(clock.monotonic() + 20);
    const cancel = clock.wakeAt(at, () => expect.unreachable("it was cancelled"));
    cancel();
    const woken = await new Promise<number>((resolve) => clock.wakeAt(at, () => resolve(clock.monotonic())));
    clock.close();
    expect(woken).toBeGreaterThanOrEqual(at - 1);
  });

  it("measures timer lag", async () => {
    const clock = new SystemClock();
    const woken = new Promise<void>((resolve) => clock.wakeAt(monotonicMs(clock.monotonic() + 5), resolve));
    const until = clock.monotonic() + 60;
    while (clock.monotonic() < until);
    await woken;
    expect(clock.timerLagMs(1)).toBeGreaterThan(50);
    clock.close();
  });

  it("fires a precise timer inside the spin window without a Node.js warning", async () => {
    const clock = new SystemClock();
    const warnings: Error[] = [];
    const onWarning = (warning: Error): void => void warnings.push(warning);
    process.on("warning", onWarning);
    const at = monotonicMs(clock.monotonic() + 1.5);
    const woken = await new Promise<number>((resolve) => {
      clock.wakeAt(at, () => resolve(clock.monotonic()), true);
    });
    await new Promise(setImmediate);
    process.off("warning", onWarning);
    clock.close();
    expect(woken).toBeGreaterThanOrEqual(at);
    expect(warnings).toEqual([]);
  });

  it("never fires a precise timer early", async () => {
    const clock = new SystemClock();
    const at = monotonicMs(clock.monotonic() + 10);
    const woken = await new Promise<number>((resolve) => {
      clock.wakeAt(at, () => resolve(clock.monotonic()), true);
    });
    clock.close();
    expect(woken).toBeGreaterThanOrEqual(at);
  });

  it("does not fire a precise timer that is cancelled while polling", async () => {
    let frozen = monotonicMs(1_000);
    class FrozenClock extends SystemClock {
      override monotonic(): MonotonicMs {
        return frozen;
      }
    }
    const clock = new FrozenClock();
    const woken: string[] = [];
    const cancel = clock.wakeAt(monotonicMs(1_001), () => void woken.push("cancelled"), true);
    clock.wakeAt(monotonicMs(1_001), () => void woken.push("kept"), true);
    for (let turns = 0; turns < 3; turns += 1) await new Promise(setImmediate);
    cancel();
    frozen = monotonicMs(1_001);
    for (let turns = 0; turns < 3; turns += 1) await new Promise(setImmediate);
    clock.close();
    expect(woken).toEqual(["kept"]);
  });
});
