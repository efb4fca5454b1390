/** What a sidecar plays as it starts, so that an application need not wait for it later. */
import { afterEach, expect, it, vi } from "vitest";
import { warmUpResign, warmUpLongPoll } from "../../../src/api/warm-up.ts";
import { SystemClock } from "../../../src/clock/system-clock.ts";
import { startBench } from "../../support/lock-api.ts";

afterEach(() => {
  vi.useRealTimers();
});

it("a resignation goes all the way to the application, and gives up nothing", async () => {
  const { application, api } = await startBench();
  const tokens: (number | null)[] = [];
  application.onResign(async (_to, token) => void tokens.push(token));
  await warmUpResign("127.0.0.1", api.port);
  // No group has tokens as low as this one (src/lease/token.ts).
  expect(tokens).toEqual(Array.from({ length: 10 }, () => 1));
});

it("the answer to a new holder is written, and leaves no timer behind", () => {
  vi.useFakeTimers();
  const clock = new SystemClock();
  expect(warmUpLongPoll(clock)).toBe(10);
  expect(vi.getTimerCount()).toBe(0);
  clock.close();
});
