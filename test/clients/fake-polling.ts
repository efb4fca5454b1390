/** The HTTP API of the fake sidecar: docs/reference/http-api.md. Named locks behave as in version 0.5.0. */
import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { text } from "node:stream/consumers";
import { isLockName } from "../../src/base/lock-name.ts";
import type { LeaderResponse } from "../../src/ports/application.ts";
import { FakeLeaderRoutes } from "./fake-leader.ts";
import {
  CLIENT_ID,
  ERRORS,
  type FakeLock,
  type FakeState,
  LEASE_MS,
  OWN_POD,
  WAITER_TIMEOUT_MS,
} from "./fake-state.ts";
import { check, isIntegerIn, ProtocolViolation } from "./session-messages.ts";

const MAX_KEEP_MS = 3_600_000;
/** A poll with `after` receives its renewal after this time. */
const HEARTBEAT_MS = 400;
const ROUTE =
  /^(?:(?:GET|POST) \/|(?:GET|PUT|POST) \/locks\/(?<lock>.+)\/)(?:leader|resign)$|^PUT \/shares\/(?<set>.+)$/u;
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
  readonly lock: FakeLock;
  readonly client: string;
  socket: Socket;
  expiry?: NodeJS.Timeout;
}

export class FakePolling {
  ignoresClientIds = false;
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
  readonly #state: FakeState;
  readonly #supportsSessions: boolean;
  /** The open connections on which a client has polled, with the ID of that client. */
  readonly #connections = new Map<Socket, string>();
  /** The `more` field of each client's last request for a share. */
  readonly #acceptsMore = new Map<string, boolean>();
  /** The last `deadlineMonotonicNs` that each client has been sent for the default lock. */
  readonly #deadlines = new Map<string, string | null>();
  /** The clients that poll a lock, in order of arrival. A holder keeps its place. */
  #queue: Waiter[] = [];

  constructor(state: FakeState, supportsSessions: boolean) {
    this.leaderRoutes = new FakeLeaderRoutes(state);
    this.#state = state;
    this.#supportsSessions = supportsSessions;
  }

  get connections(): number {
    return this.#connections.size;
  }

  get waiters(): number {
    return this.#queue.filter(({ lock, client }) => lock.owner !== client).length;
  }

