/** Checks the durations that a leader requests while its lease stretches and shrinks (L9). */
import { maxStretchOf } from "../../../src/core/lease/stretch.ts";
import { namedLockTtlMs } from "../../../src/core/lease/timing.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { check, ROUNDING_MS } from "./violation.ts";
import type { CheckContext, ObservedStep } from "./checks.ts";

export class StretchChecks {
  readonly #context: CheckContext;
  /** The duration that each leader requests, and the time of its latest round on its holder clock. */
  readonly #requests = new WeakMap<
    NodeProcess,
    { readonly leaseMs: number; readonly round: number; readonly atMs: number }
  >();

  constructor(context: CheckContext) {
    this.#context = context;
  }

  onStep(sidecar: NodeProcess, { view, before, now }: ObservedStep): void {
    if (view.role !== "leader") return;
    const { machine, node } = sidecar;
    const { timing } = node.options;
    const leaseMs = view.leaderLeaseMs;
    check(
      leaseMs >= timing.leaseDurationMs && leaseMs <= maxStretchOf(timing) * timing.leaseDurationMs,
      "stretch",
      () => `n${machine.position} requests ${leaseMs} ms; D is ${timing.leaseDurationMs} ms`,
    );
    machine.longestLeaseMs = Math.max(machine.longestLeaseMs, leaseMs);
    const previous = before?.role === "leader" && before.term === view.term ? this.#requests.get(sidecar) : undefined;
    const round = sidecar.core?.leadershipView().round ?? 0;
    if (previous?.round === round) return;
    this.#requests.set(sidecar, { leaseMs, round, atMs: now.holderMs });
    if (previous === undefined || previous.leaseMs === leaseMs) return;
    const { counters } = this.#context;
    if (leaseMs > previous.leaseMs) counters.leaseStretched += 1;
    else if (leaseMs === timing.leaseDurationMs) counters.leaseShrunk += 1;
    check(
      now.holderMs + namedLockTtlMs(leaseMs) >= previous.atMs + namedLockTtlMs(previous.leaseMs) - ROUNDING_MS,
      "stretch",
      () => `n${machine.position} shrinks from ${previous.leaseMs} to ${leaseMs} ms too quickly`,
    );
  }
}
