/**
 * A fake `Application` and `Overview` whose state the test controls. As in production, `leader()` is evaluated on each
 * call and denies leadership after the deadline.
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
import type { ProgramReports } from "../../src/features/programs/api.ts";
import type { JobListResponse } from "../../src/features/jobs/api.ts";
import { HANG_TIMEOUT_MS } from "./timeout.ts";

export interface FakeApplication extends Application, Overview, ProgramReports {
  jobs(): JobListResponse;
  /** Becomes the holder for `remainingMs`, by default longer than a test takes, and increments the index. */
  hold(token: number, remainingMs?: number): void;
  /** Becomes a follower of `holder` and increments the index. */
  follow(holder: string | null, reason?: Reason): void;
  /** Extends the lease without changing the index. */
  renew(remainingMs: number): void;
  /** Makes every query and command fail with this error; null restores normal behavior. */
  failWith(error: Error | null): void;
  /** Notifies the listeners without a change. */
  notify(): void;
  /** Replaces the default handling of resignations. */
  onResign(handler: (to: string | null, token: number | null) => Promise<void>): void;
  /** Replaces the default handling of transfers, which is to resign. */
  onTransfer(handler: (to: string | null) => Promise<void>): void;
  /** The number of subscribed listeners. */
  listeners(): number;
  /** The number of calls to `leader()`. */
  leaderCalls(): number;
  /** A log of the client activity that the API reported: connections, requests, waits, and their ends. */
  readonly calls: readonly string[];
}

const NAMES = ["app-0", "app-1", "app-2"];
const SELF = "app-1";
/** The client that `isHolder` reports while this pod leads. */
export const OWNER = "owner";
/** The token of any holder other than this pod. */
const OTHER_TOKEN = 5;

export function createFakeApplication(): FakeApplication {
  const listeners = new Set<() => void>();
  const calls: string[] = [];
  const record = (client: string | null, begins: string, ends: string): (() => void) => {
    calls.push(`${client ?? "anonymous"} ${begins}`);
    return () => void calls.push(`${client ?? "anonymous"} ${ends}`);
  };
  let index = 0;
  let leaderCalls = 0;
  let token: number | null = null;
  let deadlineMs = 0;
  let holder: string | null = null;
  let reason: Reason = "starting";
  let eligible = true;
  let priority = 0;
  let failure: Error | null = null;
  let resign = async (to: string | null, _token: number | null): Promise<void> => {
    if (token === null) throw new TenureError("not_holder", `${SELF} does not hold the lock`);
    if (to !== null && !NAMES.includes(to))
      throw new TenureError("unknown_target", `${to} is not a voter of the group`);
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
    if (failure !== null) throw failure;
  };
  const response = (): LeaderResponse => {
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
      leaseMs: 1_636,
      address: holder === null ? null : `10.0.0.${NAMES.indexOf(holder) + 1}`,
    };
  };
  return {
    leader(client = null, terms) {
      leaderCalls += 1;
      calls.push(`${client ?? "anonymous"} polls`);
      if (terms?.acceptsStretch === true) calls.push("accepts a stretch");
      if (terms?.isContinuous === true) calls.push("renews continuously");
      if (terms?.ignoresDeadline === true) calls.push("ignores the deadline");
      check();
      return response();
    },
    status: response,
    holder() {
      check();
      const { name, address, self, group } = response();
      return { name, address, token: name === null ? null : fencingToken(token ?? OTHER_TOKEN), self, group, index };
    },
    fail(given) {
      check();
      if (given !== token) throw new TenureError("not_holder", `token ${given} is not held`);
      calls.push("reports a failure");
    },
    extend(given, acceptsStretch) {
      check();
      if (given !== token) throw new TenureError("not_holder", `token ${given} is not being drained`);
      calls.push(acceptsStretch ? "extends with a stretch" : "extends");
      return { remainingMs: 1_500, deadlineMonotonicNs: "193847561234567", drainRemainingMs: 9_000 };
    },
    ready: () => false,
    trackConnection: (client) => record(client, "connects", "disconnects"),
    isHolder: (client) => token !== null && client === OWNER,
    trackWait(client) {
      const end = record(client, "waits", "stops waiting");
      return (isAnswered = false) => {
        end();
        if (client !== null && !isAnswered) calls.push(`${client} aborts`);
      };
    },
    calls,
    onChange(listener) {
      listeners.add(listener);
      return () => {
        listeners.delete(listener);
      };
    },
    onRenewal: () => () => undefined,
    startStopwatch() {
      const startMs = performance.now();
      return () => Math.floor(performance.now() - startMs);
    },
    async resign(to, given, isExpiring, hasFailed) {
      if (hasFailed === true) calls.push("resigns after a failure");
      if (isExpiring === true) calls.push("resigns an expiring lock");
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
    setPriority(wanted) {
      check();
      priority = wanted ?? 0;
    },
    priority() {
      check();
      return priority;
    },
    reportProgram(report) {
      check();
      if (report.token !== token) throw new TenureError("not_holder", `${SELF} has not held token ${report.token}`);
      calls.push(`reports ${JSON.stringify(report)}`);
    },
    reportWorkload(name) {
      check();
      calls.push(`reports the workload ${name}`);
    },
    reportRelay(report) {
      check();
      calls.push(`reports ${JSON.stringify(report)}`);
    },
    eligible() {
      check();
      return eligible;
    },
    cluster() {
      check();
      return clusterResponse(response());
    },
    history() {
      check();
      return historyResponse();
    },
    jobs() {
      check();
      const midnight = Date.UTC(2026, 0, 1);
      const now = midnight + 3 * 3_600_000;
      const kept = { outcome: null, durationMs: null };
      const failed = { outcome: "failed", durationMs: 95_000 } as const;
      const jobs = [
        { name: "files/17", pod: "app-0", startedAt: now - 60_000, dueAt: null, keepUntil: now + 540_000, ...kept },
        { name: "nightly-report", pod: "app-2", startedAt: midnight, dueAt: midnight, keepUntil: null, ...failed },
      ];
      return { group: "app", self: SELF, now, jobs };
    },
    hold: (newToken, remainingMs = HANG_TIMEOUT_MS) =>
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
    failWith(error) {
      failure = error;
    },
    onResign(handler) {
      resign = handler;
    },
    onTransfer(handler) {
      transfer = handler;
    },
    listeners: () => listeners.size,
    leaderCalls: () => leaderCalls,
  };
}

function msToNs(durationMs: number): bigint {
  return BigInt(Math.floor(durationMs * 1_000_000));
}

function idOf(name: string): ReturnType<typeof memberId> {
  return memberId(Buffer.from(name.padEnd(16, "_")).toString("hex"));
}

function clusterResponse(status: LeaderResponse): ClusterResponse {
  const { self, group, name: holder } = status;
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
    currentLeaseDurationMs: 2_000,
    maxLeaseDurationMs: 8_000,
    groupLease: {
      leftMs: 287_000,
      trouble: null,
      wholeMs: null,
      bootstrap: null,
      recoveryTickets: [],
      expectedRecoveryTickets: 0,
    },
    wait: null,
    faults: [],
    trouble: holder === null ? "no quorum of voters is reachable" : null,
    standing: status,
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
      wantsLeadership: null,
      locksOnly: null,
      priority: null,
      address: null,
      node: null,
      zone: null,
    })),
  };
}

function historyResponse(): HistoryResponse {
  const past = (name: string, token: number, end: PastTenure["end"], firstSeenMs: number | null) => ({
    name,
    id: idOf(name),
    token: fencingToken(token),
    term: term(12),
    end,
    cause: null,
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
