/**
 * Detects pauses of this process: garbage collection, CPU throttling, SIGSTOP or a blocked event loop. The rule is in
 * docs/reference/writing-a-client.md#pauses.
 */
import type { Grant } from "./grant.ts";
import { describeLock } from "./local-holds.ts";
import { log } from "./log.ts";

const HEARTBEAT_MS = 100;
/** A heartbeat that is less late than this is scheduling noise. */
const MIN_LATENESS_MS = 100;
const MIN_GRACE_MS = 250;
export const MAX_GRACE_MS = 1_000;

let watchers = 0;
let heartbeat: NodeJS.Timeout | undefined;
let lastBeatMs = 0;
/** The pauses that no later one is as long as, so the first is the longest and the last is the latest. */
let pauses: readonly { readonly lengthMs: number; readonly endMs: number }[] = [];

/** Detects pauses until the returned function is called. All callers share one timer. */
export function watchPauses(): () => void {
  watchers += 1;
  if (heartbeat === undefined) {
    resetHeartbeat();
    heartbeat = setInterval(beat, HEARTBEAT_MS).unref();
  }
  return () => {
    watchers -= 1;
  };
}

/** The time since the last heartbeat does not count as a pause. */
export function resetHeartbeat(): void {
  lastBeatMs = performance.now();
}

/** Returns the time until which the sidecar may renew this deadline because of the latest pause. */
export function graceEndMs(deadlineMs: number): number {
  detectPause();
  const endMs = pauses.at(-1)?.endMs ?? -Infinity;
  const leftMs = deadlineMs - endMs;
  return endMs + (leftMs > 0 ? Math.min(Math.max(leftMs / 2, MIN_GRACE_MS), MAX_GRACE_MS) : MAX_GRACE_MS);
}

/** Explains the loss of this grant if a pause has outlasted its deadline. */
export function logLossAfterPause({ name, deadlineMs, isLost, owner }: Grant): void {
  if (owner.endpoint === null) return;
  detectPause();
  const longest = pauses.find(({ endMs }) => endMs >= deadlineMs);
  if (longest === undefined) return;
  const seconds = (longest.lengthMs / 1_000).toFixed(1);
  const setting = owner.endpoint.isContinuous ? "TENURE_RENEWAL_TIMEOUT" : "TENURE_APPLICATION_TIMEOUT";
  // A timeout of the sidecar can be the cause only if the sidecar has ended the hold.
  const advice = isLost
    ? `To tolerate longer pauses, raise ${setting} in the sidecar, ` +
      "and TENURE_LEASE_DURATION if the sidecar was paused too"
    : "No renewal arrived in time. Give this process and its sidecar more CPU, or request fewer locks at once";
  log(`${describeLock(name)} was lost after this process was paused or blocked for ${seconds} s. ${advice}`);
}

/** A pause lasts until the event loop runs timers again, so this also detects one that is still in progress. */
function detectPause(nowMs = performance.now()): void {
  const lengthMs = nowMs - lastBeatMs;
  if (lengthMs <= HEARTBEAT_MS + MIN_LATENESS_MS) return;
  pauses = [...pauses.filter((earlier) => earlier.lengthMs > lengthMs), { lengthMs, endMs: nowMs }];
}

function beat(): void {
  // A second reading of the clock could follow a pause, and so conceal it.
  const nowMs = performance.now();
  detectPause(nowMs);
  lastBeatMs = nowMs;
  if (watchers > 0) return;
  clearInterval(heartbeat);
  heartbeat = undefined;
}
