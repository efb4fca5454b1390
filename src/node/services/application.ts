/**
 * The application's side of a node (src/ports/application.ts).
 *
 * Every answer is made from the clocks at the moment of the call. The change counter rises whenever two answers in a
 * row differ in anything but the time that is left. It begins with the milliseconds since 2025-01-01, so that an index
 * of an earlier life of this process is below all of this one, unless the wall clock was set back.
 */
import { type FencingToken, type Now, term } from "../../base/types.ts";
import type { Application, LeaderResponse } from "../../ports/application.ts";
import { notHolder, type LeaderStatus, statusForClient } from "../default-lock/status.ts";
import type { TenureNode } from "../node.ts";
import { Debouncer } from "../timers.ts";

const MS_PER_SECOND = 1_000;

/** An election takes about as long. */
const ELECTION_MS = 50;

/** A disk that has not finished one sync for this long is as good as dead: the liveness probe fails. */
const STUCK_SYNC_MS = 30_000;

export class NodeApplication implements Application {
  readonly #node: TenureNode;
  readonly #listeners = new Set<() => void>();
  /** While no holder is known, an election may be running. Its intermediate states cause a single notification. */
  readonly #debouncer: Debouncer;
  #last: LeaderStatus | null = null;
  #index: number;
  #isTelling = false;
  #ready = false;

  constructor(node: TenureNode) {
    this.#node = node;
    this.#index = Math.max(0, Math.floor(node.options.clock.wallSeconds() * MS_PER_SECOND));
    this.#debouncer = new Debouncer(node.options.clock, ELECTION_MS, () => this.#notify());
    node.onChange((now) => void this.#standing(now));
  }

  leader(client: string | null = null): LeaderResponse {
    const { pod, replica: life, outsider, options } = this.#node;
    const { activity } = pod;
    activity.asked();
    if (client !== null) activity.processes.touch(client);
    const standing = this.#note(life?.lock.issueStatus(options.clock.now(), client) ?? withoutGroup(outsider));
    return this.#answer(client === null ? standing : statusForClient(client, standing));
  }

  standing(now?: Now): LeaderResponse {
    return this.#answer(this.#standing(now));
  }

  connects(client: string): () => void {
    const ends = this.#node.pod.activity.processes.trackConnection(client);
    return () => {
      ends();
      this.#node.replica?.processEnded();
    };
  }

  waits(client: string | null): () => void {
    const { activity } = this.#node.pod;
    const isOver = activity.waits();
    const isOverForProcess = client === null ? null : activity.processes.trackWait(client);
    return () => {
      isOver();
      isOverForProcess?.();
    };
  }

  #answer(standing: LeaderStatus): LeaderResponse {
    const { name, group, clock } = this.#node.options;
    const { deadline } = standing;
    return {
      isLeader: standing.isLeader,
      name: standing.name,
      self: name,
      group,
      token: standing.token,
      term: standing.term,
      remainingMs: standing.remainingMs,
      deadlineMonotonicNs: deadline === null ? null : clock.toMonotonicNs(deadline).toString(),
      reason: standing.reason,
      index: this.#index,
      client: standing.client,
    };
  }

  ready(): boolean {
    const { isBesideOthers, groupLease, replica: life, options } = this.#node;
    // From then on it could take over. Beside pods of another protocol it is, so that an update replaces these, too.
    // But where it cannot read the group lease, the update must stop: no pod could hold at the end.
    const hasGroupLease = (life?.groupLeaseLeftMs(options.clock.now()) ?? null) !== null;
    this.#ready ||= hasGroupLease || (isBesideOthers && groupLease.observed !== null);
    return this.#ready;
  }

  /** False when the disk hangs: the container is then better restarted. */
  live(): boolean {
    const { replica: life, options } = this.#node;
    return life === null || life.syncingMs(options.clock.now()) < STUCK_SYNC_MS;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  async resign(to: string | null, token: FencingToken | null): Promise<void> {
    const { replica: life } = this.#node;
    if (life === null) throw notHolder(null);
    await life.lock.resign(to, token);
  }

  async transfer(to: string | null): Promise<void> {
    const { replica: life } = this.#node;
    if (life === null) throw notHolder(null);
    await life.lock.transfer(to);
  }

  async setEligible(eligible: boolean): Promise<void> {
    const { replica: life, pod, options } = this.#node;
    if (pod.eligible !== eligible) this.#node.observe({ kind: "eligibilityChanged", eligible });
    pod.setEligible(eligible, options.drainTimeoutMs);
    this.#node.changed();
    await life?.lock.eligibilityChanged();
  }

  eligible(): boolean {
    return this.#node.pod.eligible;
  }

  #standing(now?: Now): LeaderStatus {
    const { replica: life, outsider, options } = this.#node;
    return this.#note(life?.lock.status(now ?? options.clock.now()) ?? withoutGroup(outsider));
  }

  /** Counts the change, if it is one. */
  #note(standing: LeaderStatus): LeaderStatus {
    const last = this.#last;
    const same =
      last !== null &&
      last.isLeader === standing.isLeader &&
      last.name === standing.name &&
      last.token === standing.token &&
      last.term === standing.term &&
      last.reason === standing.reason &&
      last.client === standing.client;
    this.#last = standing;
    if (!same) this.#index += 1;
    if (same || last === null) return standing;
    if (standing.name === null && !last.isLeader) this.#debouncer.trigger();
    else this.#notify();
    return standing;
  }

  /**
   * Tells everybody who waits for a change, also when a poll or a scrape saw it first. Not within the call, so that an
   * answer and its index belong together.
   */
  #notify(): void {
    if (this.#isTelling) return;
    this.#isTelling = true;
    queueMicrotask(() => {
      this.#isTelling = false;
      for (const listener of this.#listeners) listener();
    });
  }
}

function withoutGroup(outsider: boolean): LeaderStatus {
  const reason = outsider ? "joining" : "starting";
  return {
    isLeader: false,
    name: null,
    token: null,
    term: term(0),
    remainingMs: 0,
    deadline: null,
    reason,
    client: null,
  };
}
