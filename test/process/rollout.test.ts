/** A small run of `npm run verify -- rollout`. Long timeouts make the result independent of the machine. */
import { expect, it } from "vitest";
import { measureRollout } from "../../bench/rollout.ts";

it("a rolling update of six pods with TLS fails no mutex call and logs no warning", { timeout: 240_000 }, async () => {
  const result = await measureRollout({ size: 6, mutexTimeoutMs: 60_000, env: { TENURE_LEASE_DURATION: "6s" } });
  expect(result).toMatchObject({ errors: [], violations: 0, warnings: [] });
  expect(result.waitsMs.length).toBeGreaterThanOrEqual(12);
  expect(result.joins.map(({ size }) => size)).toEqual([2, 3, 4, 5, 6]);
  expect(result.leaves.map(({ size }) => size)).toEqual([6, 5, 4, 3, 2]);
});
