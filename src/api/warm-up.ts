/**
 * Code runs slowly the first time, and in a handover two applications wait for it: the one that gives up the lock, and
 * the next holder. So each sidecar plays both parts as it starts.
 */
import { once } from "node:events";
import { IncomingMessage, ServerResponse } from "node:http";
import { connect, Socket } from "node:net";
import { fencingToken, term } from "../base/types.ts";
import type { LeaderResponse } from "../ports/application.ts";
import type { Clock } from "../ports/clock.ts";
import { longPoll } from "./long-poll.ts";
import { createWaiters } from "./waiters.ts";

/** From about then on, a request takes as long as any later one. */
const REQUESTS = 10;
const BODY = JSON.stringify({ token: 1 });
const HEAD = ["POST /resign HTTP/1.0", "Host: localhost", "Content-Type: application/json"];
const REQUEST = [...HEAD, `Content-Length: ${BODY.length}`, "", BODY].join("\r\n");
const HELD: LeaderResponse = {
  isLeader: true,
  name: "",
  self: "",
  group: "",
  token: fencingToken(1),
  term: term(1),
  remainingMs: 0,
  deadlineMonotonicNs: null,
  reason: "holder",
  index: 0,
  client: null,
};

/** Gives up the lock at the API of this very process, under a token that is nobody's: nothing is given up. */
export async function warmUpResign(host: string, port: number): Promise<void> {
  for (let nth = 0; nth < REQUESTS; nth += 1) {
    const socket = connect({ host, port });
    // Not ended: an application that hangs up gives up nothing.
    socket.resume().write(REQUEST);
    await once(socket, "close");
  }
}

/**
 * Tells an application that it holds, as the answer to a long poll. There is no connection that it could leave by.
 * Returns how often it did.
 */
export function warmUpLongPoll(clock: Clock): number {
  let index = 0;
  let answered = 0;
  let changed = (): void => undefined;
  const application = {
    leader: () => {
      return { ...HELD, deadlineMonotonicNs: clock.toMonotonicNs(clock.monotonic()).toString(), index };
    },
    waits: () => () => undefined,
    onChange: (listener: () => void) => {
      changed = listener;
      return () => undefined;
    },
  };
  const waiters = createWaiters(application, REQUESTS);
  for (let nth = 0; nth < REQUESTS; nth += 1) {
    const res = new ServerResponse(new IncomingMessage(new Socket()));
    longPoll(res, { index, waitMs: 1_000 }, null, application, waiters);
    index += 1;
    changed();
    if (res.writableEnded) answered += 1;
  }
  return answered;
}
