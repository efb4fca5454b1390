/**
 * Sends hedged requests to the API server. A busy server can queue a request for 15 s, which a client cannot
 * distinguish from a lost request. The request is therefore repeated every KUBERNETES_HEDGE_DELAY_MS without
 * cancelling earlier attempts, and the first response wins. This is safe because all of tenure's writes are
 * conditional or idempotent.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { HttpResponse } from "../net/exchange.ts";

/** Delay before a hedged copy of a request is sent, in case the first was lost. A healthy server responds within ms. */
export const KUBERNETES_HEDGE_DELAY_MS = 3_000;
const TOO_MANY_REQUESTS = 429;
const SERVER_ERROR = 500;

/** Sends one attempt. If `isHedge` is true, use a new connection, because that of an earlier attempt may be dead. */
export type Send = (signal: AbortSignal, isHedge: boolean) => Promise<HttpResponse>;

/** Retries after a 429 response if its Retry-After delay ends before the timeout. */
export async function sendHedged(send: Send, timeoutMs: number): Promise<HttpResponse> {
  const timeout = AbortSignal.timeout(timeoutMs);
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const response = await firstResponse(send, timeout);
    const retryAfterMs = throttleMsOf(response);
    if (retryAfterMs === 0 || performance.now() + retryAfterMs >= deadlineMs) return response;
    await delay(retryAfterMs);
  }
}

/** Whether the server is overloaded or failing, as opposed to rejecting this particular request. */
export function isRefusal({ status }: HttpResponse): boolean {
  return status === TOO_MANY_REQUESTS || status >= SERVER_ERROR;
}

/** Returns 0 unless the Retry-After header is a number of seconds. */
export function retryAfterMsOf({ headers }: HttpResponse): number {
  const delayMs = 1_000 * Number(headers["retry-after"]);
  return delayMs > 0 ? delayMs : 0;
}

function throttleMsOf(response: HttpResponse): number {
  return response.status === TOO_MANY_REQUESTS ? retryAfterMsOf(response) : 0;
}

/**
 * Resolves to the first response other than a 429 or 5xx. Such a refusal is the result only once no attempt is in
 * flight, because an earlier attempt may itself have taken the last place in the server's queue.
 */
async function firstResponse(send: Send, timeout: AbortSignal): Promise<HttpResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
  const inFlight = new Set<AbortController>();
  let refusal: HttpResponse | null = null;
  let noHedgeBeforeMs = 0;

  const onFailure = (error?: unknown): void => {
    if (inFlight.size > 0) return;
    if (refusal === null) reject(error);
    else resolve(refusal);
  };
  const onResponse = (response: HttpResponse): void => {
    if (!isRefusal(response)) return resolve(response);
    refusal = response;
    noHedgeBeforeMs = performance.now() + throttleMsOf(response);
    onFailure();
  };

  const attempt = (isHedge: boolean): void => {
    const controller = new AbortController();
    inFlight.add(controller);
    send(AbortSignal.any([timeout, controller.signal]), isHedge)
      .finally(() => inFlight.delete(controller))
      .then(onResponse, onFailure);
  };

  attempt(false);
  const hedgeTimer = setInterval(() => {
    if (performance.now() >= noHedgeBeforeMs) attempt(true);
  }, KUBERNETES_HEDGE_DELAY_MS);

  try {
    return await promise;
  } finally {
    clearInterval(hedgeTimer);
    // Aborting the attempt that has its response could close a healthy connection before it returns to the pool.
    for (const controller of inFlight) controller.abort();
  }
}