  get #isCurrent(): boolean {
    return this.#supportsSessions && this.#state.version === "current";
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
    if (path === "/session") {
      check(!this.#supportsSessions, "the request does not upgrade the connection");
      this.#state.sessionRequests += 1;
      return this.#sendError(response, 404, "not_found", "the path does not exist");
    }
    const query = new URLSearchParams(search);
    const body = JSON.parse(json || "{}") as Exchange["body"];
    if (FakeLeaderRoutes.handles(`${method} ${path}`)) {
      const longPoll = (): Promise<void> => this.#longPoll(query, () => this.#state.lock(null).index);
      const reply = await this.leaderRoutes.reply(`${method} ${path}`, body, this.#isCurrent, longPoll);
      return this.#send(response, ...reply);
    }
    const route = ROUTE.exec(`${method} ${path}`);
    check(route !== null && (method === "POST") === path.endsWith("/resign"), "there is no such route");
    const { lock, set } = route.groups ?? {};
    const encodedName = lock ?? set;
    const name = encodedName === undefined ? null : decodeURIComponent(encodedName);
    check(name === null || isLockName(name), "the name is invalid");
    const client = query.get("client") ?? "";
    check(!query.has("client") || CLIENT_ID.test(client), "the client ID is invalid");
    if (name !== null && method === "GET") return this.#sendStatus(this.#state.lock(name), client, response);
    // This fails a scenario, but the request is valid and is served.
    if (name !== null && this.#supportsSessions) this.#state.violations.push(`${path} must use the session`);
    check(!query.has("try") || !query.has("index"), "try cannot be combined with index");
    check(!query.has("fifo"), "a sidecar without sessions does not support fifo");
    const exchange = { socket, query, client: this.ignoresClientIds ? "" : client, body, response };
    if (method === "POST") return this.#resign(this.#state.lock(name), exchange);
    if (query.get("try") === "0ms") return this.#leaveQueue(this.#state.lock(name), exchange);
    const code = this.#state.takeRejection();
    if (code !== null) {
      this.#state.requests += 1;
      return this.#sendError(response, ERRORS[code].status, code, ERRORS[code].message);
    }
    this.#track(exchange);
    if (name === null) this.queries.push(query);
    const isForDefaultLock = ["after", "stretch", "continuous"].some((each) => query.has(each));
    check(name === null || !isForDefaultLock, "a parameter requires the default lock");
    if (set !== undefined && name !== null) return this.#pollShare(name, exchange);
    return this.#pollLock(this.#state.lock(name), exchange);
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

  #enqueue(lock: FakeLock, { client, socket }: Exchange): Waiter {
    const waiter = this.#queue.find((each) => each.lock === lock && each.client === client) ?? { lock, client, socket };
    if (!this.#queue.includes(waiter)) this.#queue.push(waiter);
    clearTimeout(waiter.expiry);
    waiter.socket = socket;
    return waiter;
  }

  #dequeue(matches: (waiter: Waiter) => boolean): void {
    // The long poll of the next waiter must return if that waiter is now first in the queue.
    for (const { lock } of this.#queue.filter(matches)) if (lock.isAvailable) lock.index += 1;
    this.#queue = this.#queue.filter((waiter) => !matches(waiter));
    this.#state.notify();
  }

  /** A try without any wait is not a new request: clients send it to leave the queue, and ignore its result. */
  #leaveQueue(lock: FakeLock, { client, response }: Exchange): void {
    check(lock.name !== null, "the default lock has no queue");
    this.#dequeue((waiter) => waiter.lock === lock && waiter.client === client);
    this.#send(response, 503, { isLeader: false, name: lock.holder, reason: "waiting", index: lock.index });
  }

  /** A GET renews a named lock for its holder, whichever way it was acquired, and never acquires it. */
  #sendStatus(lock: FakeLock, client: string, response: ServerResponse): void {
    const isLeader = lock.isHeldBy(client);
    this.#send(response, isLeader ? 200 : 503, {
      isLeader,
      name: lock.holder,
      token: isLeader ? lock.token : null,
      ...this.#lease(isLeader ? [lock] : []),
      reason: lock.reason === "holder" && !isLeader ? "other-process" : lock.reason,
      index: lock.index,
    });
  }

  async #pollLock(lock: FakeLock, exchange: Exchange): Promise<void> {
    const { query, client, socket, response } = exchange;
    if (socket.destroyed) return;
    const waiter = query.has("try") ? null : this.#enqueue(lock, exchange);
    const arrivedMs = performance.now();
    const awaitsRenewal = this.#isCurrent && query.has("after");
    if (waiter === null) await this.#waitUntil(() => lock.reason !== "waiting", parseDuration(query.get("try")));
    else if (awaitsRenewal) await this.#awaitRenewal(lock, exchange);
    else await this.#longPoll(query, () => lock.index);
    // A client that has closed the connection leaves the queue slightly before its socket is destroyed.
    if (!socket.readable) return;
    if (waiter !== null) {
      waiter.expiry = setTimeout(() => this.#dequeue((each) => each === waiter), WAITER_TIMEOUT_MS).unref();
    }
    const next = this.#queue.find((each) => each.lock === lock)?.client ?? client;
    if (lock.isAvailable && next === client) lock.owner = client;
    const isLeader = lock.reason === "holder" && (client === "" || lock.owner === client);
    const isStretched = this.#isCurrent && query.get("stretch") === "true";
    const waitedMs = Math.floor(performance.now() - arrivedMs);
    const lease = this.#lease(isLeader ? [lock] : [], isStretched ? this.stretchedMs : LEASE_MS);
    if (isLeader && this.#state.withholdGrant()) return;
    if (lock.name === null) this.#deadlines.set(client, lease.deadlineMonotonicNs);
    this.#send(response, isLeader ? 200 : 503, {
      isLeader,
      name: lock.holder,
      token: isLeader ? lock.token : null,
      ...lease,
      ...(this.#isCurrent && { leaseMs: LEASE_MS }),
      reason: lock.reason === "holder" && !isLeader ? "other-process" : lock.reason,
      index: lock.index,
      ...(!this.ignoresClientIds && { client: lock.owner }),
      ...(awaitsRenewal && { waitedMs }),
    });
  }

  async #awaitRenewal(lock: FakeLock, { query, client }: Exchange): Promise<void> {
    check(query.has("index") && /^\d+$/u.test(query.get("after") ?? ""), "after is invalid, or lacks index");
    const waitMs = parseDuration(query.get("wait") ?? "30s");
    await this.#waitUntil(() => lock.index > Number(query.get("index")), Math.min(waitMs, HEARTBEAT_MS));
    if (waitMs > HEARTBEAT_MS && query.get("after") === this.#deadlines.get(client)) this.awaitedRenewals += 1;
  }

  async #pollShare(set: string, { query, client, socket, body, response }: Exchange): Promise<void> {
    const { of, more = true, ...unknown } = body;
    check(isIntegerIn(of, 1, 1_024) && typeof more === "boolean", "of or more is invalid");
    check(Object.keys(unknown).length === 0, "the body has an unknown field");
    this.#acceptsMore.set(client, more);
    const index = (): number => this.#state.partitions(set).reduce((sum, lock) => sum + lock.index, 1);
    await this.#longPoll(query, index);
    if (socket.destroyed) return;
    const partitions = this.#state.partitions(set);
    for (const lock of partitions) if (lock.isAvailable && this.#acceptsMore.get(client) === true) lock.owner = client;
    const held = partitions.filter((lock) => lock.isHeldBy(client));
    const lease = this.#lease(held);
    if (held.length > 0 && more && this.#state.withholdGrant()) return;
    this.#send(response, held.length > 0 ? 200 : 503, {
      locks: held.map(({ name, token, isWanted }) => ({ name, token, wanted: isWanted })),
      ...lease,
      reason: held.length > 0 ? "holder" : "waiting",
      index: index(),
    });
  }

  /** Renews these locks, and returns the fields that the responses for locks and shares have in common. */
  #lease(held: readonly FakeLock[], leaseMs = LEASE_MS): LeaseFields {
    const remainingMs = held.length > 0 ? this.#state.takeRemainingMs(leaseMs) : 0;
    const deadlineNs = process.hrtime.bigint() + BigInt(remainingMs + this.clockOffsetMs) * 1_000_000n;
    for (const lock of held) lock.extend(remainingMs);
    const deadlineMonotonicNs = held.length > 0 ? String(deadlineNs) : null;
    return { self: OWN_POD, group: "app", term: 12, remainingMs, deadlineMonotonicNs };
  }

  async #longPoll(query: URLSearchParams, index: () => number): Promise<void> {
    check(query.has("index") || !query.has("wait"), "wait requires index");
    if (!query.has("index")) return;
    await this.#waitUntil(() => index() > Number(query.get("index")), parseDuration(query.get("wait") ?? "30s"));
  }

  async #waitUntil(isMet: () => boolean, timeoutMs: number): Promise<void> {
    const signal = AbortSignal.timeout(timeoutMs);
    while (!isMet() && !signal.aborted) await once(this.#state.events, "change", { signal }).catch(() => null);
    await this.#state.waitWhileHanging();
  }

  #resign(lock: FakeLock, { query, client, body, response }: Exchange): void {
    const { token = lock.token, keepMs, ...unknown } = body;
    check(Object.keys(unknown).length === 0, "the body has an unknown field");
    check(lock.name !== null || "token" in body, "a release of the default lock must have a token");
    check(keepMs === undefined || (lock.name !== null && isIntegerIn(keepMs, 0, MAX_KEEP_MS)), "keepMs is invalid");
    const isHolder = token !== 0 && token === lock.token && (lock.name === null || lock.owner === client);
    const isReleased = isHolder && !this.rejectsNextRelease;
    const more = this.#acceptsMore.get(client);
    const release = {
      token: lock.token,
      ...(lock.name === null
        ? { expiring: query.get("expiring") === "true", failed: query.get("failed") === "true" }
        : { lock: lock.name }),
      ...(more !== undefined && { more }),
      connections: this.connections,
      keepMs: keepMs ?? null,
      kept: (keepMs ?? 0) > 0,
    };
    if (isReleased) {
      const { owner } = lock;
      this.#state.release(lock);
      this.#dequeue((waiter) => waiter.lock === lock && waiter.client === owner);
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
