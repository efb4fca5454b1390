/**
 * The application's side of named locks (src/ports/named-locks.ts).
 *
 * The change counter of a lock rises whenever one of this pod's processes would hear something else of it. All locks
 * share one count, which begins as that of `/leader` does, so that no index comes twice.
 */
import { TenureError } from "../../base/errors.ts";
import { type FencingToken, type Member, type MonotonicMs, type Now, term, type Term } from "../../base/types.ts";
import { majoritySize } from "../../lease/majority.ts";
import type { LockStatus, ShareStatus } from "../../lock-protocol/effect.ts";
import { readShareName } from "../../lock-protocol/name.ts";
import type { Application, Reason } from "../../ports/application.ts";
import type {
  LockResponse,
  LockNotification,
  LockRequest,
  LockReason,
  LockListResponse,
  NamedLocks,
  ShareResponse,
  ShareReason,
} from "../../ports/named-locks.ts";
import { MIN_REVISION_LOCKS, MIN_REVISION_SHARES } from "../../ports/transport.ts";
import type { TenureNode } from "../node.ts";
import { type CapacityLimits, capacityLimits } from "../options.ts";
import type { PendingRequests } from "../named-locks/pending-requests.ts";

const MS_PER_SECOND = 1_000;

/** These last for longer than anybody waits for an answer. */
const SETTLED: ReadonlySet<string> = new Set(["ineligible", "draining", "old-version"]);

type Listener = (news: LockNotification) => void;

export class NodeLocks implements NamedLocks {
  readonly #node: TenureNode;
  readonly #asks: PendingRequests;
  readonly #limits: CapacityLimits;
  readonly #application: Pick<Application, "standing">;
  /** Of each lock, with the process that waits. */
  readonly #listeners = new Map<string, Map<Listener, string>>();
  /** The one that has changed last comes last, with the largest index. */
  readonly #indexes = new Map<string, number>();
  /** Of locks that have no index of their own any more, or not yet. */
  #oldIndex: number;
  #count: number;
  /** Locks whose listeners are to be told. */
  #pendingNotifications = new Map<string, "change" | "answer">();
  /** What is said of a lock of which nothing is known. */
  #reason: LockReason = "starting";

