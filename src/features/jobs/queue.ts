/**
 * Sends this pod's operations on job records to the Raft leader. They outlive a group, and go to the next one's leader.
 *
 * The operations on a job are sent in order, one batch at a time, and are retransmitted until a leader replies (J4).
 * No timer is needed, because the core processes a heartbeat whenever there is a leader.
 */
import type { Member, MemberId, MonotonicMs, Term } from "../../base/types.ts";
import { jobNameOf, type JobOperation, type JobResult } from "../../core/job-records/operation.ts";
import type { JobRecord } from "../../core/job-records/table.ts";
import type { LeadershipView } from "../../core/raft/leadership-view.ts";
import type { Clock } from "../../ports/clock.ts";
import { unixMs } from "../../ports/wall-clock.ts";
import type { JobReply, JobRequest } from "./api.ts";

/** The job records of this pod's current group, and the connection to its leader. */
export interface JobReplica {
  readonly hasSoleVoter: boolean;
  readonly lastRemoved: MemberId | undefined;
  leadership(): LeadershipView;
  committed(name: string): JobRecord | undefined;
  /** Includes uncommitted entries, because a follower learns of a commit only with the next heartbeat. */
  latest(name: string): JobRecord | undefined;
  send(to: Member, message: JobRequest): void;
}

interface Submission {
  /** Evaluated at every transmission, so that a duration can reflect the time that has passed. */
  readonly operation: () => JobOperation;
  readonly done: ((result: JobResult) => void) | undefined;
}

interface Transmission {
  readonly leader: Member;
  readonly term: Term;
  readonly at: MonotonicMs;
}

export class OperationQueue {
  readonly #clock: Clock;
  readonly #retransmitMs: number;
  readonly #maxBatchSize: number;
  #driver: JobReplica | null = null;
  #queue: Submission[] = [];
  #batch: readonly Submission[] = [];
  #seq = 0;
  #sent: Transmission | null = null;

  constructor(clock: Clock, retransmitMs: number, maxBatchSize: number) {
    this.#clock = clock;
    this.#retransmitMs = retransmitMs;
    this.#maxBatchSize = maxBatchSize;
  }

  /** Null while this pod is not in a group. */
  get driver(): JobReplica | null {
    return this.#driver;
  }

  /** Whether the leader has answered every operation. */
  get isIdle(): boolean {
    return this.#batch.length + this.#queue.length === 0;
  }

  attach(driver: JobReplica | null): void {
    this.#driver = driver;
    this.#sent = null;
  }

  /** `done` is never called before this method has returned. */
  submit(operation: () => JobOperation, done?: (result: JobResult) => void): void {
    this.#queue.push({ operation, done });
    if (this.#queue.length === 1 && this.#batch.length === 0) queueMicrotask(() => this.flush());
  }

  /** Sends the current batch if it is new, the leader has changed, or the reply is overdue. */
  flush(): void {
    const driver = this.#driver;
    if (driver === null || this.#batch.length + this.#queue.length === 0) return;
    const { leader, term, round, bootId } = driver.leadership();
    if (leader === null) return;
    if (this.#batch.length === 0) this.#replaceBatch(this.#queue.splice(0, this.#maxBatchSize));

    const sent = this.#sent;
    const now = this.#clock.monotonic();
    if (sent?.leader.id === leader.id && sent.term === term) {
      if (now - sent.at < this.#retransmitMs) return;
      if (driver.hasSoleVoter && this.#putOutcomesFirst()) return this.flush();
    }

    this.#sent = { leader, term, at: now };
    const operations = this.#batch.map(({ operation }) => operation());
    const wallMs = unixMs(this.#clock);
    driver.send(leader, { kind: "jobRequest", term, round, bootId, seq: this.#seq, wallMs, operations });
  }

  /**
   * A sole voter that is stopping ignores every batch with a claim, but still records outcomes (G9). Those therefore
   * overtake the claims of other jobs. Returns whether the batch has changed.
   */
  #putOutcomesFirst(): boolean {
    if (!this.#batch.some(({ operation }) => operation().kind === "claim")) return false;

    const claimedJobs = new Set<string>();
    const ahead: Submission[] = [];
    const behind: Submission[] = [];
    for (const each of [...this.#batch, ...this.#queue]) {
      const operation = each.operation();
      if (operation.kind === "claim") claimedJobs.add(operation.name);
      if (claimedJobs.has(jobNameOf(operation))) behind.push(each);
      else ahead.push(each);
    }
    if (!ahead.some(({ operation }) => operation().kind === "finish")) return false;

    this.#replaceBatch(ahead.splice(0, this.#maxBatchSize));
    this.#queue = [...ahead, ...behind];
    return true;
  }

  #replaceBatch(batch: readonly Submission[]): void {
    this.#batch = batch;
    this.#seq += 1;
    this.#sent = null;
  }

  onReply(from: Member, { bootId, seq, results }: JobReply): void {
    const batch = this.#batch;
    if (bootId !== this.#driver?.leadership().bootId || seq !== this.#seq || results.length !== batch.length) return;
    // Once the batch has been sent to another leader, only that leader's reply shows that it is no longer pending.
    if (from.id !== this.#sent?.leader.id) return;
    this.#batch = [];
    for (const [position, result] of results.entries()) batch[position]?.done?.(result);
    this.flush();
  }
}
