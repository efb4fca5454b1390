/**
 * `GET /watch`: a stream of server-sent events with the current state, followed by each change. A lease renewal is not
 * a change.
 *
 * A client that stops reading is disconnected. EventSource reconnects automatically and receives the current state, so
 * no events need to be replayed.
 */
import type { ServerResponse } from "node:http";
import type { Application } from "../../ports/application.ts";
import type { Waiter, Waiters } from "./waiters.ts";

/** The stream does not end normally, so the connection cannot be reused. */
const STREAM_HEADERS = { "Content-Type": "text/event-stream", "Cache-Control": "no-store", Connection: "close" };

export interface WatchLimits {
  readonly maxWatchQueueBytes: number;
  readonly watchCommentIntervalMs: number;
}

/**
 * Streams to `res` until the connection or the API closes. Throws the errors of `Waiters.add`.
 *
 * An open stream counts as activity only for an anonymous client. A client with an ID must also poll, because the
 * stream stays open even if its process hangs.
 */
export function watch(
  res: ServerResponse,
  client: string | null,
  application: Application,
  waiters: Waiters,
  limits: WatchLimits,
): void {
  let sentIndex: number | null = null;
  let isFinished = false;
  const finish = (): void => {
    if (isFinished) return;
    isFinished = true;
    removeWaiter();
    endWait?.();
    clearInterval(keepAliveTimer);
  };

  const write = (text: string): void => {
    // Check before writing: Node flushes at the end of the tick, so right after a write all data appears unread.
    if (res.writableLength <= limits.maxWatchQueueBytes) {
      res.write(text);
    } else {
      finish();
      res.destroy();
    }
  };

  const writeState = (): void => {
    const status = application.leader(client);
    if (status.index === sentIndex) return;
    if (sentIndex === null) res.writeHead(200, STREAM_HEADERS);
    sentIndex = status.index;
    write(`event: leadership\nid: ${status.index}\ndata: ${JSON.stringify(status)}\n\n`);
  };

  const waiter: Waiter = {
    changed: writeState,
    closing() {
      writeState();
      res.end();
    },
  };
  const removeWaiter = waiters.add(waiter, (changed) => application.onChange(changed));
  const endWait = client === null ? application.trackWait(null) : null;
  const keepAliveTimer = setInterval(() => write(":\n\n"), limits.watchCommentIntervalMs);

  res.once("close", finish);
  writeState();
}
