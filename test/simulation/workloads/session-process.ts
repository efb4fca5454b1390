/**
 * An application process that multiplexes the requests of a pod's simulated clients over one session, as the client
 * libraries do. Its messages reach the sidecar in order but with a delay. It works under every deadline from the moment
 * that the sidecar sends it, which is the worst case for safety.
 *
 * During the fault phase it freezes and loses its connection, and may then fail to resume a lock that it still uses.
 */
import { type FencingToken, type HolderMs, holderMs } from "../../../src/base/types.ts";
import type { ClientMessage, EchoedDeadline, Session, SessionEvent } from "../../../src/features/locks/session/api.ts";
import type { Environment } from "../engine/environment.ts";
import type { Hold } from "../invariants/named-lock-checks.ts";
import type { Machine } from "../engine/machine.ts";
import type { NodeProcess } from "../engine/node-process.ts";

const MIN_RENEWAL_INTERVAL_MS = 50;
/** Half of the longest interval that the protocol allows, so that a slow clock does not exceed it. */
export const MAX_RENEWAL_INTERVAL_MS = 500;
/** The client ID of every session starts with this. */
export const SESSION_CLIENT_PREFIX = "process-";

export interface RequestOptions {
  /** Identifies the caller to the invariant checks, which thereby also separate the callers of one process. */
  readonly caller: string;
  readonly name: string;
  /** The partition count of a share; null for a single lock. */
  readonly of: number | null;
  /** Makes `name` a semaphore. */
  readonly permits?: number | undefined;
  readonly isTry: boolean;
  readonly isFifo: boolean;
  /** Called from within the sidecar, and only until the request is released or abandoned. */
  readonly onGranted: (hold: Hold) => void;
  readonly onWanted: (hold: Hold) => void;
  readonly onLost: (hold: Hold) => void;
  /** The request was denied or refused, or its pod was deleted. */
  readonly onEnded: (why: "denied" | "refused" | "deleted") => void;
}

export interface SessionRequest extends RequestOptions {
  readonly id: number;
  /** By name: the locks that have not been released. */
  readonly holds: Map<string, Hold>;
  /** The holds that are not lost, and whether the current connection has confirmed each. */
  readonly renewed: Map<Hold, boolean>;
  /** By name: the token of the partition that was released last. */
  readonly released: Map<string, FencingToken>;
  isAbandoned: boolean;
}

interface Connection {
  readonly sidecar: NodeProcess;
  session: Session | null;
  /** Messages that the sidecar has not read. It reads all of them together, as from a socket. */
  readonly unread: ClientMessage[];
}

const processes = new WeakMap<Machine, SessionProcess>();

export class SessionProcess {
  readonly #machine: Machine;
  readonly #env: Environment;
  readonly #pod: number;
  readonly #requests = new Map<number, SessionRequest>();
  #connection: Connection | null = null;
  #lastId = 0;
  /** In true time. Later messages arrive after it. */
  #lastDeliveryMs = 0;
  #lastTtlMs = Infinity;
  #isTicking = false;

  private constructor(machine: Machine, env: Environment) {
    this.#machine = machine;
    this.#env = env;
    this.#pod = machine.pods;
  }

