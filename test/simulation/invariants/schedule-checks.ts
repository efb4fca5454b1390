/**
 * Judges one schedule across all of its groups, by the starts and ends in the applications, by the alerts, and by what
 * an operator was told (J16, J18 to J21). The job records, the Lease and the group of a pod only show whether the cause
 * of an exception is present.
 */
import type { JobRecord } from "../../../src/core/job-records/table.ts";
import type { Calendar, Schedule } from "../../../src/features/jobs/schedule/plan.ts";
import { type GroupRecord, NOTICE_GROUP_ID } from "../../../src/ports/group-lease.ts";
import { EPOCH_2025_MS, unixMs } from "../../../src/ports/wall-clock.ts";
import { WALL_EPOCH_MS } from "../engine/clocks.ts";
import type { Environment } from "../engine/environment.ts";
import type { Machine } from "../engine/machine.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import type { PlannedRun, RunEnd } from "../workloads/schedule-client.ts";
import { check } from "./violation.ts";

type Span = readonly [firstAt: number, lastAt: number];

/** All times are on a correct wall clock. */
interface Run extends PlannedRun {
  readonly pod: string;
  readonly groupId: string | null;
  readonly startedAt: number;
  /** Whether the sidecar restarted while the request waited. */
  readonly hasRestarted: boolean;
  /** How many groups had been lost before its own. */
  readonly losses: number;
  /** Null while it is in progress. */
  end: { readonly outcome: RunEnd; readonly at: number } | null;
}

class Occurrence {
  readonly runs: Run[] = [];
  /** The groups in which `tenure jobs NAME` has shown it as succeeded. */
  readonly succeededIn = new Set<string | null>();
  isForced = false;
  isInterrupted = false;
  /** How many groups had been lost before the last one that reported it as missed. */
  missedAfterLosses: number | null = null;
  /** Whether that report was a range with this occurrence inside, whose claim the group had already accepted. */
  isEnclosed = false;
  isAlerted = false;
}

/** An operator's `run`, which permits one start and its further attempts. A due time of null requests an extra run. */
export interface Request {
  readonly dueAt: number | null;
  readonly force: boolean;
}

/** A group that ended without handing its records over, and when the next one can assume it to have stopped. */
interface Loss {
  readonly hadTickets: boolean;
  readonly stoppedAt: number;
}

/**
 * A claim leaves the next due time alone if the sidecar has restarted since the plan. Its run then counts as one by
 * hand, and one log line can have the misses on both sides of it (J16).
 */
function mayBeEnclosed({ hasRestarted }: Run, { isEnclosed }: Occurrence): boolean {
  return hasRestarted && isEnclosed;
}

function isDue({ next }: Calendar, dueAt: number): boolean {
  return next(dueAt - 1) === dueAt;
}

function dueTimesOf({ next }: Calendar, [firstAt, lastAt]: Span): readonly number[] {
  const dueTimes: number[] = [];
  for (let dueAt = next(firstAt - 1); dueAt <= lastAt; dueAt = next(dueAt)) dueTimes.push(dueAt);
  return dueTimes;
}

export class ScheduleChecks {
  readonly name: string;
  /** Its calendar has the due times of all variants. */
  readonly schedule: Schedule;
  /** The calendars that the job can have. */
  readonly variants: readonly Calendar[];
  /** The variant that the last rollout has left. */
  calendar: Calendar;
  readonly #env: Environment;
  readonly #occurrences = new Map<number, Occurrence>();
  readonly #requests = new Set<Request>();
  /** The groups in which nothing may start, while an operator relies on a pause. */
  #pausedIn: string | null = null;
  readonly #losses: Loss[] = [];
  readonly #lossesBefore = new Map<string | null, number>();
  #lease: GroupRecord | null = null;
  /** Whether the Lease has had the schedule since it was created. */
  #isStored = false;
  /** The occurrences after this time are owed. Null until the group has recorded the schedule's first request. */
  #owedAfter: number | null = null;
  /** What was owed under earlier calendars, and under the Leases that have been deleted. */
  readonly #owedBefore: number[] = [];
  #lastListedSuccess = 0;
  #lastStarted = 0;
  #isChanging = false;
  /** A change that the group has not recorded by this time spans a due time. Nothing is then owed until a run. */
  #changeDeadline = Infinity;

