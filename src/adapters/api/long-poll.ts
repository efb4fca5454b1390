/**
 * Long polling (`?index=N&wait=30s`) for `/leader`, `/holder` and the routes of features. The status is read again for
 * every response, so its deadline is computed from the clocks at the moment it is sent.
 *
 * A poll returns immediately if the current index is higher than the client's, and otherwise at the next change or when
 * the wait expires. A client can have an index above the current one if the sidecar has restarted and the wall clock
 * was set back. Its poll also waits for the next change, unless the client holds a grant, which that very request may
 * have acquired. A poll of `/leader` with `after` also returns once the lease has been renewed.
 */
import type { ServerResponse } from "node:http";
import { ERRORS, TenureError } from "../../base/errors.ts";
import type { Application, LeaderResponse, PollTerms } from "../../ports/application.ts";
import { sendError, sendJson, sendLeader } from "./reply.ts";
import type { LongPollQuery } from "./request.ts";
import type { Waiters } from "./waiters.ts";

/**
 * Minimum time after its request before a waiter is notified of a different holder. Otherwise every waiter in a long
 * queue would poll again each time the lock changes holder.
 */
export const WAITER_NOTIFY_DELAY_MS = 1_000;
/**
 * A renewal ends a poll only if it adds this fraction of the lease. Renewals can come in bursts, and while the lease is
 * stretched, the deadline of a client without `stretch` moves with the clock.
 */
const MIN_RENEWAL_FRACTION = 1 / 16;
const NS_PER_MS = 1_000_000;

/** The client has been granted the resource, its status has changed or become known, or the request was refused. */
export type PollEvent = "grant" | "change" | "answer" | "refusal";

/** The status of a polled resource at one moment. */
interface Reading {
  readonly index: number;
  /** False while the leader has not reported the status. It is then sent only when the wait ends. */
  readonly isKnown: boolean;
  /** The client holds a grant. This very request may have acquired it. */
  readonly hasGrant: boolean;
  /** The client is in a wait queue. */
  readonly isQueued: boolean;
  /** The client has requested a later deadline than its own, and there is one. */
  readonly isRenewed?: boolean;
  readonly send: () => void;
}

/** The part of a long poll that differs between routes. */
export interface PollSource {
  read(): Reading;
  /** Returns a function that unsubscribes. */
  subscribe(notify: (notification: PollEvent) => void): () => void;
  /** The client has disconnected, or its request could not be registered as a waiter. */
  onAbort?(): void;
  /** The wait has expired while the client was still queued. */
  onQueueTimeout?(): void;
}

interface LeaderPoll {
  readonly client: string | null;
  readonly terms: PollTerms;
  /** The deadline that the client already has, if a renewal should end the poll. */
  readonly afterNs: bigint | null;
}

/** Whether the response ends a poll whose client has the deadline `afterNs`. */
export function isRenewedAfter({ deadlineMonotonicNs, leaseMs }: LeaderResponse, afterNs: bigint): boolean {
  if (deadlineMonotonicNs === null) return false;
  return Number(BigInt(deadlineMonotonicNs) - afterNs) / NS_PER_MS >= MIN_RENEWAL_FRACTION * leaseMs;
}

/** `GET /leader` with an index. Throws like `Waiters.add`. */
export function handleLeaderPoll(
  res: ServerResponse,
  query: LongPollQuery,
  { client, terms, afterNs }: LeaderPoll,
  application: Pick<Application, "leader" | "trackWait" | "onChange" | "onRenewal" | "startStopwatch">,
  waiters: Waiters,
): void {
  const readStopwatch = application.startStopwatch();
  const source: PollSource = {
    read() {
      // The client adds the two durations, so a pause between these lines must not count toward both.
      const waitedMs = readStopwatch();
      const response = application.leader(client, terms);
      const send = (): void => sendLeader(res, afterNs === null ? response : { ...response, waitedMs });
      const isRenewed = afterNs !== null && isRenewedAfter(response, afterNs);
      return { index: response.index, isKnown: true, hasGrant: false, isQueued: false, isRenewed, send };
    },
    subscribe(notify) {
      const unsubscribe = application.onChange(() => notify("change"));
      const ignoreRenewals = afterNs === null ? null : application.onRenewal(() => notify("change"));
      const endWait = application.trackWait(client);
      return () => {
        unsubscribe();
        ignoreRenewals?.();
        endWait(!res.destroyed);
      };
    },
  };

  respondWhenReady(res, source, query.index, query.waitMs, waiters);
}

