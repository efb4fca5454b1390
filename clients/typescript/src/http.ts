/** HTTP requests to the sidecar. They use node:http because an application may route `fetch` through a proxy. */
import { randomBytes } from "node:crypto";
import { Agent, type ClientRequest, type IncomingMessage, request } from "node:http";
import { parse } from "node:path";
import { text } from "node:stream/consumers";
import { SidecarError, unsupportedSidecar } from "./errors.ts";

/** How long a response may take, in addition to the wait that the request specifies. */
export const RESPONSE_TIMEOUT_MS = 3_000;
const TIMEOUT_SLICES = 4;

export interface HttpRequest {
  readonly method: "GET" | "PUT" | "POST";
  /** Sent verbatim. A URL parser would remove a lock name such as "..". */
  readonly path: string;
  readonly body?: object | undefined;
  readonly timeoutMs: number;
}

export class ResponseTimeoutError extends Error {
  readonly overdueMs = RESPONSE_TIMEOUT_MS;

  constructor() {
    super(`no response within ${RESPONSE_TIMEOUT_MS / 1_000} s`);
  }
}

/** Returns an ID that also identifies the process to an operator, such as `worker-17-9f86d081884c7d65`. */
export function newClientId(): string {
  const program = parse(process.argv[1] ?? "node").name.replaceAll(/[^\w.-]+/gu, "-");
  return `${program.slice(0, 32)}-${process.pid}-${randomBytes(8).toString("hex")}`;
}

/** Applies one timeout to the whole exchange, rather than to each socket operation. */
export function limitDuration(outgoing: ClientRequest, timeoutMs: number): void {
  // The timeout elapses in slices, so that a pause of this process uses up only one of them. After a pause the response
  // may simply be unread, and closing the connection would give up the lock.
  let slicesLeft = TIMEOUT_SLICES;
  const timer = setInterval(() => {
    slicesLeft -= 1;
    if (slicesLeft === 0) outgoing.destroy(new ResponseTimeoutError());
  }, timeoutMs / TIMEOUT_SLICES).unref();
  outgoing.once("close", () => clearInterval(timer));
}

/** Returns the JSON object in a response. Throws a `SidecarError` if the sidecar has rejected the request. */
export async function readResponse(response: IncomingMessage): Promise<object> {
  const { statusCode = 0, statusMessage } = response;
  const body = parseObject(await text(response));
  if (body === null) throw new Error(`unexpected response: ${statusCode} ${statusMessage}`);
  const { error } = body as { readonly error?: { readonly code?: unknown; readonly message?: unknown } | null };
  if (typeof error?.code !== "string") return body;
  if (error.code === "not_found") throw unsupportedSidecar();
  const rejection = new SidecarError(error.code, String(error.message));
  // An internal error of the sidecar is no verdict on the request, so it counts as an outage.
  throw statusCode < 500 || rejection.isTemporary ? rejection : new Error(`${error.code}: ${String(error.message)}`);
}

export function parseObject(json: string): object | null {
  try {
    const value: unknown = JSON.parse(json);
    return typeof value === "object" ? value : null;
  } catch {
    return null;
  }
}

/** Sends a request on a connection of its own. */
export function sendOnce(url: string, options: HttpRequest): Promise<object> {
  return exchange(createRequest(url, options, false), options);
}

/** A persistent connection. The sidecar interprets its closure as the exit of the client. */
export class PersistentConnection {
  readonly #url: string;
  readonly #agent: Agent;
  #pending: ClientRequest | undefined;
  #keepsProcessAlive = true;

  constructor(url: string, maxSockets = Infinity) {
    this.#url = url;
    this.#agent = new Agent({ keepAlive: true, maxSockets });
  }

  async send(options: HttpRequest): Promise<object> {
    const outgoing = createRequest(this.#url, options, this.#agent);
    this.#pending = outgoing;
    outgoing.once("socket", (socket) => this.#keepsProcessAlive || socket.unref());
    try {
      return await exchange(outgoing, options);
    } catch (error) {
      // The sidecar may have closed the connection since its previous response.
      const wasReset = (error as NodeJS.ErrnoException).code === "ECONNRESET";
      if (wasReset && outgoing.reusedSocket && this.#pending === outgoing) return this.send(options);
      throw error;
    }
  }

  unref(): void {
    this.#keepsProcessAlive = false;
    this.#pending?.socket?.unref();
  }

  /** Also aborts a pending request. A later request opens a new connection. */
  close(): void {
    this.#pending?.destroy();
    this.#pending = undefined;
    this.#agent.destroy();
  }
}

function createRequest(url: string, { method, path }: HttpRequest, agent: Agent | false): ClientRequest {
  return request(url, { method, path, agent, headers: { "Content-Type": "application/json" } });
}

function exchange(outgoing: ClientRequest, { body, timeoutMs }: HttpRequest): Promise<object> {
  limitDuration(outgoing, timeoutMs);
  return new Promise((resolve, reject) => {
    outgoing.on("error", reject).on("response", (response) => void readResponse(response).then(resolve, reject));
    outgoing.end(body === undefined ? "" : JSON.stringify(body));
  });
}
