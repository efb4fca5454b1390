/**
 * Checks leader stickiness: a node that has recently received an append from a leader neither starts a pre-vote nor
 * grants one (Raft dissertation, 4.2.3 and 9.6).
 */
import { usableLeaseMs } from "../../../src/core/lease/timing.ts";
import { isAppend } from "./appends.ts";
import type { ObservedStep } from "./checks.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { check, ROUNDING_MS } from "./violation.ts";

export class StickinessChecks {
  /** Until when each process considers a leader active, on its CLOCK_MONOTONIC; -Infinity if it knows none. */
  readonly #leaderActiveUntil = new WeakMap<NodeProcess, number>();

  /** A node that has ever made a promise may have been in contact with a leader just before it restarted. */
  onCoreStart(sidecar: NodeProcess): void {
    const { settings, disk } = sidecar.machine;
    const { leaseDurationMs, clockDrift } = settings.timing;
    const promised = disk.hardState.largestPromiseMs > 0;
    const until = sidecar.clock.monotonic() + usableLeaseMs(leaseDurationMs, clockDrift);
    this.#leaderActiveUntil.set(sidecar, promised ? until : -Infinity);
  }

  onStep(sidecar: NodeProcess, { effects, input, before, view, now }: ObservedStep): void {
    const { position, settings } = sidecar.machine;
    const leaderActiveUntil = this.#leaderActiveUntil.get(sidecar) ?? -Infinity;
    const leads = before?.role === "leader" && before.term === view.term && before.isLeaseValid && view.isLeaseValid;
    for (const { message } of effects.send) {
      const grantsPreVote = message.kind === "preVoteReply" && message.granted;
      if (!grantsPreVote && message.kind !== "preVoteRequest") continue;
      const hasActiveLeader = now.monotonicMs < leaderActiveUntil - ROUNDING_MS;
      check(
        !hasActiveLeader,
        "leader stickiness",
        () => `n${position} sends a ${message.kind} while its leader is active`,
      );
      check(
        !leads || view.revoked,
        "leader stickiness",
        () => `n${position} supports a pre-vote while its own lease is valid`,
      );
    }
    // A leader or candidate follows no other leader.
    if (view.role === "leader" || view.role === "candidate") this.#leaderActiveUntil.set(sidecar, -Infinity);
    if (input.kind !== "message" || !isAppend(input.message)) return;
    const { leaseDurationMs, term } = input.message;
    // An append from a deposed leader is ignored.
    if (term < view.term || !effects.send.some(({ message }) => message.kind === "appendReply")) return;
    this.#leaderActiveUntil.set(sidecar, now.monotonicMs + usableLeaseMs(leaseDurationMs, settings.timing.clockDrift));
  }
}
