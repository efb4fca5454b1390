/** The HTTP API of the fake sidecar: docs/reference/http-api.md. Named locks are acquired only in a session. */
import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { text } from "node:stream/consumers";
import { isLockName } from "../../src/base/lock-name.ts";
import type { LeaderResponse } from "../../src/ports/application.ts";
import { FakeLeaderRoutes } from "./fake-leader.ts";
import { FakeSchedules } from "./fake-schedules.ts";
import {
  CLIENT_ID,
  ERRORS,
  type FakeLock,
  type FakeState,
  LEASE_MS,
  OWN_POD,
  WAITER_TIMEOUT_MS,
} from "./fake-state.ts";
import { check, ProtocolViolation } from "./session-messages.ts";

/** A poll with `after` receives its renewal after this time. */
const HEARTBEAT_MS = 400;
const ROUTE = /^GET \/(?:locks\/(?<lock>.+)\/)?leader$|^POST \/resign$/u;
const DURATION = /^(?<count>\d+)(?<unit>ms|s|m)$/u;
const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000 };

interface Exchange {
  readonly socket: Socket;
  readonly query: URLSearchParams;
  /** Empty if the request has no client ID. */
  readonly client: string;
  readonly body: Readonly<Record<string, unknown>>;
  readonly response: ServerResponse;
}

type LeaseFields = Pick<LeaderResponse, "self" | "group" | "remainingMs" | "deadlineMonotonicNs"> & { term: number };

interface Waiter {
  readonly client: string;
  socket: Socket;
  expiry?: NodeJS.Timeout;
}

export class FakePolling {
  closesReusedConnections = false;
  rejectsNextRelease = false;
  /** The offset of the sidecar's monotonic clock from that of the client. */
  clockOffsetMs = 0;
  /** The time left in each renewal of the default lock, for a client that accepts a stretched lease. */
  stretchedMs = LEASE_MS;
  /** The query of each poll of the default lock. */
  readonly queries: URLSearchParams[] = [];
  /** The polls that a renewal has ended. */
  awaitedRenewals = 0;
  readonly leaderRoutes: FakeLeaderRoutes;
  readonly schedules: FakeSchedules;
  readonly #state: FakeState;
  /** The open connections on which a client has polled, with the ID of that client. */
  readonly #connections = new Map<Socket, string>();
  /** The last `deadlineMonotonicNs` that each client has been sent for the default lock. */
  readonly #deadlines = new Map<string, string | null>();
  /** The clients that poll the default lock, in order of arrival. A holder keeps its place. */
  #queue: Waiter[] = [];

  constructor(state: FakeState) {
    this.leaderRoutes = new FakeLeaderRoutes(state);
    this.schedules = new FakeSchedules(state);
    this.#state = state;
  }

  get connections(): number {
    return this.#connections.size;
  }

  get waiters(): number {
    return this.#queue.filter(({ client }) => this.#lock.owner !== client).length;
  }

