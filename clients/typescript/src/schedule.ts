/** Runs a job on a schedule that the sidecar evaluates. This module neither parses it nor reads the clock. */
import { setTimeout as delay } from "node:timers/promises";
import { parseAddress } from "./address.ts";
import { describeError, SidecarError } from "./errors.ts";
import type { Hold, HoldOptions } from "./hold.ts";
import { RESPONSE_TIMEOUT_MS, sendOnce } from "./http.ts";
import { log, logOnce } from "./log.ts";
import { COMMON_OPTIONS, type OptionNames, rejectUnknownOptions } from "./options.ts";
import type { SidecarOptions } from "./sidecar.ts";
import { runJob } from "./try-run.ts";

const OUTAGE_WAIT_MS = 1_000;

export interface ScheduleOptions extends HoldOptions, SidecarOptions {
  /** A name such as `Europe/Berlin`. The default is UTC. */
  readonly timeZone?: string | undefined;
  /** How often an occurrence may start if it fails or is interrupted. The default is 1. */
  readonly attempts?: number | undefined;
  /** How late an occurrence may start. After that, it is missed. The default is one hour. */
  readonly maxDelayMs?: number | undefined;
  /** Ends the schedule. A run in progress may finish. */
  readonly signal?: AbortSignal | undefined;
}

const OPTIONS: OptionNames<ScheduleOptions> = {
  ...COMMON_OPTIONS,
  timeZone: true,
  attempts: true,
  maxDelayMs: true,
  signal: true,
};

interface Plan {
  readonly cursor?: string;
  readonly run?: { readonly dueAt: number; readonly attemptsLeft: number };
  readonly waitMs: number;
}

/**
 * Calls `work` for each occurrence of a cron expression, in one of the pods that call this function. An error of `work`
 * is logged and recorded. Resolves after `signal` has been aborted, and rejects if the schedule is invalid.
 */
export async function schedule(
  name: string,
  cron: string,
  work: (hold: Hold, due: Date) => unknown,
  options: ScheduleOptions = {},
): Promise<void> {
  rejectUnknownOptions("schedule", options, OPTIONS);
  const { timeZone = "UTC", attempts = 1, maxDelayMs, signal, ...holdOptions } = options;
  const url = parseAddress(options.url ?? process.env["TENURE_URL"]);
  const query = new URLSearchParams({ name, cron, timeZone, attempts: String(attempts) });
  if (maxDelayMs !== undefined) query.set("maxDelayMs", String(maxDelayMs));

  for (;;) {
    if (signal?.aborted === true) return;
    const { cursor, run, waitMs } = await requestPlan(url, query);
    if (cursor !== undefined) query.set("cursor", cursor);
    if (run !== undefined) {
      const job = { ...holdOptions, due: run.dueAt, attemptsLeft: run.attemptsLeft };
      await runJob(name, (hold) => work(hold, new Date(run.dueAt)), job).catch((error: unknown) =>
        log(`job ${JSON.stringify(name)} has not succeeded`, error),
      );
    }
    await delay(waitMs, undefined, { signal }).catch(() => {});
  }
}

async function requestPlan(url: string, query: URLSearchParams): Promise<Plan> {
  try {
    const path = `/schedule?${query.toString()}`;
    return (await sendOnce(url, { method: "GET", path, timeoutMs: RESPONSE_TIMEOUT_MS })) as Plan;
  } catch (error) {
    if (error instanceof SidecarError && !error.isTemporary) throw error;
    logOnce(`waiting for the sidecar: ${describeError(error)}`);
    return { waitMs: OUTAGE_WAIT_MS };
  }
}
