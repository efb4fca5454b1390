/**
 * Runs the five scheduler examples in three pods with default sidecar settings, while sidecars and applications are
 * killed, paused and replaced. Every occurrence must start exactly once, unless its claimant was killed or terminated.
 *
 * The default period of one second is shorter than a failover, which permits two more outcomes. A scheduler that waits
 * for one occurrence does not fire the following ones, just as if its job were slow. An occurrence can also be
 * overtaken by more occurrences than a job record lists (J2). Neither is permitted if the period outlasts every fault.
 *
 * OCCURRENCES=200 PERIOD_SECONDS=10 selects the full run. Every run injects each fault at least once.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import { MAX_JOB_OCCURRENCES } from "../../src/base/limits.ts";
import { missingProgram } from "../support/example-worker.ts";
import { LocalGroup } from "../support/local-group.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { PERIOD_MS, SCHEDULER_EXAMPLES, type SchedulerExample } from "./support/scheduler-examples.ts";
import { SchedulerPods } from "./support/scheduler-pods.ts";
import type { JobRequest, SchedulerProcess } from "./support/scheduler-process.ts";

const OCCURRENCES = Number(process.env["OCCURRENCES"] ?? 25);
if (!Number.isInteger(OCCURRENCES) || OCCURRENCES < 1) throw new Error("OCCURRENCES must be a positive integer");
/** Faults are injected within this time after a due time, while the claims are in flight. */
const CLAIM_WINDOW_MS = 40;
/** Longer than any fault delays an occurrence: a failover, or the wait of 7 s for a holder that has crashed. */
const LONGEST_DELAY_MS = 10_000;

type Outcome = "startedOnce" | "startedTwice" | "claimantDied" | "overtaken" | "dropped" | "notFired";

const PERMITTED: ReadonlySet<Outcome> = new Set([
  "startedOnce",
  "claimantDied",
  ...(PERIOD_MS < LONGEST_DELAY_MS ? (["notFired", "overtaken"] as const) : []),
] as const);

const skipReasons = new Map<SchedulerExample, string>();
let directory: TemporaryDirectory;
let group: LocalGroup | undefined;
let pods: SchedulerPods | undefined;
/** The due times during which the faults were injected. */
let dueTimes: readonly number[] = [];
/** Reported after the starts have been checked, so that a timeout cannot hide a duplicate. */
let failure: unknown = null;

async function prepare(example: SchedulerExample): Promise<[SchedulerExample, readonly string[]][]> {
  const path = join(directory.path, String(SCHEDULER_EXAMPLES.indexOf(example)));
  mkdirSync(path);
  const missing = missingProgram(example.needs);
  const reason = missing === null ? await example.install(path) : `needs ${missing}`;
  if (reason === null) return [[example, example.command(path)]];
  skipReasons.set(example, reason);
  return [];
}

async function injectFaults(sidecars: LocalGroup, targets: SchedulerPods): Promise<void> {
  const faults: readonly ((leader: string, follower: string) => Promise<void>)[] = [
    (leader) => targets.killApplications(leader),
    (leader) => targets.killSidecar(leader),
    (_, follower) => targets.killSidecar(follower),
    (leader) => targets.pauseSidecar(leader),
    (leader) => targets.pauseApplications(leader),
    () => targets.rollingUpdate(),
  ];
  const first = Math.ceil(Date.now() / PERIOD_MS) * PERIOD_MS;
  for (let step = 0; step < faults.length || dueTimes.length < OCCURRENCES; step++) {
    const leader = await sidecars.untilFormed();
    const follower = sidecars.othersThan(leader)[step % 2] ?? leader;
    await delay(PERIOD_MS - (Date.now() % PERIOD_MS) + ((step * 7) % CLAIM_WINDOW_MS));
    await faults[step % faults.length]?.(leader.name, follower.name);
    const length = Math.ceil((Date.now() - first) / PERIOD_MS);
    dueTimes = Array.from({ length }, (_, index) => first + index * PERIOD_MS);
    await targets.untilAllRun();
  }
  const requests = targets.processes.flatMap((each) => (each.stoppedAt === null ? each.requests : []));
  await sidecars.until("the open requests to end", () => requests.every(({ endedAt }) => endedAt !== null) || null);
}

