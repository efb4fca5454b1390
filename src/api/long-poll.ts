/**
 * `GET /leader?index=N&wait=30s`: answers when there is something new, from the clocks of that moment.
 *
 * A process asks for a named lock, or looks who has it; or it asks for a share of a set. The answer waits until the
 * leader of the group has said who has what, because before that a "no" would mean nothing.
 */
import type { ServerResponse } from "node:http";
import { ERRORS, TenureError } from "../base/errors.ts";
import { WAITER_NOTIFY_DELAY_MS, WAITER_TIMEOUT_MS } from "../base/limits.ts";
import type { Application } from "../ports/application.ts";
import type { LockNotification, LockRequest, NamedLocks } from "../ports/named-locks.ts";
import { sendError, sendLeader, sendLock, sendShare } from "./reply.ts";
import type { LockQuery, LongPollQuery } from "./request.ts";
import type { Waiters } from "./waiters.ts";

interface Answer {
  readonly isDue: boolean;
  readonly send: () => void;
  /** In line: for a while, it hears of nothing but its turn (LOCK_NEWS_MS). */
  readonly isInLine: boolean;
}

/** Throws as `Waiters.add` and `NamedLocks.ask` do. */
export function handleLockRequest(
  res: ServerResponse,
  question: LockRequest,
  query: LockQuery,
  locks: NamedLocks,
  waiters: Waiters,
): void {
  const { tryMs, poll } = query;
  const ask = (): Answer => {
    const { answer, isAnswered } = locks.ask(question);
    const { isLeader, reason, index } = answer;
    const send = (): void => {
      sendLock(res, answer);
      // A try never stands in line.
      if (tryMs !== null && !isLeader) locks.leave(question);
    };
    const isInLine = question.wants === "lock" && !isLeader && reason !== "draining";
    return { isDue: index !== poll?.index && (isAnswered || isLeader), send, isInLine };
  };
  respondWhenReady(res, question, query, ask, locks, waiters);
}

/** The same for a share. */
export function handleShareRequest(
  res: ServerResponse,
  question: LockRequest,
  poll: LongPollQuery | null,
  locks: NamedLocks,
  waiters: Waiters,
): void {
  const ask = (): Answer => {
    const { answer, isAnswered } = locks.share(question);
    return { isDue: answer.index !== poll?.index && isAnswered, send: () => sendShare(res, answer), isInLine: false };
  };
  respondWhenReady(res, question, { tryMs: null, poll }, ask, locks, waiters);
}

function respondWhenReady(
  res: ServerResponse,
  question: LockRequest,
  { tryMs, poll }: LockQuery,
  ask: () => Answer,
  locks: NamedLocks,
  waiters: Waiters,
): void {
  const waitMs = tryMs ?? poll?.waitMs ?? WAITER_TIMEOUT_MS;
  const first = ask();
  let isResting = poll !== null && first.isInLine;
  if ((first.isDue && !isResting) || waitMs === 0) return first.send();
  let isOver = false;
  const end = (): void => {
    if (isOver) return;
    isOver = true;
    stopWaiting();
    clearTimeout(timer);
    clearTimeout(rest);
  };
  /** Runs from timers and notifications, where an uncaught refusal would end the process. */
  const askAgain = (isLast: boolean): void => {
    if (isOver) return;
    const { isDue, send, isInLine } = orRefusal(res, ask);
    if (!isDue && !isLast) return;
    end();
    send();
    // The long poll has timed out, and only another request shows that the client still wants the lock.
    if (isLast && isInLine && poll !== null) locks.suspend(question);
  };
  const giveUp = (): void => (tryMs === null ? locks.suspend(question) : locks.leave(question));
  const changed = (): void => askAgain(false);
  const isNews = (news: LockNotification): boolean =>
    news === "turn" || news === "refusal" || (!isResting && (news === "change" || poll === null));
  const waiter = {
    changed,
    closing(): void {
      res.setHeader("Connection", "close");
      askAgain(true);
    },
  };
  let stopWaiting: () => void;
  try {
    stopWaiting = waiters.add(waiter, (tell) => locks.waits(question, (news) => void (isNews(news) && tell())));
  } catch (error) {
    giveUp();
    throw error;
  }
  const endRest = (): void => {
    isResting = false;
    changed();
  };
  const rest = isResting ? setTimeout(endRest, WAITER_NOTIFY_DELAY_MS) : undefined;
  const timer = setTimeout(() => askAgain(true), waitMs);
  res.once("close", () => {
    if (isOver) return;
    end();
    giveUp();
  });
}

/** Turns an error that has an HTTP status into the response. Any other error is a fault of the node, and is fatal. */
function orRefusal(res: ServerResponse, ask: () => Answer): Answer {
  try {
    return ask();
  } catch (error) {
    if (!(error instanceof TenureError) || ERRORS[error.code].status === 0) throw error;
    return { isDue: true, send: () => sendError(res, error.code, error.message), isInLine: false };
  }
}

/**
 * Answers at once if the index is larger than the one that the client has seen, else at the next change; also where it
 * is of an earlier life of this process, and the wall clock was set back since. Throws as `Waiters.add` does.
 */
export function longPoll(
  res: ServerResponse,
  query: LongPollQuery,
  client: string | null,
  application: Pick<Application, "leader" | "waits">,
  waiters: Waiters,
): void {
  const first = application.leader(client);
  if (first.index > query.index || query.waitMs === 0) {
    sendLeader(res, first);
    return;
  }
  let isOver = false;
  const finish = (): void => {
    if (isOver) return;
    isOver = true;
    leave();
    waitsNoMore();
    clearTimeout(timer);
  };
  const answer = (now = application.leader(client)): void => {
    sendLeader(res, now);
    finish();
  };
  const leave = waiters.add({
    changed() {
      const now = application.leader(client);
      if (now.index !== first.index) answer(now);
    },
    closing() {
      res.setHeader("Connection", "close");
      answer();
    },
  });
  const waitsNoMore = application.waits(client);
  const timer = setTimeout(() => answer(), query.waitMs);
  res.once("close", finish);
}
