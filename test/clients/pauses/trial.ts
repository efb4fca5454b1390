/**
 * One trial of the pause sweep: a worker acquires locks from a real sidecar, is paused once, and finishes its work.
 *
 * A worker reads one command per line, and prints events as `{seen, lock, value}`. Times are CLOCK_MONOTONIC.
 *
 * - `started`: the work was called, with this token. If `run` calls it again, it returns at once.
 * - `pausing`: the pause begins, and ends at this time. The worker pauses itself, unless it is to be frozen.
 * - `finished`: the loop has processed all items.
 * - `stopped`: the loop has ended. The value is the time at which its last successful check began.
 * - `returned`: the library's call has ended, with "ok" or an error.
 * - `overrun`, `interrupted`: the library has called the overrun handler, or has interrupted an item.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { JobListResponse } from "../../../src/features/jobs/api.ts";
import { monotonicMs } from "../../support/process-test.ts";
import type { Leader, Sidecar } from "../../support/sidecar.ts";
import { waitFor } from "../../support/timeout.ts";
import type { Driver, DriverEvent } from "../driver.ts";
import type { Cause, Library } from "./libraries.ts";

export interface Loop {
  /** `leader` is `run` with the default lock. The other calls use named locks. */
  readonly call: "leader" | "run" | "mutex" | "job";
  /** The check before each item. With "none", the work returns straight after the pause. */
  readonly check: string;
}

/** Starts a call whose loop processes items until `workMs` after the end of the pause. */
export interface HoldCommand extends Loop {
  readonly lock: string;
  readonly workMs: number;
}

/** Makes the next item under this lock pause the worker, until `offsetMs` after the library's reference instant. */
export interface PauseCommand {
  readonly lock: string;
  readonly cause: Cause;
  readonly offsetMs: number;
}

export interface Plan {
  /** The pause happens in an item of the first loop, and is aimed at that loop's lock. */
  readonly loops: readonly [Loop, ...Loop[]];
  /** The time between the start of the work and the pause, which sets the pause's phase in the renewal cycle. */
  readonly phaseMs: number;
  readonly end: readonly [from: "stop time" | "deadline", offsetMs: number];
  readonly threat?: "a successor" | "an unresponsive sidecar";
}

export interface Subject {
  readonly library: Library;
  readonly cause: Cause;
  readonly sidecar: Sidecar;
  readonly worker: Driver;
}

export interface History extends HoldCommand {
  readonly events: DriverEvent[];
  /** The successor's start, or the latest deadline that an unresponsive sidecar can have given. */
  lostMs: number | null;
  outcome: string | null;
}

const SUCCESSOR_POLL_MS = 250;
/** Longer than the library's wait for a renewal after a pause. */
const SILENCE_MS = 1_500;

/** The longest validity of a grant, with the default lease duration and clock drift. */
export const leaseMsOf = ({ call }: Loop): number => (call === "leader" ? 1_637 : 4_091);

export const valueOf = ({ events }: History, event: string): DriverEvent["value"] =>
  events.find(({ seen }) => seen === event)?.value;

const sleepUntil = (timeMs: number): Promise<void> => delay(Math.max(0, timeMs - monotonicMs()));

export class Trial {
  readonly plan: Plan;
  readonly subject: Subject;
  readonly histories: readonly [History, ...History[]];
  readonly #logStart: number;

  constructor(subject: Subject, plan: Plan) {
    this.subject = subject;
    this.plan = plan;
    this.#logStart = subject.worker.stderr.length;
    const historyOf = (loop: Loop): History => {
      const lock = `${loop.call}-${loop.check}-${randomUUID().slice(0, 8)}`;
      // Without a sidecar, the loop must be ended by a check. Otherwise it outlasts the wait for a renewal.
      const workMs = plan.threat === "an unresponsive sidecar" ? 2 * leaseMsOf(loop) : 300;
      return { ...loop, lock, workMs: loop.check === "none" ? 0 : workMs, events: [], lostMs: null, outcome: null };
    };
    const [first, ...others] = plan.loops;
    this.histories = [historyOf(first), ...others.map((loop) => historyOf(loop))];
  }

