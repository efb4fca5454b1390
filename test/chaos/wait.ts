/** Waits for a condition, and returns whether it held in time. */
import { setTimeout as delay } from "node:timers/promises";

const POLL_MS = 20;

/** Whether `look` returned true within `patienceMs`. */
export async function within(
  patienceMs: number,
  look: () => boolean | Promise<boolean>,
  pollMs = POLL_MS,
): Promise<boolean> {
  const end = performance.now() + patienceMs;
  while (performance.now() < end) {
    if (await look()) return true;
    await delay(pollMs);
  }
  return look();
}
