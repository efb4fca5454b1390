/**
 * Base class of the simulated lock clients. A client makes one attempt after another. Over HTTP, each attempt is a
 * separate process from the sidecar's point of view. Otherwise it is one request in the session of its pod's process.
 */
import { ApiConnection } from "./api-connection.ts";
import { requestExtension } from "./deadlines.ts";
import type { Machine } from "../engine/machine.ts";
import type { Hold } from "../invariants/named-lock-checks.ts";
import type { Environment } from "../engine/environment.ts";
import { type RequestOptions, SessionProcess, type SessionRequest } from "./session-process.ts";

/** The wait of a long poll while the client holds nothing, as in the client libraries. */
export const LONG_POLL_MS = 10_000;

/** The wait of a long poll while the client holds a lock. The response carries a new deadline. */
export function renewalMs(remainingMs: number, paceMs: number): number {
  return Math.max(20, Math.min(remainingMs / 3, paceMs));
}

/** Whether clients may start requests in this pod. A workload may put all load in one. */
export function isLoaded({ leads, position }: Machine, { swarm }: Environment): boolean {
  const { hotPod } = swarm.workload;
  return hotPod === null || (hotPod === "leader" ? leads : position === 0);
}

export interface Session {
  readonly client: string;
  /** The pod in which the session started; see `Machine.pods`. */
  readonly pod: number;
  connection: ApiConnection | null;
  /** Set instead of `connection` if the attempt uses the session protocol. */
  multiplexed?: { readonly process: SessionProcess; readonly request: SessionRequest };
}

export abstract class LockProgram<S extends Session> {
  readonly machine: Machine;
  protected readonly env: Environment;
  protected session: S | null = null;
  readonly #name: string;
  #sessions = 0;
  #isStopped = false;

  constructor(machine: Machine, env: Environment, name: string) {
    this.machine = machine;
    this.env = env;
    this.#name = name;
  }

  /** Starts the next session after a pause. */
  start(): void {
    const { scheduler, prng, swarm, counters } = this.env;
    if (this.#isStopped) return;
    scheduler.after(prng.exponential(swarm.paceMs / 2), () => {
      if (this.#isStopped) return;
      if (!this.machine.running || !isLoaded(this.machine, this.env)) return this.start();
      if (swarm.workload.hotPod !== null) counters.requestInHotPod += 1;
      this.#beginNext();
    });
  }

  /** Starts one session immediately, and no other. */
  runOnce(): void {
    this.#isStopped = true;
    this.#beginNext();
  }

  /** Ends the current session gracefully. */
  abstract finish(): void;

  /** Ends the current session gracefully and starts no other. */
  stop(): void {
    this.#isStopped = true;
    this.finish();
  }

  protected abstract begin(session: Session): void;

  /** Runs `action` after a delay, unless the session has ended by then. */
  protected later(session: S, delayMs: number, action: () => void): void {
    this.env.scheduler.after(delayMs, () => {
      if (this.session === session) action();
    });
  }

  /** Sends a request once the sidecar is reachable. Abandons the session if its pod has been deleted. */
  protected send(session: S, request: (connection: ApiConnection) => void): void {
    const { sidecar, paused, pods } = this.machine;
    if (pods !== session.pod) return this.end();
    if (sidecar === null || paused) {
      return this.later(session, this.env.swarm.paceMs / 4, () => this.send(session, request));
    }
    if (session.connection?.sidecar !== sidecar) session.connection = new ApiConnection(sidecar, session.client);
    request(session.connection);
  }

  protected multiplex(session: S, options: Omit<RequestOptions, "caller">): void {
    const process = SessionProcess.of(this.machine, this.env);
    session.multiplexed = { process, request: process.request({ ...options, caller: session.client }) };
  }

  /** Stops working and ends the attempt, if it uses the session protocol. Returns whether it does. */
  protected finishMultiplexed(): boolean {
    const { multiplexed } = this.session ?? {};
    if (multiplexed === undefined) return false;
    multiplexed.process.release(multiplexed.request);
    this.end();
    return true;
  }

  /**
   * The lock is lost, and the client calls `stop` when its work has finished. During the fault phase it may first
   * extend its deadline a few times, whatever the reason for the loss.
   */
  protected finishWork(session: S, hold: Hold, stop: () => void): void {
    const { prng, checks, swarm, counters, isFaultPhase } = this.env;
    const { sidecar, paused, pods } = this.machine;
    if (!isFaultPhase || sidecar === null || paused || pods !== session.pod || prng.happens(0.15)) return stop();
    const deadline = requestExtension(sidecar, () => sidecar.locks.extend(hold.lock, hold.token));
    if (deadline === null) return stop();
    if (deadline > hold.deadline) counters.namedLockExtended += 1;
    checks.namedLocks.onExtension(sidecar, { ...hold, deadline });
    this.later(session, prng.exponential(swarm.unitMs / 3), () => this.finishWork(session, hold, stop));
  }

  /** Stops working under a lock, and releases it over a separate connection if the sidecar is reachable. */
  protected release({ client, lock, token }: Hold, keepMs: number): void {
    const { checks, counters } = this.env;
    const { sidecar, paused } = this.machine;
    checks.namedLocks.onStop(lock, token);
    if (sidecar === null || paused) return;
    const connection = new ApiConnection(sidecar, client);
    if (connection.resign(lock, token, keepMs) && keepMs > 0) {
      counters.lockKept += 1;
      checks.namedLocks.onKeep(lock, keepMs);
    }
    connection.close();
  }

  /** Disconnects. Work under any lock that has not been released continues until its deadline. */
  protected end(): void {
    if (this.session === null) return;
    const { connection, multiplexed } = this.session;
    this.session = null;
    connection?.close();
    multiplexed?.process.abandon(multiplexed.request);
    this.start();
  }

  #beginNext(): void {
    this.#sessions += 1;
    this.begin({ client: `${this.#name}-${this.#sessions}`, pod: this.machine.pods, connection: null });
  }
}
