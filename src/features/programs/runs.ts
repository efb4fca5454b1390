/**
 * The recent runs of the leader's program in all pods, as `tenure-run` and the other members have reported them. They
 * are kept in memory only, and outlive the group.
 *
 * Invariant: a run that has exited never changes again, except that a missing exit status can arrive late.
 */
import { MAX_HISTORY } from "../../base/limits.ts";
import type { FencingToken } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import { hasCompleted, hasFailed, type ProgramReport, type ProgramRun } from "./api.ts";
import { Supervisor } from "./supervisor.ts";

/** Twice the kubelet's longest restart delay, so that the failures of a slow crash loop still add up. */
const RECENT_FAILURE_MS = 600_000;

interface StoredRun {
  readonly pod: string;
  readonly report: ProgramReport;
  readonly sinceMs: number;
}

export class ProgramRuns {
  readonly supervisor = new Supervisor();
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #self: string;
  readonly #observe: (event: NodeEvent) => void;
  /** The highest token comes first. */
  #runs: readonly StoredRun[] = [];
  #own: StoredRun | null = null;
  #ownCompletions = 0;

  constructor(clock: Pick<Clock, "monotonic">, self: string, observe: (event: NodeEvent) => void) {
    this.#clock = clock;
    this.#self = self;
    this.#observe = observe;
  }

  /** The latest run that was reported to this sidecar by its own pod. */
  get own(): ProgramRun | null {
    return this.#toRun(this.#own);
  }

  /**
   * Whether this pod's program was a one-off task, such as a migration in an init container. A service that exits with
   * status 0 is restarted, and completes a second time.
   */
  get isOwnTaskDone(): boolean {
    return this.#own !== null && hasCompleted(this.#own.report) && this.#ownCompletions === 1;
  }

  /** Whether programs in this pod keep exiting with status 0, unlike a one-off task. */
  get hasCompletedRepeatedly(): boolean {
    return this.#ownCompletions > 1;
  }

  /** The latest run in any pod. */
  get latest(): ProgramRun | null {
    return this.#toRun(this.#runs[0] ?? null);
  }

  /** The number of runs that have failed in the last ten minutes, in the pods that still exist. */
  recentFailures(pods: readonly { readonly name: string }[]): number {
    const oldestMs = this.#clock.monotonic() - RECENT_FAILURE_MS;
    const failed = this.#runs.filter(({ report, sinceMs }) => hasFailed(report) && sinceMs > oldestMs);
    return failed.filter(({ pod }) => pods.some(({ name }) => name === pod)).length;
  }

  /** The runs to send to a peer that has connected. Only its own pod reports a running program, to keep the order. */
  get shareable(): readonly ProgramRun[] {
    const runs = this.#runs.filter((run) => run === this.#own || run.report.state === "exited");
    return runs.flatMap((run) => this.#toRun(run) ?? []);
  }

  runOf(token: FencingToken): ProgramRun | null {
    return this.#toRun(this.#find(token));
  }

  /** Records a report from this pod. */
  report(report: ProgramReport): void {
    const known = this.#find(report.token);
    if (known?.report.state === report.state && report.state !== "exited") return;
    const run = { pod: this.#self, report, sinceMs: this.#clock.monotonic() };
    if (!this.#store(run)) return;
    if (report.token >= (this.#own?.report.token ?? 0)) this.#own = run;
    if (hasCompleted(report)) this.#ownCompletions += 1;
    const { token, state, exit } = report;
    const failed = hasFailed(report) && (known === null || !hasFailed(known.report));
    this.#observe({ kind: "programChanged", token, state, ...exit, failed });
  }

  /** Records the runs that a peer has sent. */
  merge(runs: readonly ProgramRun[]): void {
    for (const { pod, forMs, ...report } of runs) {
      if (report.token === this.#own?.report.token) continue;
      this.#store({ pod, report, sinceMs: this.#clock.monotonic() - forMs });
    }
  }

  /**
   * `tenure-run` reports an exit before it releases the lock. If the sidecar has released the lock without that report,
   * `tenure-run` is frozen or was killed, for example with its container for lack of memory.
   *
   * @returns the run, if it has ended in this way
   */
  onReleased(token: FencingToken): ProgramRun | null {
    const own = this.#own?.report;
    if (own?.token !== token || own.state === "exited") return null;
    this.report({ token, state: "exited", exit: null });
    return this.own;
  }

  #store(run: StoredRun): boolean {
    const known = this.#find(run.report.token);
    if (known?.report.state === "exited" && (known.report.exit !== null || run.report.exit === null)) return false;
    const runs = [run, ...this.#runs.filter((other) => other !== known)];
    this.#runs = runs.toSorted((a, b) => b.report.token - a.report.token).slice(0, MAX_HISTORY);
    return true;
  }

  #find(token: FencingToken): StoredRun | null {
    return this.#runs.find(({ report }) => report.token === token) ?? null;
  }

  #toRun(run: StoredRun | null): ProgramRun | null {
    if (run === null) return null;
    return { pod: run.pod, ...run.report, forMs: Math.max(0, Math.round(this.#clock.monotonic() - run.sinceMs)) };
  }
}
