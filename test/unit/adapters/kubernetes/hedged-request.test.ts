/** Which response of several attempts settles a hedged request. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import {
  KUBERNETES_HEDGE_DELAY_MS as HEDGE_MS,
  sendHedged,
} from "../../../../src/adapters/kubernetes/hedged-request.ts";
import type { HttpResponse } from "../../../../src/adapters/net/exchange.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const response = (status: number, headers = {}): HttpResponse => ({ status, headers, text: "" });

/** Starts a request whose first attempt stays queued until the test settles it, and whose hedges are refused. */
function queued(refusal: HttpResponse) {
  const first = Promise.withResolvers<HttpResponse>();
  const send = vi.fn<Parameters<typeof sendHedged>[0]>((signal, isHedge) => {
    if (isHedge) return Promise.resolve(refusal);
    signal.addEventListener("abort", () => first.reject(new Error("aborted")));
    return first.promise;
  });
  return { first, send, result: sendHedged(send, 60_000) };
}

it.each([429, 500, 503])("waits for the queued attempt if its hedges get %i", async (status) => {
  const { first, send, result } = queued(response(status));
  await vi.advanceTimersByTimeAsync(2.5 * HEDGE_MS);
  first.resolve(response(200));
  expect([(await result).status, send.mock.calls.length]).toEqual([200, 3]);
});

it("returns the refusal if the queued attempt fails too", async () => {
  const { first, result } = queued(response(503));
  await vi.advanceTimersByTimeAsync(1.5 * HEDGE_MS);
  first.reject(new Error("ECONNRESET"));
  expect((await result).status).toBe(503);
});

it("returns a conflict for a hedge immediately", async () => {
  const { result } = queued(response(409));
  await vi.advanceTimersByTimeAsync(HEDGE_MS);
  expect((await result).status).toBe(409);
});

it("sends no further hedge before Retry-After has passed", async () => {
  const { first, send, result } = queued(response(429, { "retry-after": String((1.5 * HEDGE_MS) / 1_000) }));
  await vi.advanceTimersByTimeAsync(2.5 * HEDGE_MS);
  expect(send).toHaveBeenCalledTimes(2);
  await vi.advanceTimersByTimeAsync(HEDGE_MS);
  expect(send).toHaveBeenCalledTimes(3);
  first.resolve(response(200));
  await result;
});

it("aborts only the attempts that are still in flight, so that the winner keeps its connection", async () => {
  const { send, result } = queued(response(200));
  await vi.advanceTimersByTimeAsync(HEDGE_MS);
  await result;
  expect(send.mock.calls.map(([signal]) => signal.aborted)).toEqual([true, false]);
});
