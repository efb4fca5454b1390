/** `duplicate`: duplicates messages that are in flight. */
import { ScriptError } from "../harness/args.ts";
import { selectorOf } from "../harness/network.ts";
import type { Verb } from "../harness/verb.ts";

export const duplicate: Verb = {
  usage: "duplicate [from=m0] [to=m1] [kind=voteReply] -- duplicates the matching messages",
  run(world, args) {
    const matching = world.network.take(selectorOf(args));
    if (matching.length === 0) throw new ScriptError("no such message is in flight");
    world.network.flights.push(...matching, ...matching.map((flight) => ({ ...flight })));
    world.printFlights("twice", matching);
  },
};
