/** A small run of `npm run verify -- rollout`. */
import { expect, it } from "vitest";
import { measureRollout } from "../../bench/rollout.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";

it("a rolling update of six pods with TLS fails no mutex call and logs no warning", async () => {
  const result = await measureRollout({
    size: 6,
    mutexTimeoutMs: WAIT_TIMEOUT_MS,
    env: { TENURE_LEASE_DURATION: "6s" },
  });
  assertSafety(() => expect(result.violations, "overlaps and falling tokens").toBe(0));
  expect(result).toMatchObject({ errors: [], warnings: [] });
  expect(result.waitsMs.length).toBeGreaterThanOrEqual(12);
  expect(result.joins.map(({ size }) => size)).toEqual([2, 3, 4, 5, 6]);
  expect(result.leaves.map(({ size }) => size)).toEqual([6, 5, 4, 3, 2]);
});
