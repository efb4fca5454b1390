/** `wake`: advances time until a member is due, and ticks only that member. */
import type { Verb } from "../harness/verb.ts";

export const wake: Verb = {
  usage: "wake m0 -- advances to the member's next deadline, if it is in the future, and ticks it",
  run(world, args) {
    const node = world.node(args.positional("member"));
    world.nowMs = Math.max(world.nowMs, node.core.wakeAt(node.at(world.nowMs)));
    world.tick(node);
  },
};