  constructor(env: Environment, name: string, schedule: Schedule, variants = [schedule.calendar]) {
    this.#env = env;
    this.name = name;
    this.schedule = schedule;
    this.variants = variants;
    this.calendar = env.prng.pick(variants);
  }

  startsOf(dueAt: number): number {
    return this.#occurrences.get(dueAt)?.runs.length ?? 0;
  }

  /** Returns the function to call when the run ends. */
  onStart(
    machine: Machine,
    planned: PlannedRun,
    groupId: string | null,
    hasRestarted: boolean,
  ): (outcome: RunEnd) => void {
    const { counters } = this.#env;
    const occurrence = this.#at(planned.dueAt);
    const losses = this.#lossesBefore.get(groupId) ?? 0;
    const run: Run = { ...planned, pod: machine.name, groupId, startedAt: this.#now, hasRestarted, losses, end: null };
    const subject = `${this.#describe(run.dueAt)} starts in ${run.pod} with ${run.attemptsLeft} attempts left`;
    check(this.#pausedIn !== "all" && this.#pausedIn !== (groupId ?? ""), "job pause", () => `${subject}, in a pause`);

    const podTime = machine.sidecar === null ? this.#now : unixMs(machine.sidecar.clock);
    const objection = this.#objectionTo(run, occurrence, podTime);
    if (objection !== null) {
      const request = this.#requestFor(run, occurrence);
      check(request !== undefined, "job once", () => `${subject}, although ${objection}`);
      if (request !== undefined) this.#requests.delete(request);
      occurrence.isForced ||= request?.force === true;
      counters[this.#isOnSchedule(run.dueAt) ? "scheduleRerun" : "scheduleExtraRun"] += 1;
    }

    if (!this.#isChanging && this.#isFirstAttempt(run) && !hasRestarted && isDue(this.calendar, run.dueAt)) {
      this.#lastStarted = run.dueAt;
      if (groupId === this.#lease?.groupId) this.#changeDeadline = Infinity;
    }

    occurrence.runs.push(run);
    counters[this.#isFirstAttempt(run) ? "scheduleStarted" : "scheduleRetried"] += 1;
    return (outcome) => {
      run.end = { outcome, at: outcome === "killed" ? run.startedAt : this.#now };
    };
  }

  onMissLogged({ machine, groupId, core }: NodeProcess, span: Span, mayHaveRun: boolean): void {
    this.#env.counters[mayHaveRun ? "scheduleInDoubt" : "scheduleMissed"] += 1;
    const claims = core?.latestJobs().get(this.name)?.occurrences ?? [];
    const [first = [], ...others] = mayHaveRun ? [] : this.#readingsOf(span);
    for (const dueAt of first.filter((each) => others.every((other) => other.includes(each)))) {
      const occurrence = this.#at(dueAt);
      occurrence.missedAfterLosses = this.#lossesBefore.get(groupId) ?? 0;
      occurrence.isEnclosed = !span.includes(dueAt) && claims.some((claim) => claim.dueAt === dueAt);
      const isFalse = occurrence.runs.some(
        (run) => !mayBeEnclosed(run, occurrence) && !this.#mayBeLostWithTicket(run, groupId),
      );
      check(!isFalse, "job report", () => `${machine.name} reports a miss of ${this.#describe(dueAt)}`);
    }
  }

  onInterruptionLogged(dueAt: number): void {
    this.#at(dueAt).isInterrupted = true;
  }

  onAlert(span: Span): void {
    for (const dueAt of this.#readingsOf(span).flat()) this.#at(dueAt).isAlerted = true;
  }

  /** `tenure jobs` shows the schedule in this pod. Its first request may have come from the fastest clock. */
  onListed({ groupId }: NodeProcess, cron: string | undefined): void {
    const latestAt = this.#now + this.#env.swarm.wallErrorMs;
    const isInForce = !this.#isChanging && cron === this.calendar.cron && latestAt < this.#changeDeadline;
    if (isInForce && groupId === this.#lease?.groupId) this.#owedAfter ??= latestAt;
  }

  /** The first pod is about to follow another calendar. No pod may remain to run or report what is still open. */
  onChanging(next: Calendar): void {
    const earliestAt = this.#now - this.#env.swarm.wallErrorMs;
    this.#endObligation();
    this.#isChanging = true;
    this.#changeDeadline = Math.min(this.#changeDeadline, this.calendar.next(this.#lastStarted), next.next(earliestAt));
  }

  /** Every pod follows this calendar. It is the former one if the rollout was undone. */
  onChanged(calendar: Calendar): void {
    this.calendar = calendar;
    this.#isChanging = false;
    this.#isStored = false;
  }

  onSuccessListed({ groupId }: NodeProcess, dueAt: number): void {
    this.#at(dueAt).succeededIn.add(groupId);
    this.#lastListedSuccess = Math.max(this.#lastListedSuccess, dueAt);
  }

  /** Returns the function to call once the command has shown that its request will start nothing more. */
  onRequest(request: Request): () => void {
    this.#requests.add(request);
    return () => void this.#requests.delete(request);
  }

  /** `pause` has returned. If it has warned that the Lease lacks the pause, that lasts only as long as its group. */
  onPaused(groupId: string, isDurable: boolean): void {
    this.#pausedIn = isDurable ? "all" : groupId;
  }

  onResuming(): void {
    this.#pausedIn = null;
  }

  /** Called with each new record of the Lease, and with null when the Lease is deleted. */
  onGroupLease(record: GroupRecord | null): void {
    const before = this.#lease;
    this.#lease = record;
    if (record === null) return this.#onLeaseDeleted();

    const isNewGroup = before !== null && record.groupId !== before.groupId && record.groupId !== NOTICE_GROUP_ID;
    const hasEnded = before === null || before.isReleased || before.groupId === NOTICE_GROUP_ID;
    const hadTickets = before?.tickets !== undefined;
    // The owner of a ticket can also release a group that it has lost (R6).
    if (!hasEnded && (isNewGroup || (record.isReleased && hadTickets))) {
      const expiresAt = (before.jobsCopy?.writtenAt ?? Infinity) + before.durationMs;
      this.#losses.push({ hadTickets, stoppedAt: Math.min(expiresAt, this.#now - this.#env.swarm.wallErrorMs) });
      // A group that is lost before its next write of the Lease takes a new schedule with it.
      if (!this.#isStored) this.#owedAfter = null;
      if (!this.#isStored && this.variants.length > 1) this.#changeDeadline = 0;
    }
    if (!this.#lossesBefore.has(record.groupId)) this.#lossesBefore.set(record.groupId, this.#losses.length);

    const hasSchedule = ({ name, nextDue }: JobRecord): boolean =>
      name === this.name && nextDue?.scheduleId === this.calendar.id;
    this.#isStored ||= (record.jobs ?? record.jobsCopy?.jobs ?? []).some(hasSchedule);
  }

  /** Each occurrence up to this one has succeeded, has raised an alert, or has merged into a run of the schedule. */
  checkAccounted(lastAt: number): void {
    check(this.#owedAfter !== null, "job liveness", () => `no pod lists the schedule "${this.name}"`);
    const owed = [...this.#owedBefore, ...dueTimesOf(this.calendar, [(this.#owedAfter ?? lastAt) + 1, lastAt])];
    const scheduled = [...this.#occurrences].flatMap(([dueAt, { runs }]) => (this.#isOnSchedule(dueAt) ? runs : []));

    for (const dueAt of owed) {
      const { runs, isAlerted } = this.#at(dueAt);
      const hasSucceeded = runs.some(({ end }) => end?.outcome === "succeeded");
      const isMerged = (): boolean => runs.length === 0 && scheduled.some((run) => this.#absorbs(run, dueAt));
      const detail = (): string => `${this.#describe(dueAt)} has neither succeeded nor raised an alert`;
      check(hasSucceeded || isAlerted || isMerged(), "job report", detail);
    }
  }

  /** Returns the reason why the schedule alone does not permit the start, or null if it does. */
  #objectionTo(run: Run, occurrence: Occurrence, podTime: number): string | null {
    const { runs, succeededIn, isForced, missedAfterLosses } = occurrence;
    const last = runs.at(-1);
    const delayMs = podTime - run.dueAt;
    if (delayMs < -this.#env.swarm.wallErrorMs * 2) return "it is not due yet";
    if (succeededIn.has(run.groupId) && !isForced) return "it is listed as succeeded";
    if (last !== undefined && run.attemptsLeft >= last.attemptsLeft && !this.#mayRepeat(last, run))
      return "that attempt has been made";

    if (!this.#isFirstAttempt(run)) return null;
    if (!this.#isOnSchedule(run.dueAt)) return "it is not on the schedule";
    // Only the process that has planned a run knows its maximum delay.
    if (delayMs > this.schedule.maxDelayMs && !run.hasRestarted) return `it is ${delayMs} ms late`;
    // A miss is reported before the Lease or the owner of a ticket has it, so a lost group can take it along.
    return missedAfterLosses === run.losses && !mayBeEnclosed(run, occurrence) ? "it was reported as missed" : null;
  }

  /**
   * A job with several attempts counts them again if a lost group takes the count with it. A job with one attempt is
   * repeated only if a clock that was ahead has started it early, and the group was lost before it was due (J19).
   */
  #mayRepeat(last: Run, run: Run): boolean {
    const losses = this.#losses.slice(last.losses, run.losses);
    if (this.schedule.attempts > 1) return losses.length > 0;
    const isEarly = last.startedAt - this.#env.swarm.wallErrorMs < run.dueAt;
    return isEarly && losses.some(({ stoppedAt }) => stoppedAt < run.dueAt);
  }

  /** Only a last attempt waits for the owners of tickets, and their group has no doubt (J18). */
  #mayBeLostWithTicket(run: Run, groupId: string): boolean {
    const losses = this.#losses.slice(run.losses, this.#lossesBefore.get(groupId) ?? 0);
    return run.attemptsLeft > 0 && losses.some(({ hadTickets }) => hadTickets);
  }

  /** A success needs `--force`, unless the group could not record it and has told the operator of an interruption. */
  #requestFor({ dueAt, groupId }: Run, { runs, succeededIn, isInterrupted }: Occurrence): Request | undefined {
    const needsForce = runs.at(-1)?.end?.outcome === "succeeded" && (!isInterrupted || succeededIn.has(groupId));
    const named = this.#isOnSchedule(dueAt) ? dueAt : null;
    const permitting = [...this.#requests].filter((each) => each.dueAt === named && (each.force || !needsForce));
    return permitting.find(({ force }) => !force) ?? permitting[0];
  }

  /** The sidecar dates the end of a run with its wall clock, and measures its duration with a clock that may drift. */
  #absorbs({ dueAt, startedAt, end }: Run, laterDueAt: number): boolean {
    const { wallErrorMs, driftBound } = this.#env.swarm;
    const endedAt = end?.at ?? this.#now;
    return (
      dueAt < laterDueAt && laterDueAt <= endedAt + wallErrorMs + driftBound * (endedAt - Math.min(startedAt, dueAt))
    );
  }

  /** The records go with the Lease: the pause, and whatever was still to be run or reported. */
  #onLeaseDeleted(): void {
    this.#endObligation();
    this.#isStored = false;
    this.#pausedIn = null;
  }

  #endObligation(): void {
    if (this.#owedAfter !== null)
      this.#owedBefore.push(...dueTimesOf(this.calendar, [this.#owedAfter + 1, this.#lastListedSuccess]));
    this.#owedAfter = null;
  }

  #isFirstAttempt({ attemptsLeft }: PlannedRun): boolean {
    return attemptsLeft === this.schedule.attempts - 1;
  }

  #isOnSchedule(dueAt: number): boolean {
    return isDue(this.schedule.calendar, dueAt);
  }

  /** A report does not name its calendar, so it can mean the due times of any variant that has both of its ends. */
  #readingsOf(span: Span): readonly (readonly number[])[] {
    const candidates = this.variants.filter((calendar) => span.every((dueAt) => isDue(calendar, dueAt)));
    return (candidates.length > 0 ? candidates : [this.schedule.calendar]).map((each) => dueTimesOf(each, span));
  }

  #at(dueAt: number): Occurrence {
    const occurrence = this.#occurrences.get(dueAt) ?? new Occurrence();
    this.#occurrences.set(dueAt, occurrence);
    return occurrence;
  }

  /** Gives times as the transcript does. */
  #describe(dueAt: number): string {
    const timeOf = (at: number): string => (at - EPOCH_2025_MS - WALL_EPOCH_MS).toFixed(0);
    const runs = this.#at(dueAt).runs.map(
      ({ pod, startedAt, end }) => `${end?.outcome ?? "running"} in ${pod} from ${timeOf(startedAt)}`,
    );
    return `"${this.name}" for ${timeOf(dueAt)} (${dueAt}; earlier runs: ${runs.join(", ") || "none"})`;
  }

  get #now(): number {
    return EPOCH_2025_MS + WALL_EPOCH_MS + this.#env.scheduler.nowMs;
  }
}