/** `GET /holder`, which neither counts as application activity nor issues a deadline. Throws like `Waiters.add`. */
export function handleHolderRequest(
  res: ServerResponse,
  poll: LongPollQuery | null,
  application: Pick<Application, "holder" | "onChange">,
  waiters: Waiters,
): void {
  const source: PollSource = {
    read() {
      const response = application.holder();
      const send = (): void => sendJson(res, 200, response);
      return { index: response.index, isKnown: true, hasGrant: false, isQueued: false, send };
    },
    subscribe: (notify) => application.onChange(() => notify("change")),
  };
  respondWhenReady(res, source, poll?.index ?? null, poll?.waitMs ?? 0, waiters);
}

/** @param seenIndex the index of the client's previous response, or null if the request is not a long poll. */
export function respondWhenReady(
  res: ServerResponse,
  source: PollSource,
  seenIndex: number | null,
  waitMs: number,
  waiters: Waiters,
): void {
  const first = source.read();
  // A grant that the request itself has caused is already in the first reading, but counts as the next change.
  const staleIndex = seenIndex === null || first.hasGrant ? seenIndex : Math.min(seenIndex, first.index);
  const isReady = ({ index, isKnown, isRenewed = false }: Reading): boolean =>
    isRenewed || (isKnown && index !== staleIndex);

  // A contended lock changes holders constantly. At first, a queued client is woken only by a grant or a refusal.
  let isMuted = seenIndex !== null && first.isQueued;
  if ((isReady(first) && !isMuted) || waitMs === 0) return first.send();

  let isFinished = false;
  const finish = (): void => {
    isFinished = true;
    removeWaiter();
    clearTimeout(timeout);
    clearTimeout(muteTimer);
  };

  const check = (isFinal: boolean): void => {
    if (isFinished) return;
    const reading = readOrError(source);
    if (!(reading instanceof TenureError || isReady(reading) || isFinal)) return;
    finish();
    if (reading instanceof TenureError) return sendError(res, reading.code, reading.message);
    reading.send();
    if (isFinal && reading.isQueued) source.onQueueTimeout?.();
  };

  const isRelevant = (event: PollEvent): boolean =>
    event === "grant" || event === "refusal" || (!isMuted && (event === "change" || seenIndex === null));
  const waiter = {
    changed: (): void => check(false),
    closing(): void {
      res.setHeader("Connection", "close");
      check(true);
    },
  };

  let removeWaiter: () => void;
  try {
    removeWaiter = waiters.add(waiter, (changed) => source.subscribe((event) => void (isRelevant(event) && changed())));
  } catch (error) {
    source.onAbort?.();
    throw error;
  }

  const unmute = (): void => {
    isMuted = false;
    check(false);
  };
  const muteTimer = isMuted ? setTimeout(unmute, WAITER_NOTIFY_DELAY_MS) : undefined;
  const timeout = setTimeout(() => check(true), waitMs);
  res.once("close", () => {
    if (isFinished) return;
    finish();
    source.onAbort?.();
  });
}

/**
 * Later readings run from timers and notifications, where an uncaught error would end the process. An error that has an
 * HTTP status is therefore returned, to be sent as the response. Any other error is a bug in the node, and is fatal.
 */
function readOrError(source: PollSource): Reading | TenureError {
  try {
    return source.read();
  } catch (error) {
    if (!(error instanceof TenureError) || ERRORS[error.code].status === 0) throw error;
    return error;
  }
}
