/** A fake `NamedLocks` for one pod without a group. Locks are granted in request order. */
import { TenureError } from "../../src/base/errors.ts";
import { fencingToken, term } from "../../src/base/types.ts";
import type {
  LockResponse,
  LockNotification,
  LockRequest,
  LockReason,
  NamedLocks,
  ShareReason,
  ShareRequest,
} from "../../src/features/locks/api.ts";
import type { Sessions } from "../../src/features/locks/session/api.ts";

export interface FakeLocks extends NamedLocks, Sessions {
  /** Makes every holder unknown, with this reason; null restores normal behavior. */
  setUnknown(why: LockReason | null): void;
  /** Makes every request fail with this error; null restores normal behavior. */
  failWith(error: Error | null): void;
  /** Assigns the lock to another pod; null releases it. */
  assignTo(name: string, pod: string | null): void;
  /** A log of the client activity that the API reported. */
  readonly calls: readonly string[];
}

interface Lock {
  holder: { readonly pod: string; readonly client: string | null; readonly token: number } | null;
  index: number;
  readonly queue: (string | null)[];
  readonly listeners: Map<(notification: LockNotification) => void, string | null>;
}

const SELF = "app-1";
const HELD_MS = 4_000;

/** The fake treats a share as one lock with the name of its set. */
function nameOf(request: LockRequest | ShareRequest): string {
  return request.wants === "share" ? request.set : request.name;
}

export function createFakeLocks(): FakeLocks {
  const locks = new Map<string, Lock>();
  const calls: string[] = [];
  let tokens = 70;
  let unknown: LockReason | null = null;
  let failure: Error | null = null;
  const find = (name: string): Lock => {
    const lock = locks.get(name) ?? { holder: null, index: 1, queue: [], listeners: new Map() };
    locks.set(name, lock);
    return lock;
  };
  const notify = ({ holder, listeners }: Lock): void => {
    for (const [listener, client] of listeners) {
      const isGrantee = holder?.pod === SELF && holder.client === client;
      queueMicrotask(() => listener(isGrantee ? "grant" : "change"));
    }
  };
  const grant = (lock: Lock, pod: string | null, client: string | null = null): void => {
    lock.holder = pod === null ? null : { pod, client, token: (tokens += 1) };
    if (pod === null && lock.queue.length > 0) return grant(lock, SELF, lock.queue.shift() ?? null);
    lock.index += 1;
    notify(lock);
  };
  const responseFor = (lock: Lock, client: string | null): LockResponse => {
    const holder = unknown === null ? lock.holder : null;
    const isLeader = holder?.pod === SELF && holder.client === client;
    const reason = holder === null ? "free" : holder.pod === SELF ? "other-process" : "follower";
    return {
      isLeader,
      name: holder?.pod ?? null,
      self: SELF,
      group: "app",
      token: isLeader ? fencingToken(holder.token) : null,
      term: term(12),
      remainingMs: isLeader ? HELD_MS : 0,
      deadlineMonotonicNs: isLeader ? String(process.hrtime.bigint() + BigInt(HELD_MS) * 1_000_000n) : null,
      reason: isLeader ? "holder" : (unknown ?? reason),
      index: lock.index,
      client: holder?.pod === SELF ? holder.client : null,
    };
  };
  const check = (): void => {
    if (failure !== null) throw failure;
  };
  return {
    /** Logs each message, and responds to `renew` only. */
    openSession(client, send) {
      calls.push(`session ${client} opened`);
      send({ event: "hello", leaseMs: HELD_MS });
      return {
        receive(messages) {
          for (const message of messages) {
            calls.push(`session ${client} ${JSON.stringify(message)}`);
            if (message.op === "renew") send({ event: "renewed", at: message.at, ttlMs: 0 });
          }
        },
        close: () => void calls.push(`session ${client} closed`),
      };
    },
    calls,
    requestLock({ name, client, wants }: LockRequest) {
      check();
      const lock = find(name);
      calls.push(`${client ?? "anonymous"} ${wants === "lock" ? "requests" : "watches"} ${name}`);
      const isWaiting = lock.queue.includes(client) || (lock.holder?.pod === SELF && lock.holder.client === client);
      if (wants === "lock" && !isWaiting) {
        lock.queue.push(client);
        if (lock.holder === null && unknown === null) grant(lock, null);
      }
      return { response: responseFor(lock, client), isAnswered: unknown === null };
    },
    /** The first client to request a share gets one partition, and all others get none. */
    requestShare({ set, size, client }) {
      check();
      const lock = find(set);
      calls.push(`${client ?? "anonymous"} requests ${set}/ of ${size}`);
      if (lock.holder === null && unknown === null) grant(lock, SELF, client);
      const { token, remainingMs, deadlineMonotonicNs, index } = responseFor(lock, client);
      const reason: ShareReason = token === null ? "waiting" : "holder";
      const about = { self: SELF, group: "app", term: term(12), remainingMs, deadlineMonotonicNs, reason, index };
      const has = token === null ? [] : [{ name: `${set}/0`, token, wanted: false }];
      return { response: { locks: has, ...about }, isAnswered: unknown === null };
    },
    trackConnection: () => () => undefined,
    isHolder: (client) => [...locks.values()].some(({ holder }) => holder?.pod === SELF && holder.client === client),
    trackWait(request, changed) {
      const [name, { client }] = [nameOf(request), request];
      find(name).listeners.set(changed, client);
      return () => void find(name).listeners.delete(changed);
    },
    suspend(request) {
      const [name, { client }] = [nameOf(request), request];
      calls.push(`${client ?? "anonymous"} is suspended for ${name}`);
    },
    cancel(request) {
      const [name, { client }] = [nameOf(request), request];
      calls.push(`${client ?? "anonymous"} cancels ${name}`);
      const { queue } = find(name);
      if (queue.includes(client)) queue.splice(queue.indexOf(client), 1);
    },
    resign(name, client, token, keepMs) {
      check();
      const lock = find(name);
      const isHolder = lock.holder?.pod === SELF && lock.holder.client === client;
      if (!isHolder || (token !== null && token !== lock.holder?.token)) {
        throw new TenureError("not_holder", `this client does not hold the lock "${name}"`);
      }
      calls.push(`${client ?? "anonymous"} releases ${name}, kept for ${keepMs} ms`);
      grant(lock, null);
    },
    fail(name, token) {
      check();
      if (find(name).holder?.token !== token) throw new TenureError("not_holder", `token ${token} is not held`);
      calls.push(`reports a failure of ${name}`);
    },
    extend(name, token) {
      check();
      if (find(name).holder?.token !== token)
        throw new TenureError("not_holder", `token ${token} is not being drained`);
      return { remainingMs: HELD_MS, deadlineMonotonicNs: "193847561234567", drainRemainingMs: 9_000 };
    },
    list() {
      check();
      const held = [...locks].flatMap(([name, { holder }]) =>
        holder?.pod === SELF ? [{ name, token: fencingToken(holder.token), client: holder.client }] : [],
      );
      const all = [...locks].map(([name, { holder, queue }]) => ({
        name,
        holder: holder?.pod ?? null,
        token: holder === null ? null : fencingToken(holder.token),
        keptMs: 0,
        waiting: queue.length === 0 ? [] : [{ name: SELF, waitedMs: 1_000 }],
      }));
      return { group: "app", self: SELF, leader: SELF, held, waiting: [], locks: all };
    },
    setUnknown(why) {
      unknown = why;
      for (const lock of locks.values()) notify(lock);
    },
    failWith(error) {
      failure = error;
    },
    assignTo: (name, pod) => grant(find(name), pod),
  };
}
