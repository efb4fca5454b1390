/** `write-lease`: a leader revokes the recovery ticket of an unresponsive voter by a write of the Lease. */
import type { Verb } from "../harness/verb.ts";

export const writeLease: Verb = {
  usage: "write-lease m0 -- reports that the leader has written the Lease, which revokes overdue tickets",
  run(world, args) {
    const node = world.node(args.positional("member"));
    world.step(node, { kind: "planWritten", plan: node.ticketPlan(world.nowMs) });
  },
};
