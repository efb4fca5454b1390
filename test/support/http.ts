/**
 * Low-level HTTP clients: one request per connection, or raw bytes. `fetch` can neither set the Host header nor
 * distinguish a broken response from a refused connection.
 */
import { once } from "node:events";
import { request, type IncomingHttpHeaders } from "node:http";
import { createConnection, type Socket } from "node:net";

export interface TestRequest {
  readonly port?: number;
  readonly socketPath?: string;
  readonly method?: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Buffer;
}

export interface TestResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

/** Rejects if the connection is refused or breaks before the response is complete. */
export function sendRequest({
  port,
  socketPath,
  method = "GET",
  path,
  headers,
  body,
}: TestRequest): Promise<TestResponse> {
  return new Promise((resolve, reject) => {
    const where = socketPath === undefined ? { host: "127.0.0.1", port } : { socketPath };
    const req = request({ ...where, method, path, agent: false, headers: { ...headers } }, (res) => {
      const chunks: Buffer[] = [];
      res.on("data", (chunk: Buffer) => chunks.push(chunk));
      res.once("error", reject);
      res.once("end", () => {
        resolve({ status: res.statusCode ?? 0, headers: res.headers, text: Buffer.concat(chunks).toString() });
      });
    });
    req.once("error", reject);
    req.end(body);
  });
}

/** Parses a response body without validating it. */
export function json(response: TestResponse): unknown {
  return JSON.parse(response.text);
}

export interface RawConnection {
  readonly socket: Socket;
  /** Everything received so far. */
  received(): string;
  /** Resolves with everything received as soon as it matches. Rejects if the connection closes first. */
  until(pattern: RegExp): Promise<string>;
  /** Resolves with everything received once the peer has closed the connection. */
  ended(): Promise<string>;
}

/** Opens a TCP connection that sends exactly the given bytes. */
export async function openRawConnection(port: number, send = ""): Promise<RawConnection> {
  const socket = createConnection(port, "127.0.0.1");
  let text = "";
  let isEnded = false;
  const waiters = new Set<() => void>();
  socket.on("data", (chunk: Buffer) => {
    text += chunk.toString();
    for (const check of waiters) check();
  });
  socket.on("error", () => {}); // a reset is followed by "close"
  socket.once("close", () => {
    isEnded = true;
    for (const check of waiters) check();
  });
  await once(socket, "connect");
  socket.write(send);
  const wait = (isDone: () => boolean, isLost: () => boolean): Promise<string> =>
    new Promise((resolve, reject) => {
      const check = (): void => {
        if (!isDone() && !isLost()) return;
        waiters.delete(check);
        if (isDone()) resolve(text);
        else reject(new Error(`the connection ended after ${JSON.stringify(text)}`));
      };
      waiters.add(check);
      check();
    });
  return {
    socket,
    received: () => text,
    until: (pattern) =>
      wait(
        () => pattern.test(text),
        () => isEnded,
      ),
    ended: () =>
      wait(
        () => isEnded,
        () => false,
      ),
  };
}

/** Polls until `condition` holds. Only the test's timeout bounds the wait. */
export async function eventually(condition: () => boolean): Promise<void> {
  while (!condition()) {
    await new Promise((resolve) => {
      setTimeout(resolve, 2);
    });
  }
}
