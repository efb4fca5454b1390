/**
 * Sends hedged requests to the API server. A busy server can queue a request for 15 s, which a client cannot
 * distinguish from a lost request. The request is therefore repeated every KUBERNETES_HEDGE_DELAY_MS without
 * cancelling earlier attempts, and the first response wins. This is safe because all of tenure's writes are
 * conditional or idempotent.
 */
import { setTimeout as delay } from "node:timers/promises";
import { KUBERNETES_HEDGE_DELAY_MS } from "../../base/limits.ts";
import type { HttpResponse } from "../net/exchange.ts";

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
    const retryAfterMs = retryAfterMsOf(response);
    if (retryAfterMs === 0 || performance.now() + retryAfterMs >= deadlineMs) return response;
    await delay(retryAfterMs);
  }
}

/** Returns 0 unless the response is a 429 whose Retry-After header is a number of seconds. */
function retryAfterMsOf({ status, headers }: HttpResponse): number {
  const delayMs = 1_000 * Number(headers["retry-after"]);
  return status === TOO_MANY_REQUESTS && delayMs > 0 ? delayMs : 0;
}

/**
 * Resolves to the first response other than a 429 or 5xx. Such a refusal is the result only once no attempt is in
 * flight, because an earlier attempt may itself have taken the last place in the server's queue.
 */
async function firstResponse(send: Send, timeout: AbortSignal): Promise<HttpResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
  const settled = new AbortController();
  const signal = AbortSignal.any([timeout, settled.signal]);
  let inFlight = 0;
  let refusal: HttpResponse | null = null;
  let noHedgeBeforeMs = 0;
  const onFailure = (error?: unknown): void => {
    inFlight -= 1;
    if (inFlight > 0) return;
    if (refusal === null) reject(error);
    else resolve(refusal);
  };
  const onResponse = (response: HttpResponse): void => {
    if (response.status !== TOO_MANY_REQUESTS && response.status < SERVER_ERROR) return resolve(response);
    refusal = response;
    noHedgeBeforeMs = performance.now() + retryAfterMsOf(response);
    onFailure();
  };
  const attempt = (isHedge: boolean): void => {
    inFlight += 1;
    send(signal, isHedge).then(onResponse, onFailure);
  };
  attempt(false);
  const hedgeTimer = setInterval(() => {
    if (performance.now() >= noHedgeBeforeMs) attempt(true);
  }, KUBERNETES_HEDGE_DELAY_MS);
  try {
    return await promise;
  } finally {
    clearInterval(hedgeTimer);
    settled.abort();
  }
}