  get #lock(): FakeLock {
    return this.#state.lock(null);
  }

  isConnected(client: string): boolean {
    return [...this.#connections.values()].includes(client);
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      // A server may close an idle connection just as the next request arrives.
      if (this.closesReusedConnections && this.#connections.has(request.socket)) return void request.socket.destroy();
      const body = await text(request);
      await this.#state.waitWhileHanging();
      if (this.#state.health === "failing") response.writeHead(500, { Connection: "close" }).end("not JSON");
      else await this.#route(request, body, response);
    } catch (error) {
      if (error instanceof ProtocolViolation || error instanceof SyntaxError || error instanceof URIError) {
        this.#state.violations.push(`${request.method} ${request.url}: ${error.message}`);
      }
      response.destroy();
    }
  }

  async #route({ method, url = "", socket }: IncomingMessage, json: string, response: ServerResponse): Promise<void> {
    // The URL class would remove the lock names "." and "..". A request meant for a proxy matches no route.
    const [path = "", search] = url.split("?");
    const query = new URLSearchParams(search);
    const body = JSON.parse(json || "{}") as Exchange["body"];
    if (FakeLeaderRoutes.handles(`${method} ${path}`)) {
      const longPoll = (): Promise<void> => this.#longPoll(query);
      const reply = await this.leaderRoutes.reply(`${method} ${path}`, body, longPoll);
      return this.#send(response, ...reply);
    }
    if (method === "GET" && path === "/schedule") return this.#send(response, ...this.schedules.reply(query));
    const route = ROUTE.exec(`${method} ${path}`);
    check(route !== null, "there is no such route");
    const encodedName = route.groups?.["lock"];
    const name = encodedName === undefined ? null : decodeURIComponent(encodedName);
    check(name === null || isLockName(name), "the name is invalid");
    const client = query.get("client") ?? "";
    check(!query.has("client") || CLIENT_ID.test(client), "the client ID is invalid");
    if (name !== null) return this.#sendStatus(this.#state.lock(name), client, response);
    check(!query.has("try") && !query.has("fifo"), "a parameter requires a named lock");
    const exchange = { socket, query, client, body, response };
    if (method === "POST") return this.#resign(exchange);
    const code = this.#state.takeRejection();
    if (code !== null) {
      this.#state.requests += 1;
      return this.#sendError(response, ERRORS[code].status, code, ERRORS[code].message);
    }
    this.#track(exchange);
    this.queries.push(query);
    return this.#poll(exchange);
  }

  #track({ socket, client }: Exchange): void {
    if (socket.destroyed) return;
    if (!this.isConnected(client)) this.#state.requests += 1;
    if (!this.#connections.has(socket)) {
      const onClose = (): void => {
        this.#connections.delete(socket);
        this.#dequeue((waiter) => waiter.socket === socket);
      };
      socket.once("end", onClose).once("close", onClose);
    }
    this.#connections.set(socket, client);
  }

  #enqueue({ client, socket }: Exchange): Waiter {
    const waiter = this.#queue.find((each) => each.client === client) ?? { client, socket };
    if (!this.#queue.includes(waiter)) this.#queue.push(waiter);
    clearTimeout(waiter.expiry);
    waiter.socket = socket;
    return waiter;
  }

  #dequeue(matches: (waiter: Waiter) => boolean): void {
    // The long poll of the next waiter must return if that waiter is now first in the queue.
    if (this.#lock.isAvailable && this.#queue.some(matches)) this.#lock.index += 1;
    this.#queue = this.#queue.filter((waiter) => !matches(waiter));
    this.#state.notify();
  }

  /** A GET renews a named lock for its holder, whichever way it was acquired, and never acquires it. */
  #sendStatus(lock: FakeLock, client: string, response: ServerResponse): void {
    const isLeader = lock.isHeldBy(client);
    this.#send(response, isLeader ? 200 : 503, {
      isLeader,
      name: lock.holder,
      token: isLeader ? lock.token : null,
      ...this.#lease(isLeader ? lock : null),
      reason: lock.reason === "holder" && !isLeader ? "other-process" : lock.reason,
      index: lock.index,
    });
  }

  async #poll(exchange: Exchange): Promise<void> {
    const { query, client, socket, response } = exchange;
    if (socket.destroyed) return;
    const lock = this.#lock;
    const waiter = this.#enqueue(exchange);
    const arrivedMs = performance.now();
    const awaitsRenewal = query.has("after");
    await (awaitsRenewal ? this.#awaitRenewal(exchange) : this.#longPoll(query));
    // A client that has closed the connection leaves the queue slightly before its socket is destroyed.
    if (!socket.readable) return;

    waiter.expiry = setTimeout(() => this.#dequeue((each) => each === waiter), WAITER_TIMEOUT_MS).unref();
    const next = this.#queue[0]?.client ?? client;
    if (lock.isAvailable && next === client) lock.owner = client;
    const isLeader = lock.reason === "holder" && (client === "" || lock.owner === client);
    const waitedMs = Math.floor(performance.now() - arrivedMs);
    const lease = this.#lease(isLeader ? lock : null, query.get("stretch") === "true" ? this.stretchedMs : LEASE_MS);
    if (isLeader && this.#state.withholdGrant()) return;

    this.#deadlines.set(client, lease.deadlineMonotonicNs);
    this.#send(response, isLeader ? 200 : 503, {
      isLeader,
      name: lock.holder,
      token: isLeader ? lock.token : null,
      ...lease,
      ...(!this.#state.lacksLockApi && { leaseMs: LEASE_MS }),
      reason: lock.reason === "holder" && !isLeader ? "other-process" : lock.reason,
      index: lock.index,
      client: lock.owner,
      ...(awaitsRenewal && { waitedMs }),
    });
  }

  async #awaitRenewal({ query, client }: Exchange): Promise<void> {
    check(query.has("index") && /^\d+$/u.test(query.get("after") ?? ""), "after is invalid, or lacks index");
    const waitMs = parseDuration(query.get("wait") ?? "30s");
    await this.#waitUntil(() => this.#lock.index > Number(query.get("index")), Math.min(waitMs, HEARTBEAT_MS));
    if (waitMs > HEARTBEAT_MS && query.get("after") === this.#deadlines.get(client)) this.awaitedRenewals += 1;
  }

  /** Renews the lock, if the client holds one, and returns the fields that describe its lease. */
  #lease(held: FakeLock | null, leaseMs = LEASE_MS): LeaseFields {
    const remainingMs = held === null ? 0 : this.#state.takeRemainingMs(leaseMs);
    const deadlineNs = process.hrtime.bigint() + BigInt(remainingMs + this.clockOffsetMs) * 1_000_000n;
    held?.extend(remainingMs);
    const deadlineMonotonicNs = held === null ? null : String(deadlineNs);
    return { self: OWN_POD, group: "app", term: 12, remainingMs, deadlineMonotonicNs };
  }

  async #longPoll(query: URLSearchParams): Promise<void> {
    check(query.has("index") || !query.has("wait"), "wait requires index");
    if (!query.has("index")) return;
    const hasChanged = (): boolean => this.#lock.index > Number(query.get("index"));
    await this.#waitUntil(hasChanged, parseDuration(query.get("wait") ?? "30s"));
  }

  async #waitUntil(isMet: () => boolean, timeoutMs: number): Promise<void> {
    const signal = AbortSignal.timeout(timeoutMs);
    while (!isMet() && !signal.aborted) await once(this.#state.events, "change", { signal }).catch(() => null);
    await this.#state.waitWhileHanging();
  }

  #resign({ query, body, response }: Exchange): void {
    const lock = this.#lock;
    const { token, ...unknown } = body;
    check(token !== undefined && Object.keys(unknown).length === 0, "a release must have only a token");
    const isHolder = token !== 0 && token === lock.token;
    const isReleased = isHolder && !this.rejectsNextRelease;
    const release = {
      token: lock.token,
      expiring: query.get("expiring") === "true",
      failed: query.get("failed") === "true",
      connections: this.connections,
      keepMs: null,
      kept: false,
    };
    if (isReleased) {
      const { owner } = lock;
      this.#state.release(lock);
      this.#dequeue((waiter) => waiter.client === owner);
      this.#send(response, 200, { released: true });
    } else this.#sendError(response, 409, "not_holder", "the caller does not hold the lock");
    if (!isHolder) return;
    this.rejectsNextRelease = false;
    this.#state.onRelease(release);
  }

  #sendError(response: ServerResponse, status: number, code: string, message: string): void {
    this.#send(response, status, { error: { code, message } });
  }

  #send(response: ServerResponse, status: number, body: object): void {
    const json = JSON.stringify(body);
    const headers = { "Content-Type": "application/json", "Content-Length": Buffer.byteLength(json) };
    this.#state.respond(() => response.writeHead(status, headers).end(json));
  }
}

function parseDuration(duration: string | null): number {
  const { count, unit = "" } = DURATION.exec(duration ?? "")?.groups ?? {};
  const unitMs = UNIT_MS[unit];
  check(unitMs !== undefined, `${duration} is not a duration`);
  return Number(count) * unitMs;
}
