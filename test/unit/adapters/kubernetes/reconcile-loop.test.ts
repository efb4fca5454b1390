/** Tests scheduling a reconcile loop while its task is running. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { startReconcileLoop } from "../../../../src/adapters/kubernetes/reconcile-loop.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("reruns after the current run ends, and never overlaps runs", async () => {
  const ends: (() => void)[] = [];
  const work = startReconcileLoop(
    () => new Promise((resolve) => ends.push(resolve)),
    () => undefined,
  );
  work.schedule(0);
  await vi.advanceTimersByTimeAsync(1);
  work.schedule(0);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(ends).toHaveLength(1);
  ends[0]?.();
  await vi.advanceTimersByTimeAsync(1);
  expect(ends).toHaveLength(2);
  work.stop();
  ends[1]?.();
  await vi.advanceTimersByTimeAsync(100_000);
  expect(ends).toHaveLength(2);
});
