/**
 * The application of one pod in a comparison. Like a client library, it renews continuously, resumes its locks after a
 * restart of its sidecar, and works until its last deadline. It sees only responses, so it runs on every version.
 */
import type { FencingToken } from "../../../src/base/types.ts";
import type { JobRun } from "../../../src/features/jobs/api.ts";
import type { EchoedDeadline, Session, SessionEvent } from "../../../src/features/locks/session/api.ts";
import { unixMs } from "../../../src/ports/wall-clock.ts";
import { DEFAULT_LOCK, type Hold } from "../black-box/holds.ts";
import type { Pod } from "../black-box/pod.ts";
import type { Sidecar } from "../black-box/sidecar.ts";
import type { BlackBoxWorld } from "../black-box/world.ts";

/** Every application waits for this lock. Each also holds one with the name of its pod. */
export const SHARED_LOCK = "shared";
const JOB = "report";
const JOB_PERIOD_MS = 20_000;

export interface Usage {
  readonly leads: boolean;
  /** Whether the application uses named locks and calls a scheduled job. */
  readonly hasLocks: boolean;
}

/** The records that all applications of a workload share. */
export class Tally {
  lostLeadership = 0;
  lostLocks = 0;
  repeatedJobs = 0;
  readonly startedJobs = new Set<number>();
}

interface Request {
  readonly name: string;
  readonly job?: JobRun & { readonly dueAt: number };
  hold?: Hold;
  /** A deadline has left enough time to start the work. Until then, a loss interrupts nothing. */
  hasStarted?: boolean;
  /** The sidecar has ended the request, or asked for its release. */
  isOver?: boolean;
}

export class Application {
  /** False for an application that ignores SIGTERM, and works until it is killed. */
  isCooperative = true;
  readonly #world: BlackBoxWorld;
  readonly #pod: Pod;
  readonly #usage: Usage;
  readonly #tally: Tally;
  readonly #client: string;
  readonly #requests = new Map<number, Request>();
  #connection: { readonly sidecar: Sidecar; readonly session: Session | null; close(): void } | null = null;
  #leadership: Hold | null = null;
  #hasStartedLeading = false;
  #sessionLeaseMs = 0;
  #lastToken = 0;
  #lastId = 0;
  #lastDueAt = 0;
  #isEnded = false;

  constructor(world: BlackBoxWorld, pod: Pod, usage: Usage, tally: Tally) {
    this.#world = world;
    this.#pod = pod;
    this.#usage = usage;
    this.#tally = tally;
    this.#client = `${pod.name}.${world.prng.below(2 ** 32)}`;
    this.#tickLater(0);
  }

