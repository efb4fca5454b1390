/**
 * A sidecar whose state a scenario controls: clients/scenarios/README.md. Like a real sidecar, it gives each token to
 * the first request in the queue. Every grant and renewal has a full lease.
 */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { Socket } from "node:net";
import { FakePolling } from "./fake-polling.ts";
import type { FakeSchedule } from "./fake-schedules.ts";
import { FakeSessions } from "./fake-session.ts";
import { type ErrorCode, FakeState, type Health, type ReleaseRecord } from "./fake-state.ts";
import type { Job } from "./session-messages.ts";

export type { ReleaseRecord } from "./fake-state.ts";

const HOST = "127.0.0.1";
const OTHER_PROCESS = "other-17-9f86d081884c7d65";

/** The partitions that are assigned to the client, with their tokens. */
export type Share = Readonly<Record<string, number>>;

/** Actions that apply to one lock, and the reason that the lock has afterwards. */
const LOCK_ACTIONS = {
  holds: "holder",
  "holds for another process": "holder",
  denies: "follower",
  "denies a duplicate": "already-ran",
  "denies a failed run": "already-ran",
  "denies a running run": "already-ran",
  drains: "draining",
  revokes: "revoked",
  "awaits an election": "waiting",
  "is for locks only": "locks-only",
} as const;

type LockAction = keyof typeof LOCK_ACTIONS;

const OUTCOMES: Partial<Record<LockAction, string>> = {
  "denies a failed run": "failed",
  "denies a running run": "running",
};

export type Action =
  | LockAction
  | "grants all"
  | "lacks the lock API"
  | "is in the pod of a Job"
  | "forgets the priority"
  | "hangs"
  | "fails"
  | "is unreachable"
  | "recovers"
  | "drops connections"
  | "closes reused connections"
  | "rejects the next release"
  | "is about to expire"
  | "withholds grants"
  | "responds slowly"
  | "responds promptly"
  | "delays responses"
  | "sends delayed responses"
  | "accepts requests";

export interface Counts {
  /** Locks that a client has received and not released. */
  readonly holds: number;
  /** Requests in the queues of all locks. */
  readonly waiters: number;
  /** Waiters whose request has `"fifo":true`. */
  readonly fifoWaiters: number;
  /** Waiters whose request has `permits`. */
  readonly semaphoreWaiters: number;
  readonly sessionRequests: number;
  readonly jobRequests: number;
  /** Partitions that a share has listed as lost but not released. */
  readonly stoppingPartitions: number;
  readonly renewals: number;
  /** Polls of the default lock that a renewal has ended. */
  readonly awaitedRenewals: number;
  /** Requests to extend a drain. */
  readonly extensions: number;
  /** Reports of a failure by the holder. */
  readonly failures: number;
  readonly priority: number;
}

