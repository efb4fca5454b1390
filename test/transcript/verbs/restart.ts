/** `restart`: restarts a crashed member from its disk. */
import { describeDisk } from "../harness/trace.ts";
import type { Verb } from "../harness/verb.ts";

export const restart: Verb = {
  usage: "restart m0 -- restarts from the persisted state",
  run(world, args) {
    const node = world.node(args.positional("member"));
    node.start(world.nowMs);
    world.print(`${node.name} ${describeDisk(node.disk)}`);
  },
};
