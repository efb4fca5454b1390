/** The metrics of the program and the relay of `tenure-run`, and of the pod's revision. Unused gauges are absent. */
import type { NodeEvent, NodeSample, Observer } from "../../ports/observer.ts";
import { PROGRAM_STATES } from "./api.ts";
import { VERDICTS } from "../rollouts/api.ts";
import type { MetricFactory } from "../../ops/metric-factory.ts";

export interface ProgramMetrics extends Observer {
  set(sample: Pick<NodeSample, "program" | "relay" | "verdict">): void;
}

export function createProgramMetrics(factory: MetricFactory): ProgramMetrics {
  const states = factory.gauge(
    "tenure_program_state",
    "1 for the state of the program that tenure-run last started as the leader in this pod, 0 for the other states: " +
      "starting, ready, not-ready or exited. Absent before the first start, and after a single successful exit.",
    ["state"],
  );
  const failures = factory.counter(
    "tenure_program_failures_total",
    "Number of times that the leader's program in this pod crashed, or failed its startup or liveness probe.",
  );
  const verdicts = factory.gauge(
    "tenure_revision_state",
    "1 for the verdict on this pod's revision, 0 for the other verdicts: untried, proven or failed. Three " +
      "interrupted trials count as failed. Absent without TENURE_VERIFY_ROLLOUTS.",
    ["state"],
  );
  const held = factory.gauge(
    "tenure_relay_held_connections",
    "Number of connections that this pod's relay holds until a program is ready. Absent without a relay.",
  );
  const rejected = factory.counter(
    "tenure_relay_rejected_connections_total",
    "Number of connections that this pod's relay has reset because of a limit. Absent without a relay.",
  );
  return {
    observe(event: NodeEvent) {
      if (event.kind === "programChanged" && event.failed) failures.inc();
    },
    set({ program, relay, verdict }) {
      for (const state of VERDICTS) if (verdict !== null) verdicts.set({ state }, Number(state === verdict));
      states.reset();
      for (const state of PROGRAM_STATES) if (program !== null) states.set({ state }, Number(state === program));
      held.remove();
      rejected.remove();
      if (relay === null) return;
      held.set(relay.held);
      rejected.inc(relay.rejected);
    },
  };
}