  /** Whether the application is working under this lock. */
  holds(lock: string): boolean {
    const hold = this.#world.holds.latest.get(lock);
    const hasStarted =
      lock === DEFAULT_LOCK
        ? this.#hasStartedLeading
        : [...this.#requests.values()].some((each) => each.name === lock && each.hasStarted === true);
    return hasStarted && !this.#isEnded && hold?.client === this.#client && this.#isValid(hold);
  }

  /** Releases everything and exits. */
  exit(): void {
    if (this.#isConnected) {
      this.#resign();
      for (const id of this.#requests.keys()) this.#release(id);
    }
    this.kill();
  }

  /** Its deadlines still count, so that the locks must not move before they have passed. */
  kill(): void {
    const connection = this.#connection;
    if (connection !== null && !this.#isEnded) this.#pod.whenAwake(connection.sidecar, () => connection.close());
    this.#isEnded = true;
  }

  get #isConnected(): boolean {
    return !this.#isEnded && !this.#pod.paused && this.#connection?.sidecar.ended === false;
  }

  #isValid(hold: Hold): boolean {
    return hold.untilMs > this.#world.scheduler.nowMs;
  }

  #tickLater(delayMs: number): void {
    this.#world.scheduler.after(delayMs, () => {
      if (this.#isEnded) return;
      this.#tickLater(this.#world.timing.heartbeatIntervalMs);
      const { sidecar, paused } = this.#pod;
      if (sidecar === null || paused) return;
      if (sidecar !== this.#connection?.sidecar) this.#connect(sidecar);
      this.#lead();
      if (this.#usage.hasLocks) this.#useLocks(sidecar);
    });
  }

  #connect(sidecar: Sidecar): void {
    const { application, locks } = sidecar.services;
    const { leads, hasLocks } = this.#usage;
    const untrack = leads ? application.trackConnection(this.#client) : null;
    const unsubscribe = application.onChange(() => this.#lead());
    const receive = (event: SessionEvent): void => void (sidecar.ended || this.#isEnded || this.#onEvent(event));
    const session = hasLocks ? locks.openSession(this.#client, receive) : null;
    const close = (): void => {
      session?.close();
      untrack?.();
      unsubscribe();
    };
    this.#connection = { sidecar, session, close };
    for (const [id, { isOver, hold }] of this.#requests)
      if (isOver !== true && (hold === undefined || this.#isValid(hold))) this.#acquire(id);
  }

  #lead(): void {
    if (!this.#usage.leads || !this.#isConnected || this.#connection === null) return;
    if (this.#leadership !== null && !this.#isValid(this.#leadership)) {
      if (this.isCooperative && this.#hasStartedLeading) this.#tally.lostLeadership += 1;
      this.#leadership = null;
    }
    const terms = { acceptsStretch: true, isContinuous: true };
    const response = this.#connection.sidecar.services.application.leader(this.#client, terms);
    const { token, deadlineMonotonicNs, reason } = response;
    if (token !== null && token > this.#lastToken && deadlineMonotonicNs !== null) {
      if (token !== this.#leadership?.token) this.#hasStartedLeading = false;
      this.#leadership = this.#record(DEFAULT_LOCK, token, Number(deadlineMonotonicNs) / 1e6) ?? null;
      this.#hasStartedLeading ||= this.#canStart(this.#leadership, response.leaseMs);
    }
    if (reason === "draining" && this.isCooperative) this.#resign();
  }

  #resign(): void {
    const [hold, sidecar] = [this.#leadership, this.#connection?.sidecar];
    if (hold === null || sidecar === undefined) return;
    [this.#leadership, this.#lastToken] = [null, hold.token];
    this.#stopWork(hold);
    sidecar.services.application
      .resign(null, hold.token)
      .catch((error: unknown) => error instanceof sidecar.release.TenureError || sidecar.fatal(error));
  }

  #useLocks({ clock }: Sidecar): void {
    for (const [id, { name, job, hold, isOver, hasStarted }] of this.#requests) {
      const hasLapsed = hold !== undefined && !this.#isValid(hold);
      const isDone = job !== undefined && hold !== undefined;
      if (!hasLapsed && !isDone && !(isOver === true && this.isCooperative)) continue;
      // The holder of the shared lock is a matter of chance, so its losses would only add noise.
      if (name === this.#pod.name && hasStarted === true && this.isCooperative) this.#tally.lostLocks += 1;
      this.#release(id);
    }
    const isRequested = (name: string): boolean => [...this.#requests.values()].some((each) => each.name === name);
    for (const name of [this.#pod.name, SHARED_LOCK]) if (!isRequested(name)) this.#request({ name });
    // A new process catches up with the latest occurrence, so a lost record lets that run again.
    const calledAt = unixMs(clock);
    const dueAt = calledAt - (calledAt % JOB_PERIOD_MS);
    if (dueAt > this.#lastDueAt && !isRequested(JOB)) {
      this.#lastDueAt = dueAt;
      this.#request({ name: JOB, job: { run: `${this.#client}.${dueAt}`, calledAt, dueAt, keepMs: 0 } });
    }
    this.#connection?.session?.receive([{ op: "renew", at: clock.monotonic() }]);
  }

  #request(request: Request): void {
    this.#lastId += 1;
    this.#requests.set(this.#lastId, request);
    this.#acquire(this.#lastId);
  }

  #acquire(id: number): void {
    const request = this.#requests.get(id);
    if (request === undefined || this.#connection === null) return;
    const { name, job, hold } = request;
    const { sidecar, session } = this.#connection;
    const terms = hold === undefined ? job && { job } : { token: hold.token };
    session?.receive([{ op: "acquire", id, name, at: sidecar.clock.monotonic(), ...terms }]);
  }

  #release(id: number): void {
    const { job, hold } = this.#requests.get(id) ?? {};
    this.#requests.delete(id);
    if (hold !== undefined) this.#stopWork(hold);
    const hasRun = job !== undefined && hold !== undefined;
    this.#connection?.session?.receive([{ op: "release", id, ...(hasRun && { outcome: "succeeded" }) }]);
  }

  #onEvent(event: SessionEvent): void {
    if (event.event === "hello") this.#sessionLeaseMs = event.leaseMs;
    if (event.event === "renewed") return this.#renew(event);
    const request = "id" in event ? this.#requests.get(event.id ?? 0) : undefined;
    if (request === undefined) return;
    if (event.event === "lost" || event.event === "denied" || event.event === "error") request.isOver = true;
    if (event.event !== "granted") return;
    if (request.job !== undefined && request.hold === undefined) {
      if (this.#tally.startedJobs.has(request.job.dueAt)) this.#tally.repeatedJobs += 1;
      this.#tally.startedJobs.add(request.job.dueAt);
    }
    const hold = this.#record(request.name, event.token, event.at + event.ttlMs);
    if (hold !== undefined) request.hold = hold;
    this.#startWork();
  }

  #renew({ at, ttlMs }: EchoedDeadline): void {
    for (const { hold, isOver } of this.#requests.values())
      if (hold !== undefined && isOver !== true && this.#isValid(hold)) this.#record(hold.lock, hold.token, at + ttlMs);
    this.#startWork();
  }

  #startWork(): void {
    for (const request of this.#requests.values())
      request.hasStarted ||= this.#canStart(request.hold ?? null, this.#sessionLeaseMs);
  }

  /** A library starts the work only with twice its stop time left, which is half a lease. */
  #canStart(hold: Hold | null, leaseMs: number): boolean {
    return hold !== null && hold.untilMs - this.#world.scheduler.nowMs > leaseMs / 2;
  }

  /** Checks a deadline on the pod's clock against those of the other applications. */
  #record(lock: string, token: FencingToken, deadline: number): Hold | undefined {
    const { holds, scheduler } = this.#world;
    const untilMs = this.#pod.clock.whenMonotonic(deadline, scheduler.nowMs);
    try {
      return holds.onGrant({ lock, client: this.#client, token, untilMs }, scheduler.nowMs);
    } catch (error) {
      this.#world.fail(error);
      return undefined;
    }
  }

  #stopWork(hold: Hold): void {
    hold.untilMs = Math.min(hold.untilMs, this.#world.scheduler.nowMs);
  }
}
