/**
 * A client's connection to the lock API of its sidecar. Requests run through the shipped handlers of src/adapters/api,
 * so long polls, try-locks, timeouts and disconnects behave as in production. Only HTTP parsing and the socket are
 * simulated.
 */
import { EventEmitter } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { type ClientTracker, createClientTracker } from "../../../src/adapters/api/client-connections.ts";
import type { LongPollQuery } from "../../../src/adapters/api/request.ts";
import type { LockQuery } from "../../../src/features/locks/parameters.ts";
import { handleLockRequest, handleShareRequest } from "../../../src/features/locks/long-poll.ts";
import { createWaiters, type Waiters } from "../../../src/adapters/api/waiters.ts";
import { TenureError } from "../../../src/base/errors.ts";
import { MAX_WAITERS } from "../../../src/base/limits.ts";
import { type FencingToken, type HolderMs, holderMs } from "../../../src/base/types.ts";
import type { LockResponse, ShareResponse } from "../../../src/features/locks/api.ts";
import { runAs } from "../engine/api-timers.ts";
import type { NodeProcess } from "../engine/node-process.ts";

const REFUSALS: ReadonlySet<string> = new Set(["too_many_locks", "group_full"]);

const NS_PER_MS = 1e6;

export type Response<Body> =
  /** `deadline` is on the holder clock of the client's machine; null unless the client holds something. */
  | { readonly kind: "ok"; readonly body: Body; readonly deadline: HolderMs | null }
  /** The error `too_many_locks` or `group_full`. Any other error fails the seed. */
  | { readonly kind: "refused" }
  /** The sidecar has exited. */
  | { readonly kind: "reset" };

/** Called from within the sidecar, so it must not send a request synchronously. */
export type OnResponse<Body> = (response: Response<Body>) => void;

interface Server {
  readonly callers: ClientTracker;
  readonly waiters: Waiters;
  /** Fails each request that is in flight. */
  readonly resets: Set<() => void>;
}

const servers = new WeakMap<NodeProcess, Server>();

function serverOf(sidecar: NodeProcess): Server {
  const known = servers.get(sidecar);
  if (known !== undefined) return known;
  const resets = new Set<() => void>();
  const server = {
    callers: createClientTracker(sidecar.locks, "locks"),
    waiters: createWaiters(MAX_WAITERS),
    resets,
  };
  servers.set(sidecar, server);
  sidecar.onEnd = () => {
    for (const reset of resets) reset();
  };
  return server;
}

class SimulatedSocket extends EventEmitter {
  destroyed = false;
}

class SimulatedResponse extends EventEmitter {
  headersSent = false;
  readonly end: (body: string) => void;

  constructor(end: (body: string) => void) {
    super();
    this.end = end;
  }

  writeHead(): void {
    this.headersSent = true;
  }
}

export class ApiConnection {
  readonly sidecar: NodeProcess;
  readonly #client: string;
  readonly #query: URLSearchParams;
  readonly #socket = new SimulatedSocket();
  #isClosed = false;

  constructor(sidecar: NodeProcess, client: string) {
    this.sidecar = sidecar;
    this.#client = client;
    this.#query = new URLSearchParams({ client });
  }

  /** `PUT /locks/NAME/leader`. */
  acquire(name: string, query: LockQuery, onResponse: OnResponse<LockResponse>, isFifo = false): void {
    const request = { name, client: this.#client, wants: "lock", isFifo } as const;
    this.#request(onResponse, (res, waiters) => handleLockRequest(res, request, query, this.sidecar.locks, waiters));
  }

  /** `PUT /shares/SET`. */
  share(set: string, size: number, poll: LongPollQuery | null, onResponse: OnResponse<ShareResponse>): void {
    const request = { wants: "share", set, size, more: true, client: this.#client } as const;
    this.#request(onResponse, (res, waiters) => handleShareRequest(res, request, poll, this.sidecar.locks, waiters));
  }

  /** `POST /locks/NAME/resign`. Returns false if the client had already lost the lock. */
  resign(name: string, token: FencingToken, keepMs: number): boolean {
    this.#identify();
    try {
      this.sidecar.locks.resign(name, this.#client, token, keepMs);
      return true;
    } catch (error) {
      if (error instanceof TenureError && error.code === "not_holder") return false;
      throw error;
    }
  }

  /** Aborts the request in flight, if any. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.sidecar.machine.whenAwake(this.sidecar, () => {
      this.#socket.destroyed = true;
      this.#socket.emit("close");
    });
  }

  #identify(): void {
    const req = { socket: this.#socket } as unknown as IncomingMessage;
    serverOf(this.sidecar).callers.clientIdOf(req, this.#query);
  }

  #request<Body extends LockResponse | ShareResponse>(
    onResponse: OnResponse<Body>,
    handle: (res: ServerResponse, waiters: Waiters) => void,
  ): void {
    const { sidecar } = this;
    const { waiters, resets } = serverOf(sidecar);
    const respond = (response: Response<Body>): void => {
      if (!resets.delete(reset)) return;
      this.#socket.off("close", abort);
      queueMicrotask(() => res.emit("close"));
      if (!this.#isClosed) onResponse(response);
    };
    const reset = (): void => respond({ kind: "reset" });
    const abort = (): void => {
      if (resets.delete(reset)) res.emit("close");
    };
    const res = new SimulatedResponse((body) => respond(this.#parse(body)));
    resets.add(reset);
    // As in node:http, the response subscribes to the socket before the handler runs.
    this.#socket.once("close", abort);
    this.#identify();
    try {
      runAs(sidecar, () => handle(res as unknown as ServerResponse, waiters));
    } catch (error) {
      if (!(error instanceof TenureError) || !REFUSALS.has(error.code)) throw error;
      respond({ kind: "refused" });
    }
  }

  #parse<Body extends LockResponse | ShareResponse>(body: string): Response<Body> {
    const parsed = JSON.parse(body) as Body | { readonly error: { readonly code: string } };
    if ("error" in parsed) {
      if (REFUSALS.has(parsed.error.code)) return { kind: "refused" };
      throw new Error(`the lock API responded with an unexpected error: ${body}`);
    }
    const { clock } = this.sidecar;
    const { deadlineMonotonicNs: deadlineNs } = parsed;
    const deadline =
      deadlineNs === null ? null : holderMs(clock.holder() + Number(deadlineNs) / NS_PER_MS - clock.monotonic());
    return { kind: "ok", body: parsed, deadline };
  }
}
