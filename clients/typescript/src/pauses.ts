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
const latestPause = { startMs: -Infinity, endMs: -Infinity };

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
  const leftMs = deadlineMs - latestPause.endMs;
  return latestPause.endMs + (leftMs > 0 ? Math.min(Math.max(leftMs / 2, MIN_GRACE_MS), MAX_GRACE_MS) : MAX_GRACE_MS);
}

/** Names the setting to raise if a pause has outlasted the deadline of this lost grant. */
export function logLossAfterPause({ name, deadlineMs, owner }: Grant): void {
  if (owner.endpoint === null) return;
  detectPause();
  const { startMs, endMs } = latestPause;
  if (deadlineMs < startMs || deadlineMs > endMs) return;
  const seconds = ((endMs - startMs) / 1_000).toFixed(1);
  const setting = owner.endpoint.isContinuous ? "TENURE_RENEWAL_TIMEOUT" : "TENURE_APPLICATION_TIMEOUT";
  log(
    `${describeLock(name)} was lost after this process was paused or blocked for ${seconds} s. ` +
      `To tolerate longer pauses, raise ${setting} in the sidecar`,
  );
}

/** A pause lasts until the event loop runs timers again, so this also detects one that is still in progress. */
function detectPause(): void {
  const nowMs = performance.now();
  if (nowMs - lastBeatMs <= HEARTBEAT_MS + MIN_LATENESS_MS) return;
  latestPause.startMs = lastBeatMs;
  latestPause.endMs = nowMs;
}

function beat(): void {
  detectPause();
  resetHeartbeat();
  if (watchers > 0) return;
  clearInterval(heartbeat);
  heartbeat = undefined;
}
