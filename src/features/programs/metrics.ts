/** The metrics of the program and the relay of `tenure-run`. Unused gauges are absent. */
import type { ExtraMetrics } from "../../adapters/ops/metrics.ts";
import { PROGRAM_STATES, type ProgramSample } from "./api.ts";

/** @param sample receives the token with which this pod leads, or 0 */
export function programMetrics(sample: (token: number) => ProgramSample): ExtraMetrics {
  return (factory) => {
    const states = factory.gauge(
      "tenure_program_state",
      "1 for the state of the program that tenure-run last started as the leader in this pod, 0 for the other " +
        "states: starting, ready, not-ready or exited. Absent before the first start, and after a single successful " +
        "exit.",
      ["state"],
    );
    const failures = factory.counter(
      "tenure_program_failures_total",
      "Number of times that the leader's program in this pod crashed, or failed its startup or liveness probe.",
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
      observe(event) {
        if (event.kind === "programChanged" && event.failed) failures.inc();
      },
      update({ token }) {
        const { program, relay } = sample(token);
        states.reset();
        for (const state of PROGRAM_STATES) if (program !== null) states.set({ state }, Number(state === program));

        held.remove();
        rejected.remove();
        if (relay === null) return;
        held.set(relay.held);
        rejected.inc(relay.rejected);
      },
    };
  };
}
