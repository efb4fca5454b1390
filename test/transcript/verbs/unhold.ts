/** `unhold`: puts held messages back in flight. */
import type { Verb } from "../harness/verb.ts";

export const unhold: Verb = {
  usage: "unhold -- releases all held messages and stops holding new ones",
  run(world) {
    world.printFlights("in flight", world.network.unhold());
  },
};
