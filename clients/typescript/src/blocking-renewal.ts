/**
 * Renews a grant without the event loop, so that a synchronous check can tell whether a lock has survived a pause.
 * Node has no synchronous sockets, so a worker thread sends the request. It is started on first use.
 */
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from "node:worker_threads";
import { describeError } from "./errors.ts";
import type { Grant } from "./grant.ts";
import { parseObject } from "./http.ts";
import { logOnce } from "./log.ts";
import { graceEndMs, resetHeartbeat } from "./pauses.ts";
import { statusPath } from "./polling-api.ts";

/** The work is suspended meanwhile, so this can allow for a pod with very little CPU. */
const START_TIMEOUT_MS = 3_000;
const RETRY_INTERVAL_MS = 50;

/** This is text, because a bundler would omit a separate file and might rewrite a function. */
const THREAD_SOURCE = `
  Promise.all([import("node:worker_threads"), import("node:http")]).then(([{ workerData }, { get }]) => {
    const { port, wakeup } = workerData;
    const reply = (id, body) => {
      port.postMessage({ id, body });
      Atomics.store(wakeup, 0, 1);
      Atomics.notify(wakeup, 0);
    };
    port.on("message", ({ id, url, path, timeoutMs }) => {
      let body = "";
      const request = get(url, { path, agent: false, signal: AbortSignal.timeout(timeoutMs) }, (response) => {
        response.setEncoding("utf8").on("data", (text) => (body += text)).on("close", () => reply(id, body));
      });
      request.on("error", () => reply(id, ""));
    });
    reply(0, "");
  });`;

interface Reply {
  readonly id: number;
  readonly body: string;
}

interface Status {
  readonly isLeader?: boolean;
  readonly token?: number;
  readonly remainingMs?: number;
}

class RequestThread {
  readonly #port: MessagePort;
  readonly #wakeup = new Int32Array(new SharedArrayBuffer(4));
  #lastId = 0;

  constructor() {
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    const workerData = { port: port2, wakeup: this.#wakeup };
    // Without the application's options and environment, the thread loads none of its instrumentation.
    const worker = new Worker(THREAD_SOURCE, { eval: true, execArgv: [], env: {}, workerData, transferList: [port2] });
    worker.on("error", logThreadError).unref();
    this.#awaitReply(performance.now() + START_TIMEOUT_MS);
  }

  /** Returns the body of the response, or an empty string if there is none by `untilMs`. */
  get(url: string, path: string, untilMs: number): string {
    this.#lastId += 1;
    const timeoutMs = Math.max(1, Math.ceil(untilMs - performance.now()));
    this.#port.postMessage({ id: this.#lastId, url, path, timeoutMs }, []);
    return this.#awaitReply(untilMs);
  }

  /** Returns early if a reply arrives. */
  sleep(ms: number): void {
    Atomics.wait(this.#wakeup, 0, 0, ms);
    Atomics.store(this.#wakeup, 0, 0);
  }

  #awaitReply(untilMs: number): string {
    for (;;) {
      const reply = receiveMessageOnPort(this.#port)?.message as Reply | undefined;
      if (reply?.id === this.#lastId) return reply.body;
      if (reply !== undefined) continue;
      if (performance.now() >= untilMs) return "";
      this.sleep(untilMs - performance.now());
    }
  }
}

let thread: RequestThread | undefined;

/**
 * Blocks until the sidecar has renewed or denied the grant, or the grace period ends. Returns whether the grant was
 * renewed, instead of calling its `onChange`.
 */
export function renewBlocking(grant: Grant): boolean {
  const { endpoint } = grant.owner;
  if (endpoint === null) return false;
  try {
    thread ??= new RequestThread();
  } catch (error) {
    logThreadError(error);
    return false;
  }
  const path = statusPath(grant.name, endpoint);
  const untilMs = graceEndMs(grant.deadlineMs);
  for (let sentMs = performance.now(); sentMs < untilMs; sentMs = performance.now()) {
    const { isLeader, token, remainingMs = 0 }: Status = parseObject(thread.get(endpoint.url, path, untilMs)) ?? {};
    if (isLeader === true && token === grant.token) grant.deadlineMs = Math.max(grant.deadlineMs, sentMs + remainingMs);
    else if (isLeader !== undefined) grant.isLost = true;
    if (grant.isLost || performance.now() < grant.stopAtMs) return !grant.isLost;
    thread.sleep(Math.min(RETRY_INTERVAL_MS, untilMs - performance.now()));
  }
  // If this wait counted as a pause, every other hold of the process would wait again.
  resetHeartbeat();
  return false;
}

function logThreadError(error: unknown): void {
  logOnce(
    `cannot renew a lock while the event loop is blocked, because a worker thread failed: ${describeError(error)}. ` +
      "Check `await hold.wait(0)` instead of `hold.lost.aborted`",
  );
}
