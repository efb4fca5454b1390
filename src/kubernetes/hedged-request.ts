/**
 * Sends hedged requests to the API server. A busy server can queue a request for 15 s, which a client cannot
 * distinguish from a lost request. The request is therefore repeated every KUBERNETES_REPEAT_MS without cancelling
 * earlier attempts, and the first response wins. This is safe because all of tenure's writes are conditional or
 * idempotent.
 */
import { setTimeout as delay } from "node:timers/promises";
import { KUBERNETES_HEDGE_DELAY_MS } from "../base/limits.ts";
import type { HttpResponse } from "../net/exchange.ts";

const TOO_MANY_REQUESTS = 429;

/** Sends one attempt. If `isHedge` is true, use a new connection, because that of an earlier attempt may be dead. */
export type Send = (signal: AbortSignal, isHedge: boolean) => Promise<HttpResponse>;

/** Retries after a 429 response if its Retry-After delay ends before the timeout. */
export async function sendHedged(send: Send, timeoutMs: number): Promise<HttpResponse> {
  const timeout = AbortSignal.timeout(timeoutMs);
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const response = await firstResponse(send, timeout);
    const retryAfterMs = 1_000 * Number(response.status === TOO_MANY_REQUESTS ? response.headers["retry-after"] : 0);
    // The delay is NaN if the header is missing or contains a date.
    if (!(retryAfterMs > 0 && performance.now() + retryAfterMs < deadlineMs)) return response;
    await delay(retryAfterMs);
  }
}

/** Rejects when all attempts in flight have failed. */
async function firstResponse(send: Send, timeout: AbortSignal): Promise<HttpResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
  const settled = new AbortController();
  const signal = AbortSignal.any([timeout, settled.signal]);
  let inFlight = 0;
  const attempt = (isHedge: boolean): void => {
    inFlight += 1;
    send(signal, isHedge).then(resolve, (error: unknown) => {
      inFlight -= 1;
      if (inFlight === 0) reject(error);
    });
  };
  attempt(false);
  const hedgeTimer = setInterval(() => attempt(true), KUBERNETES_HEDGE_DELAY_MS);
  try {
    return await promise;
  } finally {
    clearInterval(hedgeTimer);
    settled.abort();
  }
}
