/**
 * Generates the load that a seed's workload describes: bursts of distinct locks, nested locks under one prefix, a
 * semaphore, and a stream of names that are requested once. Each request is one call of a `LockUser`.
 */
import type { Environment } from "../engine/environment.ts";
import { isLoaded } from "./lock-program.ts";
import { type LockCall, LockUser } from "./lock-user.ts";
import type { Machine } from "../engine/machine.ts";

/** The longest time for which a lock that others may request is held, in multiples of `paceMs`. */
export const LONGEST_HOLD_PACES = 4;
/** The number of requests of a stream that are in progress at a time. */
export const STREAM_CONCURRENCY = 4;
/** Acquired after the lock of a pod, which has a lower number, so nested acquisitions cannot deadlock. */
const INNER_LOCK = "orders/100";
const SEMAPHORE = "exports";

export class LockLoad {
  readonly #env: Environment;
  readonly #users = new Set<LockUser>();
  #calls = 0;
  /** Changes with every stop, which cancels all scheduled work. */
  #generation = 0;

  constructor(env: Environment) {
    this.#env = env;
  }

  /** The calls in progress. */
  get users(): readonly LockUser[] {
    return [...this.#users];
  }

  start(): void {
    const { prng, swarm, machines } = this.#env;
    const { burstLocks, hasNestedLocks, hasStream, permits } = swarm.workload;
    if (burstLocks > 0) this.#burst();
    if (hasStream) this.#repeatStream();
    for (const machine of machines) for (let lane = 0; lane < permits; lane += 2) this.#takePermits(machine);
    if (!hasNestedLocks) return;
    const nesting = prng.pick(machines);
    for (const machine of machines) {
      if (machine === nesting || prng.happens(0.1)) this.#nest(machine);
      else this.#takeTurns(machine);
    }
  }

  /** Ends all calls gracefully. */
  stop(): void {
    this.#generation += 1;
    for (const user of this.#users) user.finish();
  }

  /** Requests a lock, by default without a timeout, and holds it briefly. */
  acquire(machine: Machine, lock: string, options: Partial<LockCall>): void {
    const { prng, swarm } = this.#env;
    const workMs = swarm.paceMs * prng.logUniform(0.1, 0.8);
    this.#call(machine, {
      lock,
      usesSession: prng.happens(0.75),
      isFifo: prng.happens(0.6),
      timeoutMs: null,
      workMs,
      ...options,
    });
  }

