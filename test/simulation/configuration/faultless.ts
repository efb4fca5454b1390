/** A configuration without random faults, for the playground and for tests that script their own faults. */
import type { NodeSettings, Swarm } from "./swarm.ts";

/**
 * @param nodes the settings of each node; all start as voters of one group
 * @param latencyMs the fixed latency of every message
 */
export function faultless(drawn: Swarm, nodes: readonly NodeSettings[], latencyMs: number): Swarm {
  const numbers = Object.entries(drawn).filter(([, value]) => typeof value === "number");
  const link = { ...drawn.healthyLink, latencyMs, jitterMs: 0, ordered: true };
  const timings = nodes.map(({ timing }) => timing);
  return {
    ...drawn,
    ...Object.fromEntries(numbers.map(([name]) => [name, 0])),
    start: "formed",
    voters: nodes.length,
    replicas: nodes.length,
    nodes,
    driftBound: Math.min(...timings.map(({ clockDrift }) => clockDrift)),
    rates: "exact",
    fastRecovery: true,
    handoverOnApiLoss: false,
    every: {},
    link,
    healthyLink: link,
    unitMs: Math.max(...timings.map(({ leaseDurationMs }) => leaseDurationMs)),
  };
}
