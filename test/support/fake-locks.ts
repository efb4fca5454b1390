/** `NamedLocks` of one pod without a group: a lock goes to the process that asks first, and others wait. */
import { TenureError } from "../../src/base/errors.ts";
import { fencingToken, term } from "../../src/base/types.ts";
import type {
  LockResponse,
  LockNotification,
  LockRequest,
  LockReason,
  NamedLocks,
  ShareReason,
} from "../../src/ports/named-locks.ts";

export interface FakeLocks extends NamedLocks {
  /** Nobody can say who has a lock, for this reason; null: somebody can. */
  knowNothing(why: LockReason | null): void;
  /** From now on every question fails with this; null ends it. */
  breakWith(error: Error | null): void;
  /** Another pod has the lock; null: it has given it back. */
  giveTo(name: string, pod: string | null): void;
  /** What the API said of processes. */
  readonly heard: readonly string[];
}

interface Lock {
  holder: { readonly pod: string; readonly client: string | null; readonly token: number } | null;
  index: number;
  readonly line: (string | null)[];
  readonly listeners: Map<(news: LockNotification) => void, string | null>;
}

const SELF = "app-1";
const HELD_MS = 4_000;

export function createFakeLocks(): FakeLocks {
  const locks = new Map<string, Lock>();
  const heard: string[] = [];
  let tokens = 70;
  let unknown: LockReason | null = null;
  let broken: Error | null = null;
  const find = (name: string): Lock => {
    const lock = locks.get(name) ?? { holder: null, index: 1, line: [], listeners: new Map() };
    locks.set(name, lock);
    return lock;
  };
  const tell = ({ holder, listeners }: Lock): void => {
    for (const [listener, client] of listeners) {
      const hasIt = holder?.pod === SELF && holder.client === client;
      queueMicrotask(() => listener(hasIt ? "turn" : "change"));
    }
  };
  const give = (lock: Lock, pod: string | null, client: string | null = null): void => {
    lock.holder = pod === null ? null : { pod, client, token: (tokens += 1) };
    if (pod === null && lock.line.length > 0) return give(lock, SELF, lock.line.shift() ?? null);
    lock.index += 1;
    tell(lock);
  };
  const answer = (lock: Lock, client: string | null): LockResponse => {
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
    if (broken !== null) throw broken;
  };
  return {
    heard,
    ask({ name, client, wants }: LockRequest) {
      check();
      const lock = find(name);
      heard.push(`${client ?? "somebody"} ${wants === "lock" ? "asks for" : "looks at"} ${name}`);
      const isWaiting = lock.line.includes(client) || (lock.holder?.pod === SELF && lock.holder.client === client);
      if (wants === "lock" && !isWaiting) {
        lock.line.push(client);
        if (lock.holder === null && unknown === null) give(lock, null);
      }
      return { answer: answer(lock, client), isAnswered: unknown === null };
    },
    /** The first process that asks has one lock of the set, and nobody gets more. */
    share({ name, client }) {
      check();
      const [set = "", of = ""] = name.split("\n");
      const lock = find(name);
      heard.push(`${client ?? "somebody"} asks for ${set} of ${of}`);
      if (lock.holder === null && unknown === null) give(lock, SELF, client);
      const { token, remainingMs, deadlineMonotonicNs, index } = answer(lock, client);
      const reason: ShareReason = token === null ? "waiting" : "holder";
      const about = { self: SELF, group: "app", term: term(12), remainingMs, deadlineMonotonicNs, reason, index };
      const has = token === null ? [] : [{ name: `${set}0`, token, wanted: false }];
      return { answer: { locks: has, ...about }, isAnswered: unknown === null };
    },
    connects: () => () => undefined,
    waits({ name, client }, changed) {
      find(name).listeners.set(changed, client);
      return () => void find(name).listeners.delete(changed);
    },
    suspend({ name, client }) {
      heard.push(`${client ?? "somebody"} is suspended for ${name}`);
    },
    leave({ name, client }) {
      heard.push(`${client ?? "somebody"} leaves ${name}`);
      const { line } = find(name);
      if (line.includes(client)) line.splice(line.indexOf(client), 1);
    },
    resign(name, client, token, keepMs) {
      check();
      const lock = find(name);
      const isHis = lock.holder?.pod === SELF && lock.holder.client === client;
      if (!isHis || (token !== null && token !== lock.holder?.token)) {
        throw new TenureError("not_holder", `this process does not have the lock "${name}"`);
      }
      heard.push(`${client ?? "somebody"} gives back ${name}, kept for ${keepMs} ms`);
      give(lock, null);
    },
    list() {
      check();
      const held = [...locks].flatMap(([name, { holder }]) =>
        holder?.pod === SELF ? [{ name, token: fencingToken(holder.token), client: holder.client }] : [],
      );
      const all = [...locks].map(([name, { holder, line }]) => ({
        name,
        holder: holder?.pod ?? null,
        token: holder === null ? null : fencingToken(holder.token),
        keptMs: 0,
        waiting: line.length === 0 ? [] : [{ name: SELF, waitedMs: 1_000 }],
      }));
      return { group: "app", self: SELF, leader: SELF, held, waiting: [], locks: all };
    },
    knowNothing(why) {
      unknown = why;
      for (const lock of locks.values()) tell(lock);
    },
    breakWith(error) {
      broken = error;
    },
    giveTo: (name, pod) => give(find(name), pod),
  };
}
