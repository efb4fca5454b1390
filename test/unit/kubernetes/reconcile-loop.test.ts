/** Work that is asked for while it is being done. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { startReconcileLoop } from "../../../src/kubernetes/reconcile-loop.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("is done again right after it has ended, and never twice at once", async () => {
  const ends: (() => void)[] = [];
  const work = startReconcileLoop(
    () => new Promise((resolve) => ends.push(resolve)),
    () => undefined,
  );
  work.again(0);
  await vi.advanceTimersByTimeAsync(1);
  work.again(0);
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
