/** `cut`: drops all future messages on a link. */
import { positionOf } from "../harness/args.ts";
import type { Verb } from "../harness/verb.ts";

export const cut: Verb = {
  usage: "cut m0 [m1] -- cuts one direction, or isolates the member if no peer is given",
  run(world, args) {
    const from = world.node(args.positional("member")).name;
    const to = args.optionalPositional();
    if (to === null) world.network.isolate(from, world.names);
    else world.network.cut(from, `m${positionOf(to)}`);
  },
};