  get log(): string {
    return this.subject.worker.stderr.slice(this.#logStart);
  }

  async run(): Promise<void> {
    const { sidecar, worker } = this.subject;
    const { phaseMs, threat } = this.plan;
    for (const { lock, call, check, workMs } of this.histories) worker.send("hold", { lock, call, check, workMs });
    await this.#until(["started", "returned"]);
    await delay(phaseMs);
    if (threat === "an unresponsive sidecar") {
      await sidecar.pause();
      for (const history of this.histories) history.lostMs = monotonicMs() + leaseMsOf(history);
    }
    await this.#pause();
    await this.#until(["stopped", "returned"]);
    if (threat === "an unresponsive sidecar") {
      if (this.histories.some(({ check }) => check === "none")) await delay(SILENCE_MS);
      sidecar.resume();
    }
    await this.#until(["returned"]);
    await waitFor(() => this.#readOutcomes());
  }

  async #pause(): Promise<void> {
    const { library, cause, worker } = this.subject;
    const [target] = this.histories;
    const [from, afterMs] = this.plan.end;
    const instantsMs = { "stop time": 0, deadline: Math.round(leaseMsOf(target) / 4) };
    const offsetMs = instantsMs[from] - instantsMs[library.reference] + afterMs;
    worker.send("pause", { lock: target.lock, cause, offsetMs } satisfies PauseCommand);
    await this.#until(["pausing"], [target]);
    const resumeMs = Number(valueOf(target, "pausing"));
    if (cause === "a frozen process") worker.kill("SIGSTOP");
    const contested = this.plan.threat === "a successor" ? this.histories : [];
    await Promise.all(contested.map((history) => this.#contest(history, resumeMs - 2 * SUCCESSOR_POLL_MS)));
    await sleepUntil(resumeMs);
    worker.kill("SIGCONT");
  }

  /** Requests the lock as another process, and releases it at once so that the worker's `run` can end. */
  async #contest(history: History, untilMs: number): Promise<void> {
    const { sidecar } = this.subject;
    const [method, path] = history.call === "leader" ? ["GET", ""] : ["PUT", `/locks/${history.lock}`];
    while (history.lostMs === null && monotonicMs() < untilMs) {
      const { status, text } = await sidecar.request(method, `${path}/leader?client=successor`);
      if (status === 200) {
        history.lostMs = monotonicMs();
        const { token } = JSON.parse(text) as Leader;
        await sidecar.request("POST", `${path}/resign?client=successor`, { body: { token } });
      } else await delay(SUCCESSOR_POLL_MS);
    }
  }

  /** Records events until each of the histories has one of those wanted. */
  async #until(wanted: readonly string[], histories: readonly History[] = this.histories): Promise<void> {
    for (const history of histories) {
      while (!history.events.some(({ seen }) => wanted.includes(seen))) {
        const event = await this.subject.worker.next();
        if (event === null) throw new Error(`no "${wanted[0]}" event in ${JSON.stringify(history)}\n${this.log}`);
        if (event.lock === undefined) throw new Error(`unexpected event ${JSON.stringify(event)}\n${this.log}`);
        this.histories.find(({ lock }) => lock === event.lock)?.events.push(event);
      }
    }
  }

  async #readOutcomes(): Promise<void> {
    const { jobs } = JSON.parse((await this.subject.sidecar.request("GET", "/jobs")).text) as JobListResponse;
    for (const history of this.histories) {
      history.outcome = jobs.find(({ name }) => name === history.lock)?.outcome ?? null;
    }
    if (this.histories.some(({ outcome }) => outcome === "running")) throw new Error("a job is still running");
  }
}
