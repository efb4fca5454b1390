/** Connects the job records of one replica to its Raft core, to its peers and to this pod's operations. */
import type { Member } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import type { JobReply, JobRequest } from "../../ports/job-messages.ts";
import type { Core } from "../../raft/core.ts";
import type { Effects, Input } from "../../raft/effect.ts";
import type { JobRecord } from "../../job-records/table.ts";
import type { LeadershipView } from "../../raft/leadership-view.ts";
import { JobLeader } from "./leader.ts";
import type { JobOperations, JobReplica } from "./operations.ts";
import { unixMs } from "./wall-clock.ts";

export interface JobDriverOptions {
  readonly core: Core;
  readonly self: Member;
  readonly clock: Clock;
  readonly maxJobs: number;
  readonly operations: JobOperations;
  /** Whether the peer's version has job records. A peer of unknown version is assumed to. */
  readonly supportsJobs: (peer: Member) => boolean;
  readonly send: (to: Member, message: JobRequest | JobReply) => void;
  /** Submits an input to the Raft core. */
  readonly offer: (input: Input) => boolean;
}

export class JobDriver implements JobReplica {
  readonly #options: JobDriverOptions;
  readonly #leader: JobLeader;

  constructor(options: JobDriverOptions) {
    const { core, clock, maxJobs, offer } = options;
    this.#options = options;
    this.#leader = new JobLeader({
      core,
      maxJobs,
      offer,
      wallMs: () => unixMs(clock),
      isMixed: () => this.isMixed,
      send: (to, reply) => this.send(to, reply),
    });
  }

  get isMixed(): boolean {
    return !this.#options.core.members.every((member) => this.supportsJobs(member));
  }

  supportsJobs(member: Member): boolean {
    const { self, supportsJobs } = this.#options;
    return member.id === self.id || supportsJobs(member);
  }

  leadership(): LeadershipView {
    return this.#options.core.leadershipView();
  }

  committed(name: string): JobRecord | undefined {
    return this.#options.core.jobs.get(name);
  }

  latest(name: string): JobRecord | undefined {
    return this.#options.core.latestJobs().get(name);
  }

  send(to: Member, message: JobRequest | JobReply): void {
    const { self, send } = this.#options;
    if (to.id === self.id) this.onMessage(self, message);
    else send(to, message);
  }

  onMessage(from: Member, message: JobRequest | JobReply): void {
    if (message.kind === "jobRequest") this.#leader.onRequest(from, message);
    else this.#options.operations.onReply(from, message);
  }

  /** Called after each batch of the Raft core. */
  afterBatch(batch: readonly Effects[]): void {
    const { operations } = this.#options;
    for (const { events, apply } of batch) {
      for (const event of events) {
        if (event.kind === "jobsDecided") this.#leader.onDecided(event.id, event.results, event.index);
      }
      for (const entry of apply) {
        if (entry.kind === "noop" && entry.job !== undefined) operations.onRecordChanged(entry.job.record.name);
      }
    }
    this.#leader.flush();
    operations.flush();
  }
}
