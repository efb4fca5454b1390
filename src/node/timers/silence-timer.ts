/**
 * A timer for deadlines at which a client counts as silent.
 *
 * After a stall, Node.js runs the timers that are due before it reads the input that has arrived meanwhile, so a plain
 * timer would blame the client for this process's stall. This one leaves time to read that input first. It is always
 * late, so it must not be used to end anything that has to end by its deadline.
 */
import { type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import { DeadlineTimer } from "./deadline-timer.ts";

/** Longer than the turns of the event loop that accept a connection and read its request. */
const READ_MS = 10;

export class SilenceTimer extends DeadlineTimer {
  /** @param onDeadline receives a time since which the input has been read. Spurious and late calls are possible. */
  constructor(clock: Clock, nextDeadline: (now: Now) => MonotonicMs | null, onDeadline: (readAt: Now) => void) {
    super(clock, nextDeadline, () => {
      const firedAt = clock.now();
      clock.wakeAt(monotonicMs(firedAt.monotonicMs + READ_MS), () => onDeadline(firedAt));
    });
  }
}
