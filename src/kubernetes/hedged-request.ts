/**
 * Waits for the answer of an API server that has much to do. Its queue may hold a request for 15 s, and a request may
 * be lost: so it is sent again beside the first, and the answer that comes first counts. All that this program writes
 * is conditional, or says the same each time.
 */
import { setTimeout as delay } from "node:timers/promises";
import { KUBERNETES_REPEAT_MS } from "../base/limits.ts";
import { clockMs } from "../net/clock-ms.ts";
import type { HttpResponse } from "../net/exchange.ts";

const TOO_MANY_REQUESTS = 429;

/** Sends the request, and gives up at the signal. `isRepeated`: the connection of an earlier one may be dead. */
export type Send = (signal: AbortSignal, isRepeated: boolean) => Promise<HttpResponse>;

/** Comes back when the server says so, if that is within the time limit. */
export async function sendHedged(send: Send, timeoutMs: number): Promise<HttpResponse> {
  const timeout = AbortSignal.timeout(timeoutMs);
  const endMs = clockMs() + timeoutMs;
  for (;;) {
    const answer = await firstAnswer(send, timeout);
    const pauseMs = 1_000 * Number(answer.status === TOO_MANY_REQUESTS ? answer.headers["retry-after"] : 0);
    // Not a number if there is no such header, or if it names a date.
    if (!(pauseMs > 0 && clockMs() + pauseMs < endMs)) return answer;
    await delay(pauseMs);
  }
}

/** Rejects when there is nothing left to wait for. */
async function firstAnswer(send: Send, timeout: AbortSignal): Promise<HttpResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
  const answered = new AbortController();
  const signal = AbortSignal.any([timeout, answered.signal]);
  let waiting = 0;
  const ask = (isRepeated: boolean): void => {
    waiting += 1;
    send(signal, isRepeated).then(resolve, (error: unknown) => {
      waiting -= 1;
      if (waiting === 0) reject(error);
    });
  };
  ask(false);
  const repeating = setInterval(() => ask(true), KUBERNETES_REPEAT_MS);
  try {
    return await promise;
  } finally {
    clearInterval(repeating);
    answered.abort();
  }
}
