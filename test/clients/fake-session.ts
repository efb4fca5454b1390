/** The sessions of the fake sidecar: docs/internals/session-protocol.md. */
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { CLIENT_ID, ERRORS, type FakeLock, type FakeState, LEASE_MS, WAITER_TIMEOUT_MS } from "./fake-state.ts";
import {
  type Abandon,
  type Acquire,
  check,
  type ClientMessage,
  type Job,
  parseMessage,
  type Release,
  type ShareRequest,
} from "./session-messages.ts";

const NEWLINE = 0x0a;
const UPGRADED = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tenure-session\r\n\r\n";
const NO_ROUTE = JSON.stringify({ error: { code: "not_found", message: "the path does not exist" } });
const NOT_FOUND = `HTTP/1.1 404 Not Found\r\nContent-Length: ${NO_ROUTE.length}\r\n\r\n${NO_ROUTE}`;
const FAILED = "HTTP/1.1 500 Internal Server Error\r\nConnection: close\r\nContent-Length: 8\r\n\r\nnot JSON";

interface Hold {
  readonly lock: FakeLock;
  readonly token: number;
  isLost: boolean;
  isWanted: boolean;
  /** The `granted` message, if it has not been sent. */
  withheld: object | null;
}

interface Request {
  message: Acquire | ShareRequest;
  holds: Hold[];
  isWaiting: boolean;
  /** The holder and reason of the last `waiting` message. */
  reported?: string;
}

/** What all sessions of a sidecar have sent and received. */
class SessionLog {
  readonly jobs: Job[] = [];
  /** The client, lock and token of each grant. */
  readonly grants = new Set<string>();
  /** The partitions that a share has listed as lost but not released. */
  readonly stopping = new Set<string>();
  renewals = 0;
}

export class FakeSessions {
  readonly log = new SessionLog();
  readonly #state: FakeState;
  readonly #sessions = new Map<string, Session>();

