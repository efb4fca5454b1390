/** `crash`: stops a member and discards its volatile state. */
import type { Verb } from "../harness/verb.ts";

export const crash: Verb = {
  usage: "crash m0 -- messages to the member are lost; messages from it are not",
  run(world, args) {
    const node = world.node(args.positional("member"));
    node.crash();
    world.network.dropTo(node.name);
  },
};
