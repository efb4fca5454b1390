/**
 * Plays one situation of the table with real processes, and reports the result. It takes the parts of the kubelet, and
 * of supercronic with its defaults. It does not know the expected result, so it treats all versions alike.
 */
import { closeSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { JobListResponse } from "../../../src/features/jobs/api.ts";
import { LocalGroup } from "../../support/local-group.ts";
import type { Sidecar, SidecarResponse } from "../../support/sidecar.ts";
import { expectWithin, WAIT_TIMEOUT_MS, waitFor } from "../../support/timeout.ts";
import { expectNoViolation } from "../../support/violation.ts";
import { urlOf } from "../support/tenure-run.ts";
import { Caller, createFifo, type Input } from "./caller.ts";
import { Queue } from "./queue.ts";
import type { Result, Situation } from "./table.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const INTERVALS_MS = { minute: MINUTE_MS, "2min": 2 * MINUTE_MS, day: DAY_MS } as const;
const TRIED_MINUTES_AGO = [602, 601, 600];
/** By then, a run has clearly outlasted one minute, but not two. */
const HANG_MS = 100_000;
/** Recording a crash takes up to five stretched leases, and the group then waits 2 minutes for another attempt. */
const MAX_RUN_MS = 300_000;
/** A later call belongs to the next minute. */
const MAX_LATE_MS = 55_000;
const JOB = join(import.meta.dirname, "job.sh");

/** The paths of one version's programs. */
export interface Programs {
  readonly sidecar: string;
  readonly tenureRun: string;
}

type GroupState = Pick<Result, "record" | "total" | "shown" | "stuck">;

/** A sidecar closes a connection that stays silent, as one does while this process is stalled, so a read may repeat. */
async function read(request: () => Promise<SidecarResponse>): Promise<string> {
  return (await waitFor(request)).text;
}

export class Scenario {
  readonly #situation: Situation;
  readonly #programs: Programs;
  readonly #group: LocalGroup;
  readonly #intervalMs: number;
  readonly #proceed: number;
  readonly #queue: Queue | null;
  readonly #stopped = new AbortController();
  readonly #processes: Caller[] = [];
  /** The callers of the run under test by pod, beginning with the first pod. */
  readonly #callers = new Map<string, Caller>();
  #calledAtMs = 0;
  #areCallsOneRun = false;

  private constructor(situation: Situation, programs: Programs, group: LocalGroup) {
    this.#situation = situation;
    this.#programs = programs;
    this.#group = group;
    this.#intervalMs = INTERVALS_MS[situation.every];
    this.#proceed = createFifo(join(group.directory, "proceed"));
    writeFileSync(join(group.directory, "starts"), "0\n");
    if (situation.outage !== "-") writeFileSync(join(group.directory, "outage"), `${situation.outage}\n`);

    this.#queue = ["large", "shared", "stream"].includes(situation.input) ? new Queue(group.directory) : null;
    this.#queue?.fill(situation.input === "stream" ? 0.5 : 1);
  }

  /** Metrics do not name their job, so each scenario has its own group, with the lease of the guide's chart values. */
  static async create(situation: Situation, programs: Programs): Promise<Scenario> {
    const timing = { leaseDuration: "5s", heartbeatInterval: "1s" };
    const group = await LocalGroup.create({ size: Number(situation.pods), main: () => programs.sidecar, ...timing });
    return new Scenario(situation, programs, group);
  }

  async startSidecars(): Promise<void> {
    await Promise.all(this.#group.names.map((name) => this.#group.startMember(name)));
  }

  async play(): Promise<Result> {
    const { every, job } = this.#situation;
    await this.#untilGranting();
    await this.#prepareCallers();
    const dueMs = await this.#untilDue();
    const waits = await this.#callEveryPod(dueMs);
    await this.#duringFirstAttempt();
    await this.#applyEvent();
    this.#queue?.fill(1);
    this.#queue?.close();

    let beforeNext: GroupState | null = null;
    let nextCallers: readonly Caller[] = [];
    if (every === "minute") {
      const nextDueMs = await this.#untilNextRun(dueMs);
      beforeNext = await this.#groupState();
      nextCallers = this.#callIdlePods(nextDueMs);
    }

    if (job === "hangs") await this.#sleepUntil(this.#calledAtMs + HANG_MS);
    await this.#untilSettled();

    const atEnd = await this.#groupState();
    const next = nextCallers.filter(({ output }) => output.includes("the next run has completed")).length;
    const { record, shown } = next > 0 && beforeNext !== null ? beforeNext : atEnd;
    return {
      ...atEnd,
      starts: String(this.#secondsOf("started").length),
      done: String(this.#secondsOf("completed").length),
      waits,
      statuses: [...this.#callers.values()].map((caller) => this.#statusOf(caller)).join(","),
      record,
      shown,
      next: every === "minute" ? String(next) : "-",
      items: this.#queue?.delivery ?? "-",
    };
  }

  /** The time from each failure to the attempt that followed it. */
  get pausesSeconds(): readonly number[] {
    const starts = this.#secondsOf("started");
    return this.#secondsOf("failed").flatMap((failure) => {
      const retry = starts.find((start) => start > failure);
      return retry === undefined ? [] : [retry - failure];
    });
  }

  get logs(): string {
    const heading = `=== ${Object.values(this.#situation).join(" ")}, with ${this.#programs.sidecar}`;
    const calls = this.#processes.map(({ output }, index) => `--- call ${index + 1}\n${output}`);
    return [heading, ...calls, this.#group.logs()].join("\n");
  }

  /** Also checks safety, so that no other failure hides a violation. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    for (const caller of this.#processes) caller.kill("SIGKILL");
    closeSync(this.#proceed);
    this.#queue?.close();
    await this.#group.stop();

    const { attempts } = this.#situation;
    const starts = this.#secondsOf("started").length;
    const isRepeated = this.#areCallsOneRun && starts > (attempts === "-" ? 1 : Number(attempts));
    expectNoViolation([...this.#group.crashes, ...(isRepeated ? [`the job started ${starts} times`] : [])]);
  }

  /** Waits for a lock in each pod, which costs less than polling, and also outlasts a new group's grace period. */
  async #untilGranting(): Promise<void> {
    const callers = this.#group.names.map((pod) => this.#spawn(pod, "none", ["--lock", pod, "--", "true"]).start());
    for (const caller of callers) await this.#untilSucceeded(caller);
  }

  /** Gives the job the history of its schedule, waits until it is due, and returns the start of that minute. */
  async #untilDue(): Promise<number> {
    const { attempts, period, every, past } = this.#situation;
    // A daily job only needs all of its calls to fall into one minute, and its run into one period.
    const earliestMs = Date.now() + (every === "day" ? -20_000 : 10_000);
    let dueMs = Math.ceil(earliestMs / MINUTE_MS) * MINUTE_MS;
    if (every === "day" && period === "yes" && dueMs % DAY_MS >= DAY_MS - 2 * MINUTE_MS) dueMs += 2 * MINUTE_MS;

    // The calls of a plain --try leave no due times.
    if (attempts !== "-" || period === "yes") {
      const occurrenceMs = period === "yes" ? dueMs - (dueMs % this.#intervalMs) : dueMs;
      const [counts, unitMs] = past === "tried" ? [TRIED_MINUTES_AGO, MINUTE_MS] : [[2, 1], this.#intervalMs];
      for (const ago of counts) {
        const due = new Date(occurrenceMs - ago * unitMs).toISOString();
        await this.#untilSucceeded(this.#prepareCall("app-0", "none", ["--due", due, "--", "true"]).start());
      }
    }
    await this.#sleepUntil(dueMs);
    return dueMs;
  }

  /** The recovery from an event is not under test, so the schedule resumes with the first minute after it. */
  async #untilNextRun(dueMs: number): Promise<number> {
    const hasEvent = this.#situation.event !== "-";
    if (hasEvent) await this.#untilSettled();

    const nextDueMs = hasEvent ? Math.ceil(Date.now() / MINUTE_MS) * MINUTE_MS : dueMs + MINUTE_MS;
    await this.#sleepUntil(nextDueMs);
    return nextDueMs;
  }

  async #untilSucceeded(caller: Caller): Promise<void> {
    await this.#until(() => caller.hasEnded);
    if (caller.status !== "0") throw new Error(`a call of the setup has the status ${caller.status} instead of 0`);
  }

  async #prepareCallers(): Promise<void> {
    const { job, input } = this.#situation;
    const command = ["--", job === "missing" ? "./missing" : JOB, job, input];
    // The leader is the last pod, so that no event removes the pod that counts the failures.
    const leader = await this.#group.untilFormed();
    for (const { name } of [...this.#group.othersThan(leader), leader]) {
      this.#callers.set(name, this.#prepareCall(name, this.#queue?.openReader() ?? input, command));
    }
  }

  /** Returns the column `waits`. */
  async #callEveryPod(dueMs: number): Promise<string> {
    const callers = [...this.#callers.values()];
    const others = callers.slice(1);

    this.#calledAtMs = Date.now();
    for (const batch of [callers.slice(0, 1), others]) {
      for (const caller of batch) caller.start();
      await this.#until(() => batch.every(({ hasDecided }) => hasDecided));
    }
    expectWithin("calling the job in every pod", Date.now() - dueMs, MAX_LATE_MS);
    this.#areCallsOneRun = true;

    const answers = new Set(others.map(({ hasEnded }) => (hasEnded ? "no" : "yes")));
    return [...answers].join(",") || "-";
  }

  /** supercronic skips a job whose previous call has not ended. */
  #callIdlePods(dueMs: number): readonly Caller[] {
    return [...this.#callers]
      .filter(([pod, { endedAtMs }]) => endedAtMs < dueMs && this.#group.member(pod).running)
      .map(([pod]) => this.#prepareCall(pod, "none", ["--", "echo", "the next run has completed"]).start());
  }

  #prepareCall(pod: string, input: Input, args: readonly string[]): Caller {
    const { attempts, period } = this.#situation;
    const options = ["--lock", "report", "--try"];
    if (attempts !== "-") options.push("--attempts", attempts);
    if (period === "yes") options.push("--period", `${this.#intervalMs / MINUTE_MS}m`);
    return this.#spawn(pod, input, [...options, ...args]);
  }

  #spawn(pod: string, input: Input, args: readonly string[]): Caller {
    this.#stopped.signal.throwIfAborted();
    const command = [this.#programs.tenureRun, ...args];
    const caller = new Caller(command, urlOf(this.#group.member(pod)), input, this.#group.directory);
    this.#processes.push(caller);
    return caller;
  }

  async #duringFirstAttempt(): Promise<void> {
    const { input, job } = this.#situation;
    if (job === "long") await this.#sleepUntil(Date.now() + this.#intervalMs / 3);
    if (job === "timeout") await this.#sleepUntil(Date.now() + this.#intervalMs / 2);
    if (input === "stream") await this.#until(() => this.#queue?.delivery === "once");

    if (input === "shared" && this.#queue !== null) {
      const args = ["--lock", "other", "--try", "--attempts", "3", "--", "sh", "-c", 'read -r x && echo "$x" >>items'];
      await this.#untilSucceeded(this.#spawn("app-0", this.#queue.openReader(), args).start());
    }
  }

  /** Applies the event during the first attempt, and lets that attempt end. */
  async #applyEvent(): Promise<void> {
    const { event, job, pods } = this.#situation;
    if (event === "-") return this.#endFirstAttempt();

    const [pod = "", caller] = [...this.#callers][event === "scale" ? 1 : 0] ?? [];
    if (caller === undefined) throw new Error(`the event ${event} needs another pod`);
    const sidecar = this.#group.member(pod);

    if (event === "crash") {
      sidecar.kill("SIGKILL");
      caller.kill("SIGKILL");
    } else {
      // The preStop hook sends this signal. Cron then waits for its call, until the grace period ends.
      caller.kill("SIGWINCH");
      if (event === "delete") this.#endFirstAttempt();
      await this.#until(() => caller.hasEnded, job === "hangs" && event === "delete" ? 2_000 : WAIT_TIMEOUT_MS);
      caller.kill("SIGKILL");
      sidecar.kill("SIGTERM");
    }
    await sidecar.exited;
    this.#group.publish();
    if (event === "scale") this.#endFirstAttempt();

    if (pods === "1") {
      if (event === "delete") await this.#group.emptyDirectory(pod);
      await this.startSidecars();
      await this.#untilGranting();
    }
  }

  #endFirstAttempt(): void {
    this.#stopped.signal.throwIfAborted();
    if (this.#situation.job !== "hangs") writeFileSync(this.#proceed, "\n");
  }

  #untilSettled(): Promise<void> {
    return this.#until(() => this.#isSettled(), this.#calledAtMs + MAX_RUN_MS - Date.now(), 2_000);
  }

  /** Either an attempt hangs, or no caller remains and all pods have the same final record. */
  async #isSettled(): Promise<boolean> {
    const remaining = this.#processes.filter(({ hasEnded }) => !hasEnded);
    if (remaining.length === 0) return !/running|,/u.test(await this.#record());

    const isHanging = this.#situation.job === "hangs" && remaining.some((each) => each.secondsOf("started").length > 0);
    return isHanging && remaining.every(({ hasDecided }) => hasDecided);
  }

  /** Lists several outcomes if the pods disagree. */
  async #record(): Promise<string> {
    const outcomeIn = async (member: Sidecar): Promise<string | null> => {
      const { jobs } = JSON.parse(await read(() => member.request("GET", "/jobs"))) as JobListResponse;
      const run = jobs.find(({ startedAt }) => startedAt >= this.#calledAtMs);
      return run === undefined ? "none" : run.outcome;
    };
    return [...new Set(await Promise.all(this.#group.members.map(outcomeIn)))].join(",");
  }

  /** Aggregates the metrics of all pods as the alert rules do. A missing series yields NaN. */
  async #groupState(): Promise<GroupState> {
    const scrapes = await Promise.all(this.#group.members.map((member) => read(() => member.ops("/metrics"))));
    const values = (series: string): number[] =>
      scrapes.map((text) => Number.parseFloat(text.split(`\n${series} `)[1] ?? ""));
    const failures = (metric: string): number[] =>
      ["failed", "interrupted"].flatMap((outcome) => values(`${metric}{outcome="${outcome}"}`));

    const isCounterLost = this.#situation.pods === "1" && this.#situation.event === "delete";
    return {
      record: await this.#record(),
      total: isCounterLost ? "-" : String(failures("tenure_job_runs_total").reduce((sum, value) => sum + value)),
      shown: String(Math.max(...failures("tenure_jobs"))),
      stuck: String(Math.max(...values("tenure_jobs_stuck"))),
    };
  }

  #statusOf({ status, hasMadeAttempt }: Caller): string {
    const { attempts, job, pods } = this.#situation;
    const programStatus = job === "missing" ? "127" : "3";
    const isFailure = status === (hasMadeAttempt ? programStatus : "122");
    return attempts === "3" && pods === "3" && isFailure ? "fail" : status;
  }

  #secondsOf(event: Parameters<Caller["secondsOf"]>[0]): readonly number[] {
    return [...this.#callers.values()].flatMap((caller) => caller.secondsOf(event)).toSorted((a, b) => a - b);
  }

  /** A timeout is not an error, because the result then shows what has not happened. */
  async #until(isMet: () => boolean | Promise<boolean>, timeoutMs = WAIT_TIMEOUT_MS, intervalMs = 100): Promise<void> {
    const endMs = Date.now() + timeoutMs;
    while (!(await isMet()) && Date.now() < endMs) await this.#sleepUntil(Date.now() + intervalMs);
  }

  async #sleepUntil(wallMs: number): Promise<void> {
    while (Date.now() < wallMs) await delay(Math.max(1, wallMs - Date.now()), null, { signal: this.#stopped.signal });
  }
}
