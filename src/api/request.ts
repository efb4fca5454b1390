/** What a request says besides its body. */
import type { IncomingMessage } from "node:http";

/** Behind the `?`. */
export function queryOf({ url = "" }: IncomingMessage): URLSearchParams {
  const mark = url.indexOf("?");
  return new URLSearchParams(mark < 0 ? "" : url.slice(mark + 1));
}

/** Before the `?`. A request target may be a whole URL. */
export function pathOf({ url = "" }: IncomingMessage): string {
  const [path = ""] = url.replace(/^https?:\/\/[^/?#]*/iu, "").split("?", 1);
  return path;
}

/**
 * Whether the client has closed its connection since it asked. One that did may have been told "leader" again, so that
 * its word is out of date. What came together with the request is seen one turn of the event loop later.
 */
export function hasDisconnected({ socket }: IncomingMessage): Promise<boolean> {
  return new Promise((resolve) => {
    setImmediate(() => setImmediate(() => resolve(socket.destroyed)));
  });
}
