/**
 * Paces the reads of a pod that waits outside its group. A thousand pods may be waiting, and none of them needs the
 * response urgently, so they must not add to the load of an API server that is struggling. Each read is a single
 * attempt, and a failure is followed by a pause.
 */
import type { HttpResponse } from "../net/exchange.ts";
import { isRefusal, retryAfterMsOf } from "./hedged-request.ts";

/** The shortest interval between a waiting pod's reads while the server is healthy. */
const MIN_PAUSE_MS = 3_000;
/** An API server requests at most half of this. The limit keeps a faulty proxy from silencing the pod. */
const MAX_PAUSE_MS = 60_000;
/**
 * A handshake costs the server more than a read, but another server may be healthy. The choice is random, because all
 * pods see an overload begin at the same time.
 */
const RECONNECT_PROBABILITY = 0.2;

/** Whether a background read should give up its connection after this refusal. */
export function shouldReconnect(): boolean {
  return Math.random() < RECONNECT_PROBABILITY;
}

export class BackgroundReads {
  #pause: { readonly untilMs: number; readonly failure: Promise<HttpResponse> } | null = null;

  /** During a pause, repeats the last failure instead of waiting, so that the caller is free for urgent requests. */
  async read(send: () => Promise<HttpResponse>): Promise<HttpResponse> {
    if (this.#pause !== null && performance.now() < this.#pause.untilMs) return this.#pause.failure;
    const result = send();
    const response = await result.catch(() => null);
    if (response === null || isRefusal(response)) {
      const requestedMs = response === null ? 0 : Math.min(retryAfterMsOf(response), MAX_PAUSE_MS);
      this.#pause = { untilMs: performance.now() + Math.max(requestedMs, MIN_PAUSE_MS), failure: result };
    }
    return result;
  }
}
