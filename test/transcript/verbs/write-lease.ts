/** `write-lease`: a leader needs a write of the Lease before it changes two voters that may run an older version. */
import type { Verb } from "../harness/verb.ts";

export const writeLease: Verb = {
  usage: "write-lease m0 -- reports that the leader has written the Lease, which it needs to change two voters",
  run(world, args) {
    const node = world.node(args.positional("member"));
    world.step(node, { kind: "planWritten", plan: node.ticketPlan(world.nowMs) });
  },
};
