/**
 * Long polling for named locks and shares. A request also waits until the leader has reported the status, even without
 * an index, because a negative response would be meaningless before then.
 */
import type { ServerResponse } from "node:http";
import { type PollSource, respondWhenReady } from "../../adapters/api/long-poll.ts";
import { sendJson } from "../../adapters/api/reply.ts";
import type { LongPollQuery } from "../../adapters/api/request.ts";
import type { Waiters } from "../../adapters/api/waiters.ts";
import { WAITER_TIMEOUT_MS } from "../../base/limits.ts";
import type { LockRequest, LockResponse, NamedLocks, ShareRequest, ShareResponse } from "./api.ts";
import type { LockQuery } from "./parameters.ts";

/** `GET` or `PUT /locks/NAME/leader`. Throws like `Waiters.add` and `NamedLocks.requestLock`. */
export function handleLockRequest(
  res: ServerResponse,
  request: LockRequest,
  { tryMs, poll }: LockQuery,
  locks: NamedLocks,
  waiters: Waiters,
): void {
  const source: PollSource = {
    read() {
      const { response, isAnswered } = locks.requestLock(request);
      const { isLeader, reason, index } = response;
      const send = (): void => {
        sendLock(res, response);
        // A try-lock does not stay in the queue.
        if (tryMs !== null && !isLeader) locks.cancel(request);
      };
      const isQueued = request.wants === "lock" && !isLeader && reason !== "draining";
      return { index, isKnown: isAnswered || isLeader, hasGrant: isLeader, isQueued, send };
    },
    subscribe: (notify) => locks.trackWait(request, notify),
    onAbort: () => (tryMs === null ? locks.suspend(request) : locks.cancel(request)),
    onQueueTimeout() {
      // After a long poll has timed out, only another request shows that the client still wants the lock.
      if (poll !== null) locks.suspend(request);
    },
  };

  respondWhenReady(res, source, poll?.index ?? null, tryMs ?? poll?.waitMs ?? WAITER_TIMEOUT_MS, waiters);
}

/** `PUT /shares/SET`. Throws like `Waiters.add` and `NamedLocks.requestShare`. */
export function handleShareRequest(
  res: ServerResponse,
  request: ShareRequest,
  poll: LongPollQuery | null,
  locks: NamedLocks,
  waiters: Waiters,
): void {
  const source: PollSource = {
    read() {
      const { response, isAnswered } = locks.requestShare(request);
      const send = (): void => sendShare(res, response);
      return { index: response.index, isKnown: isAnswered, hasGrant: response.locks.length > 0, isQueued: false, send };
    },
    subscribe: (notify) => locks.trackWait(request, notify),
    onAbort: () => locks.suspend(request),
  };
  respondWhenReady(res, source, poll?.index ?? null, poll?.waitMs ?? WAITER_TIMEOUT_MS, waiters);
}

/** Sends the response of `/locks/NAME/leader`. `Remaining-Ms` serves clients that do not parse JSON. */
function sendLock(res: ServerResponse, response: LockResponse): void {
  const { isLeader, token, remainingMs } = response;
  const headers = isLeader && token !== null ? ["Fencing-Token", `${token}`, "Remaining-Ms", `${remainingMs}`] : [];
  sendJson(res, isLeader ? 200 : 503, response, headers);
}

function sendShare(res: ServerResponse, response: ShareResponse): void {
  const { locks, remainingMs } = response;
  const headers = locks.length > 0 ? ["Remaining-Ms", `${remainingMs}`] : [];
  sendJson(res, locks.length > 0 ? 200 : 503, response, headers);
}