  /** Requests `count` names that were never used, one after another. `onEnd` is called after the last. */
  stream(machine: Machine, count: number, onEnd: () => void): void {
    const { prng, swarm, counters } = this.#env;
    const usesSession = prng.happens(0.75);
    let [started, ended] = [0, 0];
    const next = (): void => {
      if (ended === count) return onEnd();
      if (started === count) return;
      started += 1;
      let isGranted = false;
      this.#call(machine, {
        lock: `requests/${this.#calls}`,
        usesSession,
        isFifo: true,
        timeoutMs: swarm.paceMs * prng.logUniform(0.001, 0.3),
        workMs: swarm.paceMs / 50,
        onGranted: () => (isGranted = true),
        onEnd: () => {
          if (!isGranted) counters.streamTimedOut += 1;
          ended += 1;
          next();
        },
      });
    };
    for (let lane = 0; lane < STREAM_CONCURRENCY; lane += 1) next();
  }

  #repeatStream(): void {
    const { prng, swarm } = this.#env;
    const again = (): void => this.#later(prng.exponential(6 * swarm.paceMs), () => this.#repeatStream());
    const machine = this.#loadedMachine();
    if (machine === undefined) again();
    else this.stream(machine, 5 * STREAM_CONCURRENCY, again);
  }

  /** The sidecar receives the requests of a session in one read, and those over HTTP at one instant. */
  #burst(): void {
    const { prng, swarm, counters } = this.#env;
    const { paceMs, workload } = swarm;
    const workMs = paceMs * prng.between(1, LONGEST_HOLD_PACES);
    this.#later(workMs * prng.between(0.8, 2), () => this.#burst());
    const machine = this.#loadedMachine();
    if (machine === undefined) return;
    const usesSession = prng.happens(0.85);
    const count = Math.ceil(workload.burstLocks * prng.between(0.5, 1) * (usesSession ? 1 : 0.5));
    const prefix = prng.pick(["batch/", "batch-"]);
    for (let nth = 0; nth < count; nth += 1) {
      this.#call(machine, { lock: `${prefix}${nth}`, usesSession, isFifo: true, timeoutMs: null, workMs });
    }
    counters[machine.leads ? "burstInLeader" : "burstInFollower"] += 1;
  }

  /** Requests the inner lock again as soon as it is released, so that the lock always has waiters. */
  #takeTurns(machine: Machine): void {
    this.#whenRunning(machine, () => this.acquire(machine, INNER_LOCK, { onEnd: () => this.#takeTurns(machine) }));
  }

  /** Queues for the semaphore repeatedly. Some callers use fewer permits, or request a slot by name. */
  #takePermits(machine: Machine): void {
    const { prng, swarm } = this.#env;
    this.#whenRunning(machine, () => {
      const timeoutMs = prng.happens(0.2) ? swarm.paceMs * prng.logUniform(0.001, 1) : null;
      const call = { timeoutMs, isFifo: true, onEnd: () => this.#takePermits(machine) };
      if (prng.happens(0.15)) return this.acquire(machine, `${SEMAPHORE}/0`, call);
      const permits = prng.happens(0.2) ? 2 : swarm.workload.permits;
      this.acquire(machine, SEMAPHORE, { ...call, permits, usesSession: true });
    });
  }

  /** Holds the pod's own lock for as long as it can, and acquires the inner lock repeatedly meanwhile. */
  #nest(machine: Machine): void {
    const { prng, counters } = this.#env;
    let isHeld = false;
    const acquireInner = (): void => {
      if (!isHeld) return;
      const onEnd = (): void => this.#whenRunning(machine, acquireInner);
      this.acquire(machine, INNER_LOCK, { onGranted: () => (counters.nestedLockGranted += 1), onEnd });
    };
    this.#whenRunning(machine, () =>
      this.#call(machine, {
        lock: `orders/${machine.position}`,
        usesSession: prng.happens(0.75),
        isFifo: prng.happens(0.5),
        timeoutMs: null,
        workMs: null,
        onGranted: () => {
          isHeld = true;
          acquireInner();
        },
        onEnd: () => {
          isHeld = false;
          this.#nest(machine);
        },
      }),
    );
  }

  /** A short pause also keeps a client that is refused immediately from spinning. */
  #whenRunning(machine: Machine, action: () => void): void {
    const { paceMs } = this.#env.swarm;
    this.#later(machine.running ? paceMs / 20 : paceMs, () => {
      if (machine.running) action();
      else this.#whenRunning(machine, action);
    });
  }

  #loadedMachine(): Machine | undefined {
    const { prng, machines } = this.#env;
    const loaded = machines.filter((machine) => machine.running && isLoaded(machine, this.#env));
    return (prng.happens(0.3) ? loaded.find(({ leads }) => leads) : undefined) ?? prng.pickOrUndefined(loaded);
  }

  /** The callbacks run in events of their own, and only until the load stops. */
  #call(machine: Machine, call: LockCall): void {
    const generation = this.#generation;
    const defer = (callback?: () => void): void => {
      if (callback !== undefined && generation === this.#generation) this.#later(0, callback);
    };
    this.#calls += 1;
    const user: LockUser = new LockUser(machine, this.#env, `call-${this.#calls}`, {
      ...call,
      onGranted: () => defer(call.onGranted),
      onEnd: () => {
        this.#users.delete(user);
        defer(call.onEnd);
      },
    });
    this.#users.add(user);
    user.runOnce();
  }

  #later(delayMs: number, action: () => void): void {
    const generation = this.#generation;
    this.#env.scheduler.after(delayMs, () => {
      if (generation === this.#generation) action();
    });
  }
}
