/**
 * The named locks of a fleet's applications. Each application holds one mutex and runs one job for as long as it lives,
 * and keeps taking further mutexes. No two requests have the same name, so every wait is one for a free lock.
 */
import type { Session, SessionEvent } from "../../../src/features/locks/session/api.ts";
import { unixMs } from "../../../src/ports/wall-clock.ts";
import type { Fleet } from "../fleet/fleet.ts";
import type { FleetPod } from "../fleet/pod.ts";

/** The interval between the mutexes of all pods together. */
const CALL_INTERVAL_MS = 100;
const RENEWAL_MS = 900;
const [MUTEX_ID, JOB_ID] = [1, 2];

export interface LockCost {
  readonly longestWaitMs: number;
  /** Counts interrupted jobs too. */
  readonly lostLocks: number;
  readonly grants: number;
}

type Tally = { -readonly [Measure in keyof LockCost]: number };

export class LockTraffic {
  readonly #fleet: Fleet;
  readonly #users = new Set<LockUser>();
  readonly #tally: Tally = { longestWaitMs: 0, lostLocks: 0, grants: 0 };
  #started = 0;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    fleet.startWork = (pod) => {
      this.#started += 1;
      const user = new LockUser(fleet, pod, `user-${this.#started}`, this.#tally);
      this.#users.add(user);
      return () => {
        this.#users.delete(user);
        user.exit();
      };
    };
    this.#callLater();
  }

  /** Whether every application has its mutex, and its job unless it has started as a canary. */
  get isServed(): boolean {
    return [...this.#users].every(({ isServed }) => isServed);
  }

  /** Returns the cost since the last call. It includes the requests that are still waiting. */
  takeCost(): LockCost {
    for (const user of this.#users) user.noteWaits();
    const cost = { ...this.#tally };
    Object.assign(this.#tally, { longestWaitMs: 0, lostLocks: 0, grants: 0 });
    return cost;
  }

  #callLater(): void {
    const { world, prng } = this.#fleet;
    world.scheduler.after(prng.between(0, 2 * CALL_INTERVAL_MS), () => {
      prng.pickOrUndefined([...this.#users])?.takeMutex();
      this.#callLater();
    });
  }
}

class LockUser {
  readonly #fleet: Fleet;
  readonly #pod: FleetPod;
  readonly #client: string;
  readonly #tally: Tally;
  readonly #session: Session;
  /** When each waiting mutex was requested. */
  readonly #waiting = new Map<number, number>();
  /** The deadlines of the long mutex and of the job, on the pod's clock. */
  readonly #deadlines = new Map<number, number>();
  #lastId = JOB_ID;
  #hasExited = false;

  constructor(fleet: Fleet, pod: FleetPod, client: string, tally: Tally) {
    const { services, clock } = pod.sidecar;
    this.#fleet = fleet;
    this.#pod = pod;
    this.#client = client;
    this.#tally = tally;
    this.#session = services.locks.openSession(client, (event) => this.#after(0, () => this.#onEvent(event)));

    this.#requestMutex(MUTEX_ID);
    const job = { run: client, calledAt: unixMs(clock), keepMs: 0 };
    if (this.#runsJob) this.#session.receive([{ op: "acquire", id: JOB_ID, name: client, at: this.#at, job }]);
    this.#renewLater();
  }

  get isServed(): boolean {
    return this.#waiting.size === 0 && this.#deadlines.size === (this.#runsJob ? 2 : 1);
  }

  takeMutex(): void {
    this.#lastId += 1;
    this.#requestMutex(this.#lastId);
  }

  noteWaits(): void {
    for (const id of this.#waiting.keys()) this.#noteWait(id);
  }

  exit(): void {
    this.noteWaits();
    this.#hasExited = true;
    const ids = new Set([MUTEX_ID, JOB_ID, ...this.#waiting.keys()]);
    this.#session.receive([...ids].map((id) => ({ op: "release", id })));
    this.#session.close();
  }

  get #runsJob(): boolean {
    return this.#pod.template.isUnpromoted !== true;
  }

  get #at(): number {
    return this.#pod.sidecar.clock.monotonic();
  }

  #requestMutex(id: number): void {
    this.#waiting.set(id, this.#fleet.nowMs);
    this.#session.receive([{ op: "acquire", id, name: `${this.#client}/${id}`, at: this.#at, fifo: true }]);
  }

  #noteWait(id: number): void {
    const { nowMs } = this.#fleet;
    this.#tally.longestWaitMs = Math.max(this.#tally.longestWaitMs, nowMs - (this.#waiting.get(id) ?? nowMs));
  }

  #renewLater(): void {
    this.#after(RENEWAL_MS, () => {
      for (const [id, deadline] of this.#deadlines) if (deadline <= this.#at) this.#lose(id);
      this.#session.receive([{ op: "renew", at: this.#at }]);
      this.#renewLater();
    });
  }

  #onEvent(event: SessionEvent): void {
    if (event.event === "lost") this.#lose(event.id);
    if (event.event === "renewed")
      for (const [id, deadline] of this.#deadlines) this.#deadlines.set(id, Math.max(deadline, event.at + event.ttlMs));
    if (event.event !== "granted") return;

    this.#tally.grants += 1;
    this.#noteWait(event.id);
    this.#waiting.delete(event.id);
    if (event.id <= JOB_ID) this.#deadlines.set(event.id, event.at + event.ttlMs);
    else this.#session.receive([{ op: "release", id: event.id }]);
  }

  #lose(id: number): void {
    if (this.#deadlines.delete(id)) this.#tally.lostLocks += 1;
  }

  #after(delayMs: number, action: () => void): void {
    this.#fleet.world.scheduler.after(delayMs, () => this.#hasExited || action());
  }
}
