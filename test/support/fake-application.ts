/**
 * An `Application` with its `Overview` that answers as a test says. As in the real one, `leader()` is computed at each
 * call, and past the deadline it says no.
 */
import { TenureError } from "../../src/base/errors.ts";
import { fencingToken, memberId, term } from "../../src/base/types.ts";
import type {
  Application,
  ClusterResponse,
  HistoryResponse,
  LeaderResponse,
  Overview,
  PastTenure,
  Reason,
} from "../../src/ports/application.ts";

export interface FakeApplication extends Application, Overview {
  /** Holds the lock for `remainingMs` from now; a change. Default: a minute. */
  hold(token: number, remainingMs?: number): void;
  /** Holds no lock, and knows this holder; a change. */
  follow(holder: string | null, reason?: Reason): void;
  /** Prolongs the lease; no change of the index. */
  renew(remainingMs: number): void;
  /** From now on every question and order fails with this; null ends it. */
  breakWith(error: Error | null): void;
  /** Notifies the listeners without a change. */
  notify(): void;
  /** Called for each resignation instead of the usual answer. */
  onResign(handler: (to: string | null, token: number | null) => Promise<void>): void;
  /** The same for each transfer; by default, a transfer resigns. */
  onTransfer(handler: (to: string | null) => Promise<void>): void;
  /** How many listeners there are. */
  listeners(): number;
  /** How often `leader()` was asked. */
  asked(): number;
  /** What the API said of processes: `worker connects`, `worker asks`, `worker waits`, and their ends. */
  readonly heard: readonly string[];
}

const NAMES = ["app-0", "app-1", "app-2"];
const SELF = "app-1";

export function createFakeApplication(): FakeApplication {
  const listeners = new Set<() => void>();
  const heard: string[] = [];
  const hear = (client: string | null, begins: string, ends: string): (() => void) => {
    heard.push(`${client ?? "somebody"} ${begins}`);
    return () => void heard.push(`${client ?? "somebody"} ${ends}`);
  };
  let index = 0;
  let asked = 0;
  let token: number | null = null;
  let deadlineMs = 0;
  let holder: string | null = null;
  let reason: Reason = "starting";
  let eligible = true;
  let broken: Error | null = null;
  let resign = async (to: string | null, _token: number | null): Promise<void> => {
    if (token === null) throw new TenureError("not_holder", `${SELF} does not hold the lock`);
    if (to !== null && !NAMES.includes(to)) throw new TenureError("unknown_target", `${to} is no voter of the group`);
    change(() => {
      token = null;
      holder = to;
      reason = "follower";
    });
  };
  let transfer: ((to: string | null) => Promise<void>) | null = null;
  const notify = (): void => {
    for (const listener of listeners) listener();
  };
  const change = (apply: () => void): void => {
    apply();
    index += 1;
    notify();
  };
  const check = (): void => {
    if (broken !== null) throw broken;
  };
  const answer = (): LeaderResponse => {
    const nowMs = performance.now();
    const isLeader = token !== null && nowMs < deadlineMs;
    return {
      isLeader,
      name: holder,
      self: SELF,
      group: "app",
      token: isLeader && token !== null ? fencingToken(token) : null,
      term: term(12),
      remainingMs: isLeader ? Math.floor(deadlineMs - nowMs) : 0,
      deadlineMonotonicNs: isLeader ? String(process.hrtime.bigint() + msToNs(deadlineMs - nowMs)) : null,
      reason,
      index,
      client: null,
    };
  };
  return {
    leader(client = null) {
      asked += 1;
      heard.push(`${client ?? "somebody"} asks`);
      check();
      return answer();
    },
    standing: answer,
    ready: () => false,
    connects: (client) => hear(client, "connects", "has left"),
    waits: (client) => hear(client, "waits", "waits no more"),
    heard,
    onChange(listener) {
      listeners.add(listener);
      return () => {
        listeners.delete(listener);
      };
    },
    async resign(to, given) {
      check();
      await resign(to, given);
    },
    async transfer(to) {
      check();
      await (transfer?.(to) ?? resign(to, null));
    },
    async setEligible(wanted) {
      await Promise.resolve();
      check();
      change(() => {
        eligible = wanted;
        if (!wanted) reason = "ineligible";
      });
    },
    eligible() {
      check();
      return eligible;
    },
    cluster() {
      check();
      return clusterAnswer(answer());
    },
    history() {
      check();
      return historyAnswer();
    },
    hold: (newToken, remainingMs = 60_000) =>
      change(() => {
        token = newToken;
        deadlineMs = performance.now() + remainingMs;
        holder = SELF;
        reason = "holder";
      }),
    follow: (newHolder, newReason = "follower") =>
      change(() => {
        token = null;
        holder = newHolder;
        reason = newReason;
      }),
    renew(remainingMs) {
      deadlineMs = performance.now() + remainingMs;
    },
    notify,
    breakWith(error) {
      broken = error;
    },
    onResign(handler) {
      resign = handler;
    },
    onTransfer(handler) {
      transfer = handler;
    },
    listeners: () => listeners.size,
    asked: () => asked,
  };
}

function msToNs(durationMs: number): bigint {
  return BigInt(Math.floor(durationMs * 1_000_000));
}

function idOf(name: string): ReturnType<typeof memberId> {
  return memberId(Buffer.from(name.padEnd(16, "_")).toString("hex"));
}

function clusterAnswer(standing: LeaderResponse): ClusterResponse {
  const { self, group, name: holder } = standing;
  return {
    group,
    groupId: "00112233445566778899aabbccddeeff",
    self,
    term: term(12),
    leader: holder,
    holder,
    holderForMs: holder === null ? null : 3_723_000,
    commitIndex: 41,
    lastIndex: 42,
    tokenBase: 251_301_442_093_016,
    leaseDurationMs: 2_000,
    groupLease: { leftMs: 287_000, trouble: null },
    trouble: holder === null ? "no majority of the voters is connected" : null,
    standing,
    members: NAMES.map((name) => ({
      name,
      id: idOf(name),
      role: name === holder ? ("leader" as const) : ("follower" as const),
      voter: true,
      self: name === self,
      connected: name !== "app-2",
      lastContactMs: name === "app-2" ? null : 17,
      version: name === "app-2" ? null : "0.1.0",
      matchIndex: holder === self ? 41 : null,
      eligible: name === "app-2" ? null : true,
    })),
  };
}

function historyAnswer(): HistoryResponse {
  const past = (name: string, token: number, end: PastTenure["end"], firstSeenMs: number | null) => ({
    name,
    id: idOf(name),
    token: fencingToken(token),
    term: term(12),
    end,
    firstSeenMs,
    lastSeenMs: firstSeenMs === null ? null : 17,
  });
  return {
    group: "app",
    tenures: [
      past("app-1", 251_301_442_093_057, "current", 3_723_017),
      past("app-0", 251_301_442_093_020, "released", null),
    ],
  };
}
