/** `hold`: delays messages until `unhold`, to simulate latency or reordering. */
import { selectorOf } from "../harness/network.ts";
import type { Verb } from "../harness/verb.ts";

export const hold: Verb = {
  usage: "hold [from=m0] [to=m1] [kind=appendReply] -- holds back current and future matching messages",
  run(world, args) {
    world.printFlights("held", world.network.hold(selectorOf(args)));
  },
};
