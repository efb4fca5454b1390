/**
 * Records the responses that example workers received and the writes that they made, and finds violations. The proxy in
 * front of the sidecar and the store write the record, so a worker cannot misreport. Times are in ms on
 * CLOCK_MONOTONIC.
 */

/** A `/leader` response or a `/watch` event, as delivered to the worker. */
export interface RecordedResponse {
  readonly worker: string;
  readonly atMs: number;
  readonly isLeader: boolean;
  readonly token: number | null;
  /** Null unless leader. */
  readonly deadlineMs: number | null;
}

/** A write, as received by the store. */
export interface RecordedWrite {
  readonly worker: string;
  readonly atMs: number;
  readonly token: number;
  /** When the write completed or the worker aborted it; null while it is in flight. */
  endedMs: number | null;
}

/** A resignation, by which the worker confirms that it has stopped. */
export interface RecordedResignation {
  readonly worker: string;
  readonly atMs: number;
  /** The HTTP status of the sidecar's response. */
  readonly status: number;
}

export class WorkerJournal {
  readonly responses: RecordedResponse[] = [];
  readonly writes: RecordedWrite[] = [];
  readonly resignations: RecordedResignation[] = [];

  /** Describes each violation. `slackMs` allows for socket latency and a busy machine. */
  violations(slackMs: number): readonly string[] {
    return this.writes.flatMap((write) => this.#violationsOf(write, slackMs));
  }

  #violationsOf(write: RecordedWrite, slackMs: number): readonly string[] {
    const { worker, token, atMs } = write;
    const before = this.responses.filter((response) => response.worker === worker && response.atMs <= atMs);
    const position = before.findLastIndex((response) => response.isLeader && response.token === token);
    const grant = before[position];
    if (grant === undefined) return [`${worker} wrote with token ${token}, which it was never granted`];
    const violations: string[] = [];
    const reportIfLate = (lateMs: number, what: string): void => {
      if (lateMs > slackMs) violations.push(`${worker} ${what}, ${Math.round(lateMs)} ms late, with token ${token}`);
    };
    const denial = before.slice(position + 1).find(({ isLeader }) => !isLeader);
    if (denial !== undefined) reportIfLate(atMs - denial.atMs, "wrote after it had lost leadership");
    const { deadlineMs } = grant;
    if (deadlineMs !== null) {
      reportIfLate(atMs - deadlineMs, "wrote after its deadline");
      if (write.endedMs !== null) reportIfLate(write.endedMs - deadlineMs, "kept a write open after its deadline");
    }
    for (const { worker: resigner, atMs: resignedMs } of this.resignations) {
      if (resigner !== worker || resignedMs < grant.atMs) continue;
      if (atMs > resignedMs) violations.push(`${worker} wrote after it had resigned, with token ${token}`);
      else reportIfLate((write.endedMs ?? Infinity) - resignedMs, "ended a write after it had resigned");
    }
    return violations;
  }
}
