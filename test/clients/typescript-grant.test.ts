/** When the TypeScript client concludes that the lease is too short for its stop time. */
import { afterEach, expect, it, vi } from "vitest";
import { Grant } from "../../clients/typescript/src/grant.ts";

afterEach(() => void vi.restoreAllMocks());

const owner = { endpoint: null, renew() {}, abandon() {}, release: () => Promise.resolve() };

it("measures the lease only for a step, with a renewal after the first grant has expired", () => {
  const clock = vi.spyOn(performance, "now");
  const grant = new Grant(owner, undefined, 7, 1_000, 4_000);
  const receive = (nowMs: number, deadlineMs: number, remainingMs: number): void => {
    clock.mockReturnValue(nowMs);
    grant.measureLease(deadlineMs, remainingMs);
    grant.extend(deadlineMs);
  };

  // The grant ends at 100,500 ms, but its poll was sent at 95,000 ms.
  receive(100_000, 95_500, 500);
  receive(100_250, 100_500, 250);
  expect(grant.hasTime(1_000)).toBe(false);

  receive(101_000, 101_500, 500);
  expect(grant.canStart()).toBe(false);
  expect(() => grant.hasTime(1_000)).toThrow(
    "500 ms, but a step of 1000 ms and a stop time of 1000 ms need more than 2000 ms",
  );
});

it("compares a stop time with the announced lease", () => {
  const message: unknown = expect.stringMatching(
    /^the lease is too short: .* 4000 ms, but .* of 2500 ms needs more than 5000 ms/u,
  );
  const grant = new Grant(owner, "mails", 7, 2_500, 4_000);
  expect(() => grant.canStart()).toThrow(expect.objectContaining({ code: "lease_too_short", message }));
});
