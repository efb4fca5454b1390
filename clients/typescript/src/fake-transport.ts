/** The in-memory transport behind `FakeSidecar`. Its grants do not expire, so tests need no renewals. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { Grant, type GrantOwner } from "./grant.ts";
import type { Job, LockRequest, RequestListener, RequestSpec, Transport } from "./transport.ts";

/** Undefined is the default lock. */
type LockName = string | undefined;

interface Waiter {
  readonly spec: RequestSpec;
  readonly listener: RequestListener;
  readonly owner: GrantOwner;
}

interface JobRecord {
  readonly dueTimes: Set<number>;
  keptUntil: number;
}

const LEASE_MS = 4_000;

export class FakeTransport implements Transport {
  readonly isFake = true;
  readonly holders = new Map<LockName, Grant>();
  /** Whether a lock or set is denied. A setting for one lock overrides that of its set. */
  readonly #denials = new Map<LockName, boolean>();
  readonly #queues = new Map<LockName, Set<Waiter>>();
  readonly #jobs = new Map<LockName, JobRecord>();
  #lastToken = 0;

  open(spec: RequestSpec, listener: RequestListener): LockRequest {
    const { name, of } = spec;
    const names = of === undefined ? [name] : Array.from({ length: of }, (_, partition) => `${name}/${partition}`);
    let acceptsMore = true;
    const owner: GrantOwner = {
      renew: () => {},
      abandon: (grant) => this.#expire(grant),
      release: async (grant) => {
        this.#free(grant);
        // A function that returns immediately would otherwise be called again without ever yielding to the test.
        await nextTurn();
        if (acceptsMore) this.#enqueue(grant.name, waiter);
      },
    };
    const waiter = { spec, listener, owner };
    const leaveQueues = (): void => {
      acceptsMore = false;
      for (const each of names) this.#queues.get(each)?.delete(waiter);
    };
    // Like a real transport, the fake delivers no event before `open` has returned.
    void Promise.resolve().then(() => acceptsMore && names.forEach((each) => this.#enqueue(each, waiter)));
    return {
      outage: null,
      jobTimeoutMs: Infinity,
      renew: () => {},
      unref: () => {},
      declineMore: leaveQueues,
      close: () => {
        leaveQueues();
        for (const grant of names.map((each) => this.holders.get(each))) if (grant?.owner === owner) this.#free(grant);
        return Promise.resolve();
      },
    };
  }

  setDenied(name: LockName, isDenied: boolean): void {
    for (const other of this.#denials.keys()) if (belongsTo(other, name)) this.#denials.delete(other);
    this.#denials.set(name, isDenied);
    for (const queued of this.#queues.keys()) this.#grantNext(queued);
  }

  revoke(name: LockName): void {
    // Expiring a grant can add its successor to the map, so the grants are selected first.
    const grants = [...this.holders.values()].filter((grant) => belongsTo(grant.name, name));
    for (const grant of grants) this.#expire(grant);
  }

  #enqueue(name: LockName, waiter: Waiter): void {
    const { spec, listener } = waiter;
    const isQueued = spec.isTry !== true && spec.job === undefined;
    if (!this.#isAvailable(name)) {
      const isHeldHere = this.holders.has(name);
      const status = {
        holder: isHeldHere ? "this-pod" : "other-pod",
        reason: isHeldHere ? "other-process" : "follower",
      };
      if (!isQueued) return listener.denied(status);
      listener.waiting(status);
    } else if (spec.job !== undefined && !this.#recordRun(spec.job.name ?? name, spec.job)) {
      return listener.denied({ holder: null, reason: "already-ran" });
    }
    this.#queues.set(name, (this.#queues.get(name) ?? new Set<Waiter>()).add(waiter));
    this.#grantNext(name);
  }

  #grantNext(name: LockName): void {
    const queue = this.#queues.get(name);
    const [waiter] = queue ?? [];
    if (waiter === undefined) return void this.#queues.delete(name);
    if (!this.#isAvailable(name)) return;
    queue?.delete(waiter);
    this.#lastToken += 1;
    const grant = new Grant(waiter.owner, name, this.#lastToken, waiter.spec.stopMs, LEASE_MS);
    grant.extend(Infinity);
    this.holders.set(name, grant);
    waiter.listener.granted(grant);
  }

  #isAvailable(name: LockName): boolean {
    return !this.holders.has(name) && (this.#denials.get(name) ?? this.#denials.get(setOf(name))) !== true;
  }

  /** Returns false if the run is a duplicate. */
  #recordRun(name: LockName, { dueAt, calledAt, keepMs }: Job): boolean {
    const record = this.#jobs.get(name) ?? { dueTimes: new Set(), keptUntil: -Infinity };
    if (dueAt === undefined ? calledAt < record.keptUntil : record.dueTimes.has(dueAt)) return false;
    if (dueAt !== undefined) record.dueTimes.add(dueAt);
    record.keptUntil = calledAt + keepMs;
    this.#jobs.set(name, record);
    return true;
  }

  #expire(grant: Grant): void {
    grant.deadlineMs = -Infinity;
    grant.lose();
    this.#free(grant);
  }

  #free(grant: Grant): void {
    if (this.holders.get(grant.name) !== grant) return;
    this.holders.delete(grant.name);
    this.#grantNext(grant.name);
  }
}

/** Returns the name of the share or semaphore for a name such as `orders/5`, and any other name unchanged. */
function setOf(name: LockName): LockName {
  return name?.replace(/\/\d+$/u, "");
}

function belongsTo(lock: LockName, lockOrSet: LockName): boolean {
  return lock === lockOrSet || setOf(lock) === lockOrSet;
}
