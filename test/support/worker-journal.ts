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

/** A write that was sent in time can arrive late. Only the aborted one and the current one can be on their way. */
const MAX_LATE_WRITES = 2;

export class WorkerJournal {
  readonly responses: RecordedResponse[] = [];
  readonly writes: RecordedWrite[] = [];
  readonly resignations: RecordedResignation[] = [];

  /** Describes the violations that no delay explains: writes without a grant, and writes that go on after a tenure. */
  certainViolations(): readonly string[] {
    const byGrant = Map.groupBy(this.writes, ({ worker, token }) => `${worker} with token ${token}`);
    return [...byGrant].flatMap(([title, writes]) => {
      const { worker, token } = writes[0] ?? {};
      const grants = this.responses.filter((each) => each.worker === worker && each.isLeader && each.token === token);
      const last = grants.at(-1);
      if (last === undefined) return [`${title} wrote without a grant`];
      const deadlineMs = Math.max(...grants.map((grant) => grant.deadlineMs ?? Infinity));
      const resignation = this.resignations.find(
        (each) => each.worker === worker && each.status === 200 && each.atMs >= last.atMs,
      );
      const { length } = writes.filter(({ atMs }) => atMs > Math.min(deadlineMs, resignation?.atMs ?? Infinity));
      return length > MAX_LATE_WRITES ? [`${title} wrote ${length} times after its deadline or its resignation`] : [];
    });
  }

  /**
   * Describes each violation by the times at which messages arrived, which a stall distorts. `slackMs` allows for
   * socket latency and a busy machine.
   */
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