  constructor(state: FakeState) {
    this.#state = state;
    state.events.on("change", () => this.#sessions.forEach((session) => session.advance()));
  }

  get waiters(): readonly Acquire[] {
    return [...this.#sessions.values()].flatMap((session) => session.waiters);
  }

  async upgrade({ method, url = "", headers }: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    await this.#state.waitWhileHanging();
    if (this.#state.health === "failing") return void socket.end(FAILED);
    if (this.#state.lacksLockApi) return void socket.end(NOT_FOUND);
    const [path, search] = url.split("?");
    const client = new URLSearchParams(search).get("client") ?? "";
    if (method !== "GET" || path !== "/session" || headers.upgrade !== "tenure-session" || !CLIENT_ID.test(client)) {
      this.#state.violations.push(`invalid upgrade to ${headers.upgrade}: ${method} ${url}`);
      return void socket.destroy();
    }
    this.#state.sessionRequests += 1;
    this.#sessions.get(client)?.close();
    const session = new Session(this.#state, this.log, client, socket);
    this.#sessions.set(client, session);
    session.open(head);
  }
}

class Session {
  readonly #state: FakeState;
  readonly #log: SessionLog;
  readonly #client: string;
  readonly #socket: Duplex;
  readonly #requests = new Map<number, Request>();
  readonly #usedIds = new Set<number>();
  /** Input that has not been processed, because the line is incomplete or the sidecar is hanging. */
  #input: Buffer = Buffer.alloc(0);
  #at = 0;
  #lastMessageMs = 0;
  #isAdvancing = false;

  constructor(state: FakeState, log: SessionLog, client: string, socket: Duplex) {
    this.#state = state;
    this.#log = log;
    this.#client = client;
    this.#socket = socket;
  }

  get waiters(): readonly Acquire[] {
    if (this.#socket.destroyed) return [];
    return [...this.#requests.values()].flatMap(({ message, isWaiting }) =>
      isWaiting && message.op === "acquire" ? [message] : [],
    );
  }

  open(head: Buffer): void {
    // One write, so that the first messages arrive together with the HTTP response. Clients must ignore the second.
    const hello = { event: "hello", leaseMs: LEASE_MS };
    this.#socket.write(UPGRADED + encode(hello) + encode({ event: "future-event" }));
    const receive = (data: Buffer): void => {
      this.#input = Buffer.concat([this.#input, data]);
      this.advance();
    };
    this.#socket.on("data", receive).on("end", () => this.close());
    receive(head);
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Processes the input, and sends the messages that follow from the state of the locks. */
  advance(): void {
    // The listener of a release may change a lock, which calls this method again.
    if (this.#state.health === "hanging" || this.#isAdvancing) return;
    this.#isAdvancing = true;
    this.#reconcile();
    for (let end = this.#input.indexOf(NEWLINE); end >= 0; end = this.#input.indexOf(NEWLINE)) {
      const line = this.#input.subarray(0, end);
      this.#input = this.#input.subarray(end + 1);
      try {
        this.#process(parseMessage(line));
      } catch (error) {
        this.#state.violations.push(`${String(error)}: ${line.toString("utf8", 0, 300)}`);
        this.#input = Buffer.alloc(0);
        this.#socket.end(encode({ event: "error", code: "body_invalid", message: String(error) }));
      }
    }
    this.#isAdvancing = false;
  }

  #process(message: ClientMessage): void {
    this.#lastMessageMs = performance.now();
    if ("at" in message) this.#at = message.at;
    if (message.op === "renew") this.#renew();
    else if (message.op === "release") this.#release(message);
    else if (message.op === "abandon") this.#abandon(message);
    else this.#request(message);
    this.#reconcile();
    if (message.op === "renew" || message.op === "acquire") this.#reportWaiting(message);
  }

  #request(message: Acquire | ShareRequest): void {
    const { id, name } = message;
    const earlier = this.#requests.get(id);
    if (earlier?.message.op === "share" && message.op === "share") {
      check(name === earlier.message.name && message.of === earlier.message.of, "a repeated share has another set");
      earlier.message = message;
      return;
    }
    // A share may be repeated before the client has read the error that ended it.
    if (this.#usedIds.has(id) && earlier === undefined && message.op === "share" && message.more === false) return;
    check(!this.#usedIds.has(id), "the id has been used before");
    const shares = [...this.#requests.values()].filter((request) => request.message.op === "share");
    check(
      message.op !== "share" || shares.every((share) => share.message.name !== name),
      "the set has a share already",
    );
    this.#usedIds.add(id);
    this.#state.requests += 1;
    if (message.op === "acquire" && message.job !== undefined) this.#log.jobs.push(message.job);
    const code = this.#state.takeRejection();
    if (code !== null) return this.#send({ event: "error", id, code, message: ERRORS[code].message });
    const request: Request = { message, holds: [], isWaiting: message.op === "acquire" && message.token === undefined };
    this.#requests.set(id, request);
    if (message.op === "share") {
      for (const partition of Object.keys(message.stopping ?? {})) this.#log.stopping.add(partition);
      for (const [partition, token] of Object.entries(message.held ?? {})) this.#resume(request, partition, token);
    } else if (message.token !== undefined) this.#resume(request, name, message.token);
  }

  #resume(request: Request, name: string, token: number): void {
    const lock = this.#state.lock(name);
    check(this.#log.grants.has(`${this.#client} ${token} ${name}`), "the token was not granted to this client ID");
    check(!this.#holds().some((hold) => hold.lock === lock && hold.token === token), "the hold is resumed twice");
    const isValid = lock.isHeldBy(this.#client, token) && !lock.isAbandoned;
    if (isValid && lock.deadlineNs > process.hrtime.bigint()) this.#grant(request, lock);
    else this.#send({ event: "lost", id: request.message.id, name, token, reason: lossReason(lock) });
  }

  #renew(): void {
    this.#log.renewals += 1;
    const ttlMs = this.#state.takeRemainingMs();
    for (const { lock, isLost, withheld } of this.#holds()) if (!isLost && withheld === null) lock.extend(ttlMs);
    this.#send({ event: "renewed", at: this.#at, ttlMs });
  }

  #release({ id, name, token, keepMs, outcome }: Release): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    const { message, holds } = request;
    check(name === undefined || message.op === "share", "only the release of a partition has a name");
    // A request that resumes a hold does not repeat its job.
    const mayHaveRun = "token" in message || ("job" in message && holds.some(({ withheld }) => withheld === null));
    check(outcome === undefined || mayHaveRun, "only a job that has started has an outcome");
    const released = holds.filter((hold) => name === undefined || (hold.lock.name === name && hold.token === token));
    request.holds = holds.filter((hold) => !released.includes(hold));
    if (name === undefined) this.#requests.delete(id);
    for (const hold of released) {
      const { lock } = hold;
      // The grant has crossed the release, and the client must ignore it.
      if (hold.withheld !== null) this.#send(hold.withheld);
      const kept = (keepMs ?? lock.jobKeepMs) > 0;
      if (lock.token === hold.token) this.#state.release(lock);
      this.#state.onRelease({
        token: hold.token,
        lock: lock.name ?? "",
        ...(message.op === "share" && { more: name !== undefined && message.more !== false }),
        keepMs: keepMs ?? null,
        kept,
        outcome: outcome ?? null,
      });
    }
    this.#state.notify();
  }

  #abandon({ id, name }: Abandon): void {
    for (const { lock, token } of this.#requests.get(id)?.holds ?? []) {
      if (lock.token === token && (name === undefined || name === lock.name)) lock.isAbandoned = true;
    }
  }

  #reconcile(): void {
    if (this.#socket.destroyed) return;
    const isSilent = performance.now() - this.#lastMessageMs > WAITER_TIMEOUT_MS;
    for (const request of this.#requests.values()) {
      if (!isSilent) this.#serve(request);
      for (const hold of request.holds) if (!hold.isLost && hold.withheld === null) this.#reportChanges(request, hold);
    }
  }

  #serve(request: Request): void {
    const { message } = request;
    if (message.op === "share") {
      if (message.more === false) return;
      for (const lock of this.#state.partitions(message.name)) if (lock.isAvailable) this.#grant(request, lock);
    } else if (request.isWaiting) this.#serveWaiter(request, message);
  }

  #serveWaiter(request: Request, { id, name, permits, job, try: isTry = false }: Acquire): void {
    for (let slot = 0; slot < (permits ?? 1); slot += 1) {
      const lock = this.#state.lock(permits === undefined ? name : `${name}/${slot}`);
      if (!lock.isAvailable) continue;
      lock.jobKeepMs = job?.keepMs ?? 0;
      return this.#grant(request, lock);
    }
    const lock = this.#firstLock(request);
    if ((!isTry && job === undefined) || lock.reason === "waiting") return;
    this.#requests.delete(id);
    const outcome = lock.reason === "already-ran" ? lock.outcome : undefined;
    const skip = { ...explainSkip(lock), ...(this.#state.isJobPod && { isJobPod: true, outcome }) };
    this.#send({ event: "denied", id, ...describe(lock), ...(job !== undefined && skip) });
  }

  /** The requested lock, or the first slot of a semaphore. */
  #firstLock({ message }: Request): FakeLock {
    return this.#state.lock("permits" in message ? `${message.name}/0` : message.name);
  }

  #grant(request: Request, lock: FakeLock): void {
    const { name, token } = lock;
    const ttlMs = this.#state.takeRemainingMs();
    const jobFields = this.#state.isJobPod && "job" in request.message && { isJobPod: true };
    const granted = { event: "granted", id: request.message.id, name, token, at: this.#at, ttlMs, ...jobFields };
    const withheld = this.#state.withholdGrant() ? granted : null;
    lock.owner = this.#client;
    request.isWaiting = false;
    request.holds.push({ lock, token, isLost: false, isWanted: false, withheld });
    this.#log.grants.add(`${this.#client} ${token} ${name}`);
    if (withheld !== null) return;
    lock.extend(ttlMs);
    this.#send(granted);
  }

  #reportChanges({ message: { id } }: Request, hold: Hold): void {
    const { lock, token } = hold;
    if (lock.isAbandoned || !lock.isHeldBy(this.#client, token)) {
      hold.isLost = true;
      this.#send({ event: "lost", id, name: lock.name, token, reason: lossReason(lock) });
    } else if (hold.isWanted !== lock.isWanted) {
      hold.isWanted = lock.isWanted;
      this.#send({ event: "wanted", id, name: lock.name, wanted: lock.isWanted });
    }
  }

  /** Reports the state of a new request immediately, and later changes with the next renewal. */
  #reportWaiting(trigger: ClientMessage): void {
    for (const [id, request] of this.#requests) {
      if (!request.isWaiting || (trigger.op === "acquire" && trigger.id !== id)) continue;
      const status = describe(this.#firstLock(request));
      if (request.reported !== JSON.stringify(status)) this.#send({ event: "waiting", id, ...status });
      request.reported = JSON.stringify(status);
    }
  }

  #holds(): readonly Hold[] {
    return [...this.#requests.values()].flatMap(({ holds }) => holds);
  }

  #send(message: object): void {
    this.#state.respond(() => {
      if (this.#socket.writable) this.#socket.write(encode(message));
    });
  }
}

function describe({ holder, reason }: FakeLock): { readonly holder: string | null; readonly reason: string } {
  return { holder, reason: reason === "holder" ? "other-process" : reason };
}

function explainSkip({ reason, outcome }: FakeLock): { readonly routine: boolean; readonly message: string } {
  if (reason !== "already-ran") return { routine: false, message: "the previous run is still running in app-0" };
  const state = outcome === "running" ? "is already running" : `has already ${outcome}`;
  return { routine: outcome !== "failed", message: `this occurrence ${state} in app-0` };
}

function lossReason({ isAbandoned, reason }: FakeLock): string {
  if (isAbandoned) return "abandoned";
  return reason === "draining" || reason === "revoked" ? reason : "expired";
}

/** Every message has an unknown field, which clients must ignore. */
function encode(message: object): string {
  return `${JSON.stringify({ ...message, futureField: { id: [0, "}"] } })}\n`;
}