/** A killed process leaves its request open. One that received SIGTERM cancels it, possibly after its claim. */
function wasInterrupted({ endedAt, denial }: JobRequest, stoppedAt: number): boolean {
  return endedAt === null || (denial === undefined && endedAt >= stoppedAt);
}

function outcomeOf(due: number, starts: readonly number[], processes: readonly SchedulerProcess[]): Outcome {
  const count = starts.filter((dueAt) => dueAt === due).length;
  if (count > 0) return count === 1 ? "startedOnce" : "startedTwice";
  const interrupted: JobRequest[] = [];
  const completed: JobRequest[] = [];
  for (const { requests, stoppedAt } of processes) {
    for (const request of requests.filter(({ dueAt }) => dueAt === due)) {
      (stoppedAt !== null && wasInterrupted(request, stoppedAt) ? interrupted : completed).push(request);
    }
  }
  // The only valid reason for a surviving process not to start the job is that the group had recorded a claim, or
  // so many later ones that it could not tell.
  if (completed.some(({ denial }) => denial !== "already-ran" && denial !== "job_unrecorded")) return "dropped";
  if (interrupted.some(({ grantedAt }) => grantedAt !== null || completed.length > 0)) return "claimantDied";
  if (completed.length === 0) return processes.some((each) => wasWaiting(each, due)) ? "notFired" : "dropped";
  const overtakenAt = due + MAX_JOB_OCCURRENCES * PERIOD_MS;
  return completed.every(({ endedAt }) => (endedAt ?? 0) >= overtakenAt) ? "overtaken" : "dropped";
}

/** Whether the process was busy with an earlier occurrence. A scheduler needs some time to resume after a call. */
function wasWaiting({ requests, stoppedAt }: SchedulerProcess, due: number): boolean {
  return requests.some(({ dueAt, endedAt }) => dueAt < due && (endedAt ?? stoppedAt ?? Infinity) > due - PERIOD_MS / 2);
}

beforeAll(
  async () => {
    directory = await createTemporaryDirectory();
    const commands = new Map((await Promise.all(SCHEDULER_EXAMPLES.map(prepare))).flat());
    if (commands.size === 0) return;
    group = await LocalGroup.start({ size: 3, defaultTiming: true });
    pods = new SchedulerPods(group, commands);
    try {
      await pods.start();
      await injectFaults(group, pods);
    } catch (error) {
      failure = error;
    }
  },
  2 * HANG_TIMEOUT_MS + OCCURRENCES * PERIOD_MS,
);

afterAll(async () => {
  await pods?.stop();
  await group?.stop();
  await directory.remove();
});

it.for(SCHEDULER_EXAMPLES)(
  "$name starts each occurrence once despite kills, pauses and updates",
  (example, context) => {
    context.skip(skipReasons.has(example), skipReasons.get(example));
    const processes = pods?.processesOf(example) ?? [];
    const starts = processes.flatMap((each) => each.starts);
    const outcomes = Object.groupBy(dueTimes, (due) => outcomeOf(due, starts, processes));
    const missed = dueTimes.filter((due) => !PERMITTED.has(outcomeOf(due, starts, processes)));
    const counts = Object.entries(outcomes).map(([outcome, { length }]) => `${outcome} ${length}`);
    console.info(`${example.name}: ${dueTimes.length} occurrences; ${counts.join(", ")}`);
    context.onTestFailed(() => {
      for (const { pod, program, requests } of processes) {
        const affected = requests.filter(({ dueAt }) => missed.includes(dueAt) || missed.includes(dueAt + PERIOD_MS));
        console.error(`--- ${pod}, requests at and before the misses: ${JSON.stringify(affected)}\n${program.output}`);
      }
    });

    const repeated = starts.filter((dueAt, index) => starts.slice(0, index).includes(dueAt));
    assertSafety(() => expect(repeated, "occurrences that started more than once").toEqual([]));
    if (failure !== null) throw new Error("the faults did not run to their end", { cause: failure });
    const requested = processes.flatMap(({ requests }) => requests.map(({ dueAt }) => dueAt));
    const unscheduled = [...requested, ...starts].filter((dueAt) => dueAt % PERIOD_MS !== 0);
    expect(unscheduled, "requests or starts without a scheduled due time").toEqual([]);
    expect(missed, "occurrences that never started").toEqual([]);
    expect(dueTimes.length).toBeGreaterThanOrEqual(OCCURRENCES);
  },
);
