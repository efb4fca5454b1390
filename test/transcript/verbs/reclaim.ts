/** `reclaim`: makes the leader release the lock and claim it again for another client in its pod. */
import type { Verb } from "../harness/verb.ts";

export const reclaim: Verb = {
  usage: "reclaim m0",
  run(world, args) {
    world.step(world.node(args.positional("member")), { kind: "reclaim" });
  },
};