  static of(machine: Machine, env: Environment): SessionProcess {
    const known = processes.get(machine);
    if (known !== undefined && known.#pod === machine.pods) return known;
    const process = new SessionProcess(machine, env);
    processes.set(machine, process);
    return process;
  }

  hasShare(): boolean {
    return [...this.#requests.values()].some(({ of }) => of !== null);
  }

  request(options: RequestOptions): SessionRequest {
    this.#connect();
    this.#lastId += 1;
    const state = { holds: new Map(), renewed: new Map(), released: new Map(), isAbandoned: false };
    const request = { ...options, id: this.#lastId, ...state };
    this.#requests.set(request.id, request);
    this.#submit(request);
    if (!this.#isTicking) this.#tickLater();
    return request;
  }

  /** Stops all work under the request, and ends it. */
  release({ id, holds }: SessionRequest): void {
    if (!this.#requests.delete(id)) return;
    for (const { lock, token } of holds.values()) this.#env.checks.namedLocks.onStop(lock, token);
    this.#send({ op: "release", id });
  }

  releasePartition({ id, holds, renewed, released }: SessionRequest, hold: Hold): void {
    const { lock: name, token } = hold;
    this.#env.checks.namedLocks.onStop(name, token);
    renewed.delete(hold);
    released.set(name, token);
    if (holds.get(name) === hold) holds.delete(name);
    this.#send({ op: "release", id, name, token });
  }

  /** The work continues until its deadline, and the request is released only afterwards. */
  abandon(request: SessionRequest): void {
    const { id, name, of } = request;
    if (request.holds.size === 0 || !this.#requests.has(id)) return this.release(request);
    request.isAbandoned = true;
    if (of !== null) this.#send({ op: "share", id, name, of, more: false, at: this.#now() });
    this.#send({ op: "abandon", id });
  }

  #tickLater(): void {
    const { scheduler, swarm, isFaultPhase } = this.#env;
    // During the fault phase, the client may be too slow for a short lease.
    const dueMs = isFaultPhase ? Infinity : Math.max(MIN_RENEWAL_INTERVAL_MS, this.#lastTtlMs / 2);
    this.#isTicking = this.#requests.size > 0;
    if (this.#isTicking)
      scheduler.after(Math.min(swarm.paceMs / 2, MAX_RENEWAL_INTERVAL_MS, dueMs), () => this.#tick());
  }

  #tick(): void {
    const { scheduler, prng, checks, swarm, isFaultPhase } = this.#env;
    for (const request of this.#requests.values()) {
      if (this.#machine.pods !== this.#pod) this.#end(request, "deleted");
      const isWorking = [...request.holds.values()].some((hold) => checks.namedLocks.isActive(hold));
      if (request.isAbandoned && !isWorking) this.release(request);
    }
    if (isFaultPhase && prng.happens(0.02)) {
      const frozenUntilMs = Math.min(scheduler.nowMs + prng.logUniform(100, 30_000), swarm.faultPhaseMs);
      this.#lastDeliveryMs = Math.max(this.#lastDeliveryMs, frozenUntilMs);
    }
    if (isFaultPhase && prng.happens(0.04)) this.#disconnect();
    else if (this.#requests.size > 0 && scheduler.nowMs >= this.#lastDeliveryMs) {
      this.#connect();
      this.#send({ op: "renew", at: this.#now() });
    }
    this.#tickLater();
  }

  #connect(): void {
    const { sidecar, pods } = this.#machine;
    if (sidecar === null || pods !== this.#pod || this.#connection?.sidecar === sidecar) return;
    const connection: Connection = { sidecar, session: null, unread: [] };
    this.#connection = connection;
    this.#deliver(connection, () => {
      connection.session = sidecar.locks.openSession(`${SESSION_CLIENT_PREFIX}${this.#pod}`, (event) => {
        if (this.#connection === connection) this.#onEvent(event, sidecar);
      });
    });
    for (const request of this.#requests.values()) {
      for (const hold of request.renewed.keys()) {
        const isForgotten = request.of !== null && this.#env.isFaultPhase && this.#env.prng.happens(0.2);
        if (isForgotten || request.isAbandoned) request.renewed.delete(hold);
        else request.renewed.set(hold, false);
      }
      if (!request.isAbandoned) this.#submit(request);
    }
  }

  #disconnect(): void {
    const connection = this.#connection;
    this.#connection = null;
    if (connection !== null) this.#deliver(connection, () => connection.session?.close());
  }

  #submit({ id, name, of, permits, isTry, isFifo, holds, renewed }: SessionRequest): void {
    const at = this.#now();
    const held = Object.fromEntries([...renewed.keys()].map(({ lock, token }) => [lock, token]));
    const [hold] = renewed.keys();
    if (of !== null) this.#send({ op: "share", id, name, of, at, held });
    else if (hold !== undefined) this.#send({ op: "acquire", id, name: hold.lock, at, token: hold.token });
    else if (holds.size === 0)
      this.#send({ op: "acquire", id, name, at, try: isTry, fifo: isFifo, ...(permits && { permits }) });
  }

  #send(message: ClientMessage): void {
    const connection = this.#connection;
    if (connection === null) return;
    const { unread } = connection;
    unread.push(message);
    this.#deliver(connection, () => {
      if (unread.length > 0) connection.session?.receive(unread.splice(0));
    });
  }

  #deliver({ sidecar }: Connection, action: () => void): void {
    const { scheduler, prng, swarm, isFaultPhase } = this.#env;
    const delayMs = isFaultPhase && prng.happens(0.3) ? prng.exponential(swarm.paceMs / 10) : 0;
    const atMs = Math.min(scheduler.nowMs + delayMs, Math.max(scheduler.nowMs, swarm.faultPhaseMs));
    // Strictly later than the previous message, so that rounding cannot reorder the two.
    this.#lastDeliveryMs = Math.max(this.#lastDeliveryMs, atMs) + 1e-3;
    scheduler.after(this.#lastDeliveryMs - scheduler.nowMs, () => this.#machine.whenAwake(sidecar, action));
  }

  #onEvent(event: SessionEvent, sidecar: NodeProcess): void {
    const { namedLocks } = this.#env.checks;
    if (event.event === "renewed" && event.ttlMs > 0) {
      this.#lastTtlMs = event.ttlMs;
      const deadline = deadlineOf(event, sidecar);
      for (const { renewed } of this.#requests.values()) {
        for (const [hold, isConfirmed] of renewed) if (isConfirmed) namedLocks.onGrant({ ...hold, deadline });
      }
    }
    if (event.event === "error" && !["too_many_locks", "too_many_waiters", "group_full"].includes(event.code)) {
      throw new Error(`the session responded with an unexpected error: ${event.message}`);
    }
    const request = "id" in event ? this.#requests.get(event.id ?? 0) : undefined;
    if (request === undefined) return;
    if (event.event === "denied") return this.#end(request, "denied");
    if (event.event === "error") return this.#end(request, "refused");
    if (!("name" in event)) return;
    const known = request.holds.get(event.name);
    if (event.event === "granted") {
      const { name: lock, token } = event;
      // The confirmation of a resumed partition can cross its release.
      if (request.released.get(lock) === token) return;
      const { caller: client, of } = request;
      const deadline = deadlineOf(event, sidecar);
      const hold = namedLocks.onGrant({ machine: this.#machine, client, lock, token, deadline, of });
      if (known !== undefined) request.renewed.delete(known);
      request.holds.set(lock, hold);
      request.renewed.set(hold, true);
      if (known !== hold && !request.isAbandoned) request.onGranted(hold);
    } else if (known === undefined) return;
    else if (event.event === "lost" && event.token === known.token) {
      request.renewed.delete(known);
      if (!request.isAbandoned) request.onLost(known);
    } else if (event.event === "wanted" && event.wanted && !request.isAbandoned) request.onWanted(known);
  }

  #end(request: SessionRequest, why: "denied" | "refused" | "deleted"): void {
    this.#requests.delete(request.id);
    if (!request.isAbandoned) request.onEnded(why);
  }

  #now(): number {
    return this.#machine.clock.monotonic(this.#env.scheduler.nowMs) + CLOCK_OFFSET_MS;
  }
}

/** The sidecar must not depend on sharing the client's clock. */
const CLOCK_OFFSET_MS = 1e6;

/** Converts a deadline on the client's clock to the holder clock of its machine. */
function deadlineOf({ at, ttlMs }: EchoedDeadline, { clock }: NodeProcess): HolderMs {
  return holderMs(clock.holder() + (at - CLOCK_OFFSET_MS + ttlMs - clock.monotonic()));
}
