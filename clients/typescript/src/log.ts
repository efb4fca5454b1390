/** Messages on standard error. Recurring problems are logged at most once a minute. */
import { debuglog } from "node:util";
import { describeError, isCancellation, type SidecarError } from "./errors.ts";

/** Shorter outages are normal while a sidecar starts. */
export const OUTAGE_LOG_DELAY_MS = 3_000;
const REPEAT_MS = 60_000;
/** Retries are more frequent than this, so a longer gap between two failures separates two outages. */
const OUTAGE_GAP_MS = 15_000;

export function log(message: string, ...details: readonly unknown[]): void {
  console.error("tenure: %s", message, ...details);
}

/** Logs the error of an application's callback. Returns whether the callback succeeded. */
export async function invoke(name: string, callback: () => unknown): Promise<boolean> {
  try {
    await callback();
    return true;
  } catch (error) {
    log(`${name} failed:`, error);
    return false;
  }
}

/** The error may be a failed flush, or only a driver's term for the cancellation, so it changes no result. */
export function logLateError(lock: string, error: unknown): void {
  if (error === undefined || error === null || isCancellation(error)) return;
  log(`the work under ${lock} has failed after it was notified to stop:`, error);
}

/** For routine events. They are logged only if `NODE_DEBUG` contains `tenure`. */
export const logRoutine = debuglog("tenure");

const loggedKeys = new Set<string>();

export function logOnce(message: string, key = message): void {
  if (loggedKeys.has(key)) return;
  loggedKeys.add(key);
  log(message);
}

const lastRejectionMs = new Map<string, number>();

/** Rejections can alternate with successes, so a code is logged again only after a minute without it. */
export function logRejection(error: SidecarError): void {
  const nowMs = performance.now();
  if (nowMs - (lastRejectionMs.get(error.code) ?? -Infinity) > REPEAT_MS) log(`${error.message}. Retrying`);
  lastRejectionMs.set(error.code, nowMs);
}

/** Tracks whether a sidecar responds, and logs its address when it does not. */
export class Outage {
  /** The latest failure, or null if the sidecar has responded since. */
  description: string | null = null;
  readonly #url: string;
  #logAtMs = 0;
  #lastFailureMs = 0;

  constructor(url: string) {
    this.#url = url;
  }

  end(): void {
    this.description = null;
  }

  /** @param overdueMs how long the response had already been overdue when the failure was detected */
  record(error: unknown, overdueMs = 0): void {
    const nowMs = performance.now();
    if (this.description === null || nowMs - this.#lastFailureMs > OUTAGE_GAP_MS) {
      this.#logAtMs = nowMs + OUTAGE_LOG_DELAY_MS - overdueMs;
    }
    this.#lastFailureMs = nowMs;
    this.description = `the sidecar at ${this.#url} is unreachable: ${describeError(error)}`;
    if (nowMs < this.#logAtMs) return;
    this.#logAtMs = nowMs + REPEAT_MS;
    log(`${this.description}. Retrying; set TENURE_URL to change the address`);
  }
}