  constructor(node: TenureNode, application: Pick<Application, "standing">) {
    this.#node = node;
    this.#asks = node.pod.lockRequests;
    this.#limits = capacityLimits(node.options);
    this.#application = application;
    this.#count = Math.max(0, Math.floor(node.options.clock.wallSeconds() * MS_PER_SECOND));
    this.#oldIndex = this.#count;
    this.#asks.subscribe((names, news) => {
      if (news === "change") this.#change(names);
      else for (const name of names) this.#scheduleNotify(name, news);
    });
    node.onChange((now) => this.#lookAtGroup(now));
  }

  ask(question: LockRequest): { readonly answer: LockResponse; readonly isAnswered: boolean } {
    const { name, client } = question;
    // One reading for all of it, because each costs a system call.
    const now = this.#node.options.clock.now();
    this.#noteAsk(question, now);
    const { driver: room } = this.#asks;
    const [process, asker] = [client ?? "", askerOf(question)];
    const standing = room?.issueStatus(name, process, now) ?? null;
    const { isAnswered = false, reason } = (asker === process ? standing : room?.issueStatus(name, asker, now)) ?? {};
    if (reason === "too-many-locks") this.#refuse(question);
    const answer = this.#answer(name, standing, now);
    return { answer, isAnswered: isAnswered || SETTLED.has(answer.reason) };
  }

  share(question: LockRequest): { readonly answer: ShareResponse; readonly isAnswered: boolean } {
    const { name, client } = question;
    const { name: self, group, clock } = this.#node.options;
    const now = clock.now();
    this.#noteAsk(question, now);
    const standing = this.#asks.driver?.issueShareStatus(name, client ?? "", now) ?? null;
    if (standing?.reason === "too-many-locks") this.#refuse(question);
    const { locks = [], remainingMs = 0, deadline = null, isAnswered = false } = standing ?? {};
    const reason = this.#shareReasonOf(standing, now);
    const time = { remainingMs, deadlineMonotonicNs: this.#nsOf(deadline) };
    const answer = { locks, self, group, term: this.#termAt(now), ...time, reason, index: this.#indexOf(name) };
    return { answer, isAnswered: isAnswered || SETTLED.has(reason) };
  }

  connects(client: string): () => void {
    return this.#asks.connects(client);
  }

  waits(question: LockRequest, tell: Listener): () => void {
    const { name, client } = question;
    const isOver = this.#asks.waits(name, askerOf(question));
    const isOverForProcess = client === null ? null : this.#asks.processes.trackWait(client);
    const listeners = this.#listeners.get(name) ?? new Map<Listener, string>();
    this.#listeners.set(name, listeners.set(tell, askerOf(question)));
    return () => {
      isOver();
      isOverForProcess?.();
      listeners.delete(tell);
      if (listeners.size === 0) this.#listeners.delete(name);
    };
  }

  suspend(question: LockRequest): void {
    this.#asks.suspend(question.name, askerOf(question));
  }

  leave(question: LockRequest): void {
    const [{ name }, asker] = [question, askerOf(question)];
    if (this.#asks.isPending(name, asker)) return;
    this.#asks.suspend(name, asker);
    this.#asks.cancel(name, asker);
  }

  resign(name: string, client: string | null, token: FencingToken | null, keepMs: number): void {
    const hold = this.#asks.driver?.holdOf(name) ?? null;
    if (hold?.client !== (client ?? "")) {
      throw new TenureError("not_holder", `this client does not hold the lock "${name}"`);
    }
    if (token !== null && token !== hold.token) {
      throw new TenureError(
        "not_holder",
        `this client holds the lock "${name}" with token ${hold.token}, not ${token}`,
      );
    }
    this.#asks.release(hold, keepMs);
  }

  list(): LockListResponse {
    const { group, name: self, clock } = this.#node.options;
    const now = clock.now();
    const { driver: room } = this.#asks;
    const holds = room?.holds ?? [];
    const table = room?.table(now) ?? null;
    const core = this.#node.replica?.core;
    const leader = core?.members.find(({ id }) => id === core.lockView(now).leader)?.name ?? null;
    const held = new Set(holds.map(({ askedAs, client }) => `${client} ${askedAs}`));
    return {
      group,
      self,
      leader,
      held: holds.map(({ name, token, client }) => ({ name, token, client: nameOf(client) })),
      waiting: [...this.#asks.all]
        .filter(({ name, client, wants }) => wants === "lock" && !held.has(`${client} ${name}`))
        .map(({ name, client, since }) => {
          const what = readShareName(name)?.set ?? name;
          return { name: what, client: nameOf(client), waitedMs: Math.round(now.monotonicMs - since) };
        }),
      locks:
        table?.map(({ name, holder, keptMs, waiting }) => ({
          name,
          holder: holder?.name ?? null,
          token: holder?.token ?? null,
          keptMs: Math.round(keptMs),
          waiting: waiting.map((each) => ({ name: each.name, waitedMs: Math.round(each.waitedMs) })),
        })) ?? null,
    };
  }

  #answer(name: string, standing: LockStatus | null, now: Now): LockResponse {
    const { name: self, group } = this.#node.options;
    const { isLeader = false, holder = null, token = null, remainingMs = 0, deadline = null } = standing ?? {};
    return {
      isLeader,
      name: isLeader ? self : holder,
      self,
      group,
      token,
      term: this.#termAt(now),
      remainingMs,
      deadlineMonotonicNs: this.#nsOf(deadline),
      reason: this.#reasonOf(standing, now),
      index: this.#indexOf(name),
      client: nameOf(standing?.client ?? ""),
    };
  }

  #termAt(now: Now): Term {
    return this.#node.replica?.core.lockView(now).term ?? term(0);
  }

  #noteAsk(question: LockRequest, now: Now): void {
    const { name, client, wants } = question;
    const [asks, asker] = [this.#asks, askerOf(question)];
    const { maxLockRequests } = this.#limits;
    if (asks.size >= maxLockRequests && !asks.has(name, asker)) throw podIsFull(maxLockRequests);
    if (client !== null) asks.processes.touch(client);
    asks.add(name, asker, wants, now);
  }

  /** A refusal ends the request, so that the client's next one is sent to the leader again. */
  #refuse(question: LockRequest): never {
    this.#asks.cancel(question.name, askerOf(question));
    throw groupIsFull(this.#limits.maxLocks);
  }

  #nsOf(deadline: MonotonicMs | null): string | null {
    return deadline === null ? null : this.#node.options.clock.toMonotonicNs(deadline).toString();
  }

  #indexOf(name: string): number {
    return this.#indexes.get(name) ?? this.#oldIndex;
  }

  #shareReasonOf(standing: ShareStatus | null, now: Now): ShareReason {
    switch (standing?.reason) {
      case undefined:
      case "unknown":
      case "too-many-locks":
        return this.#whyUnknown(now, MIN_REVISION_SHARES);
      case "ineligible":
        return this.#node.pod.stopping ? "draining" : "ineligible";
      default:
        return standing?.reason ?? "starting";
    }
  }

  #reasonOf(standing: LockStatus | null, now: Now): LockReason {
    switch (standing?.reason) {
      case undefined:
      case "unknown":
      case "too-many-locks":
        return this.#whyUnknown(now);
      case "ineligible":
        return this.#node.pod.stopping ? "draining" : "ineligible";
      default:
        return standing?.reason ?? "starting";
    }
  }

  /** Nobody could say who has a lock. @param revision what the leader must know, see the transport */
  #whyUnknown(now: Now, revision = MIN_REVISION_LOCKS): Reason | "old-version" {
    const { reason } = this.#application.standing(now);
    const isGroupWell = reason === "holder" || reason === "other-process" || reason === "follower";
    if (!isGroupWell) return reason;
    return this.#isOld(revision, now) ? "old-version" : "waiting";
  }

  /** Most voters run a version without named locks, or the leader does not know what it must. */
  #isOld(revision: number, now: Now): boolean {
    const { replica: life, self, peers } = this.#node;
    if (life === null) return false;
    const { voters } = life.core.configuration;
    const { leader } = life.core.lockView(now);
    const areOld = (known: number): readonly Member[] =>
      voters.filter((voter) => voter.id !== self?.id && !peers.knows(known, voter));
    const withLocks = voters.length - areOld(MIN_REVISION_LOCKS).length;
    return withLocks < majoritySize(voters.length) || areOld(revision).some(({ id }) => id === leader);
  }

  #lookAtGroup(now?: Now): void {
    if (this.#listeners.size === 0) return;
    const reason = this.#whyUnknown(now ?? this.#node.options.clock.now());
    if (reason === this.#reason) return;
    this.#reason = reason;
    this.#change([...this.#listeners.keys()]);
  }

  #change(names: readonly string[]): void {
    for (const name of names) {
      this.#count += 1;
      this.#indexes.delete(name);
      this.#indexes.set(name, this.#count);
      this.#scheduleNotify(name, "change");
    }
    const { maxLockRequests } = this.#limits;
    // Evicted in bulk, because each new iterator has to skip the deleted entries at the front of a Map.
    if (this.#indexes.size <= 1.5 * maxLockRequests) return;
    for (const [name, index] of this.#indexes) {
      if (this.#indexes.size <= maxLockRequests) return;
      this.#indexes.delete(name);
      this.#oldIndex = index;
    }
  }

  /** Not within the call, so that an answer and its index belong together. */
  #scheduleNotify(name: string, news: "change" | "answer"): void {
    if (!this.#listeners.has(name)) return;
    this.#pendingNotifications.set(name, news === "change" ? news : (this.#pendingNotifications.get(name) ?? news));
    if (this.#pendingNotifications.size > 1) return;
    queueMicrotask(() => {
      const all = this.#pendingNotifications;
      this.#pendingNotifications = new Map();
      for (const [each, what] of all) this.#notify(each, what);
    });
  }

  #notify(name: string, news: "change" | "answer"): void {
    const { driver: room } = this.#asks;
    const holder = room?.holdOf(name)?.client ?? null;
    const toOthers = room?.isRefused(name) === true ? "refusal" : news;
    for (const [listener, asker] of this.#listeners.get(name) ?? []) listener(asker === holder ? "turn" : toOthers);
  }
}

/** Who only looks is another one than who waits: to look costs nobody its place. */
function askerOf({ name, client, wants }: LockRequest): string {
  return wants === "look" && readShareName(name) === null ? `?${client ?? ""}` : (client ?? "");
}

function nameOf(client: string): string | null {
  return client === "" ? null : client;
}

function groupIsFull(maxLocks: number): TenureError {
  const message = `the request would exceed the limit of ${maxLocks} locks per group; retry after locks are released`;
  return new TenureError("too_many_locks", message);
}

function podIsFull(maxLockRequests: number): TenureError {
  const message = `the clients of this pod already hold or wait for ${maxLockRequests} locks, the limit per pod`;
  return new TenureError("too_many_locks", `${message}; retry after locks are released`);
}
