/** Changes the label tenure/promoted of simulated pods whose template has tenure/eligible=when-promoted. */
import { NodeApplication } from "../../../src/node/services/application.ts";
import { UNPROMOTED } from "../../../src/ports/rights.ts";
import type { NodeWorld } from "../../simulation/engine/node-world.ts";

export function setPromoted(world: NodeWorld, pods: readonly number[], isPromoted: boolean): void {
  for (const pod of pods) void new NodeApplication(world.node(pod)).setExcludedBy(isPromoted ? null : UNPROMOTED);
}
