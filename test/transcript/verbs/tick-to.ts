/** `tick-to`: advances time without delivering any message. */
import type { Verb } from "../harness/verb.ts";
import { numberOf } from "../harness/args.ts";

export const tickTo: Verb = {
  usage: "tick-to 1200 -- advances to that time, ticking members when due",
  run(world, args) {
    world.runUntil(numberOf(args.positional("instant")), false);
  },
};
