/** `tick`: ticks a member now, whether or not it is due. */
import type { Verb } from "../harness/verb.ts";

export const tick: Verb = {
  usage: "tick m0 -- ticks the member at the current time",
  run(world, args) {
    world.tick(world.node(args.positional("member")));
  },
};
