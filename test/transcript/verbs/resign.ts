/** `resign`: makes a member release the lock and hand over, after its application has stopped or timed out. */
import type { Verb } from "../harness/verb.ts";

export const resign: Verb = {
  usage: "resign m0 [to=m1] [stopped=true]",
  run(world, args) {
    const node = world.node(args.positional("member"));
    world.step(node, { kind: "resign", to: args.option("to"), stopped: args.flag("stopped", true) });
  },
};