export class FakeSidecar {
  /** The lock to which `play` applies by default; null is the default lock. */
  lock: string | null = null;
  /** The set to which `assignShare` applies. */
  set: string | null = null;
  /** Whether the latest connection was closed because the sidecar is unreachable. */
  hasRefusedConnection = false;
  readonly #state: FakeState;
  readonly #polling: FakePolling;
  readonly #sessions: FakeSessions;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(onRelease: (release: ReleaseRecord) => void) {
    this.#state = new FakeState(onRelease);
    this.#polling = new FakePolling(this.#state);
    this.#sessions = new FakeSessions(this.#state);
    // Idle connections stay open, so a closed connection was closed by the client.
    this.#server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
      void this.#polling.handle(request, response);
    });
    this.#server.on("upgrade", (request, socket, head) => void this.#sessions.upgrade(request, socket, head));
    this.#server.on("connection", (socket: Socket) => {
      this.#sockets.add(socket);
      socket.on("error", () => {}).once("close", () => this.#sockets.delete(socket));
      if (this.#state.health !== "healthy") this.#state.requests += 1;
      this.hasRefusedConnection = this.#state.health === "unreachable";
      if (this.hasRefusedConnection) socket.destroy();
    });
  }

  /** @param onRelease called when a client releases a lock that it was granted */
  static async start(onRelease: (release: ReleaseRecord) => void): Promise<FakeSidecar> {
    const sidecar = new FakeSidecar(onRelease);
    await once(sidecar.#server.listen(0, HOST), "listening");
    return sidecar;
  }

  get port(): number {
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("the fake sidecar is not listening");
    return address.port;
  }

  get url(): string {
    return `http://${HOST}:${this.port}`;
  }

  /** The number of open connections on which a client has polled. */
  get connections(): number {
    return this.#polling.connections;
  }

  /** Increases with each new request for a lock, and with each connection while the sidecar is unhealthy. */
  get requests(): number {
    return this.#state.requests;
  }

  get counts(): Counts {
    return {
      holds: this.#state.locks.filter(({ owner }) => owner !== null).length,
      waiters: this.#polling.waiters + this.#sessions.waiters.length,
      fifoWaiters: this.#sessions.waiters.filter(({ fifo }) => fifo === true).length,
      semaphoreWaiters: this.#sessions.waiters.filter(({ permits }) => permits !== undefined).length,
      sessionRequests: this.#state.sessionRequests,
      jobRequests: this.jobs.length,
      stoppingPartitions: this.#sessions.log.stopping.size,
      renewals: this.#sessions.log.renewals,
      awaitedRenewals: this.#polling.awaitedRenewals,
      extensions: this.#polling.leaderRoutes.extensions,
      failures: this.#polling.leaderRoutes.failures,
      priority: this.#polling.leaderRoutes.priority,
    };
  }

  /** The `job` field of each request that had one. */
  get jobs(): readonly Job[] {
    return this.#sessions.log.jobs;
  }

  /** The query of each poll of the default lock. */
  get queries(): readonly URLSearchParams[] {
    return this.#polling.queries;
  }

  /** The protocol violations of the client. */
  get violations(): readonly string[] {
    return this.#state.violations;
  }

  /** Whether a client holds a lock without having received the grant. */
  get hasWithheldGrant(): boolean {
    return this.#state.hasWithheldGrant;
  }

  get hasDelayedResponse(): boolean {
    return (this.#state.delayed?.length ?? 0) > 0;
  }

  /** Whether the holder has stopped renewing the lock without releasing it. */
  isAbandoned(name: string | null): boolean {
    const { owner, isAbandoned } = this.#state.lock(name);
    if (owner === null) return false;
    return name === null ? !this.#polling.isConnected(owner) : isAbandoned;
  }

  /** The time until the last deadline that was issued for the lock. It is negative after the deadline. */
  remainingMs(name: string | null): number {
    return Number(this.#state.lock(name).deadlineNs - process.hrtime.bigint()) / 1e6;
  }

  /** Whether any lock has been issued a deadline after this time on CLOCK_MONOTONIC. */
  hasDeadlineAfter(timeNs: bigint): boolean {
    return this.#state.locks.some(({ deadlineNs }) => deadlineNs > timeNs);
  }

  hasGranted(token: number): boolean {
    return this.#state.locks.some(({ grantedTokens }) => grantedTokens.has(token));
  }

  /** Rejects requests for locks with this error, either once or until the action `accepts requests`. */
  reject(code: ErrorCode, isOnce: boolean): void {
    this.#state.rejection = { code, isOnce };
  }

  /** Shifts the monotonic clock of the sidecar relative to that of the client. */
  shiftClock(offsetMs: number): void {
    this.#polling.clockOffsetMs = offsetMs;
  }

  /** Sets the time left in each renewal of the default lock. */
  stretchLease(remainingMs: number): void {
    this.#polling.stretchedMs = remainingMs;
  }

  /** Sets the time left in each grant and renewal of a named lock. The announced lease does not change. */
  shortenGrants(remainingMs: number): void {
    this.#state.namedLeaseMs = remainingMs;
  }

  schedule(name = this.lock): FakeSchedule {
    return this.#polling.schedules.get(name);
  }

  /** Lets the holder extend a drain of the lock for this long. */
  allowExtension(timeoutMs: number, name = this.lock): void {
    this.#state.lock(name).drainEndMs = performance.now() + timeoutMs;
  }

  /** Executes a `sidecar` line of a scenario. */
  play(action: Action, token = 0, name = this.lock): void {
    if (isLockAction(action)) {
      const lock = this.#state.lock(name);
      // The holder of a draining lock can still release it.
      this.#state.update(lock, LOCK_ACTIONS[action], action === "drains" ? lock.token : token);
      lock.outcome = OUTCOMES[action] ?? "succeeded";
      if (action === "holds for another process") lock.owner = OTHER_PROCESS;
    } else this.#configure(action, token);
    this.#state.notify();
  }

  /** Assigns exactly these partitions of the set to the client. */
  assignShare(share: Share, wanted: readonly string[]): void {
    for (const name of Object.keys(share)) this.#state.lock(name);
    for (const lock of this.#state.partitions(this.set ?? "")) {
      const token = share[lock.name ?? ""] ?? 0;
      this.#state.update(lock, token === 0 ? "follower" : "holder", token);
      lock.isWanted = wanted.includes(lock.name ?? "");
    }
    this.#state.notify();
  }

  async close(): Promise<void> {
    this.play("is unreachable");
    await new Promise((resolve) => void this.#server.close(resolve));
  }

  #configure(action: Exclude<Action, LockAction>, token: number): void {
    const state = this.#state;
    switch (action) {
      case "grants all":
        return state.grantAll(token);
      case "lacks the lock API":
        state.lacksLockApi = true;
        return;
      case "is in the pod of a Job":
        state.isJobPod = true;
        return;
      case "forgets the priority":
        this.#polling.leaderRoutes.priority = 0;
        return;
      case "hangs":
        return this.#setHealth("hanging");
      case "fails":
        return this.#setHealth("failing");
      case "is unreachable":
        return this.#setHealth("unreachable");
      case "recovers":
        return this.#setHealth("healthy");
      case "drops connections":
        return this.#dropConnections();
      case "closes reused connections":
        this.#polling.closesReusedConnections = true;
        return;
      case "rejects the next release":
        this.#polling.rejectsNextRelease = true;
        return;
      case "is about to expire":
        state.isAboutToExpire = true;
        return;
      case "withholds grants":
        state.withholdsGrants = true;
        return;
      case "responds slowly":
      case "responds promptly":
        state.isSlow = action === "responds slowly";
        return;
      case "delays responses":
        state.delayed = [];
        return;
      case "sends delayed responses":
        for (const send of state.delayed ?? []) send();
        state.delayed = null;
        return;
      case "accepts requests":
        state.rejection = null;
        return;
      default:
        throw new Error(`unknown sidecar action: ${String(action)}`);
    }
  }

  #setHealth(health: Health): void {
    this.#state.health = health;
    if (health === "unreachable" || health === "failing") this.#dropConnections();
  }

  #dropConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

function isLockAction(action: Action): action is LockAction {
  return action in LOCK_ACTIONS;
}
