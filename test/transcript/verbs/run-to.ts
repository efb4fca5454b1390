/** `run-to`: advances time over a network without delay. */
import type { Verb } from "../harness/verb.ts";
import { numberOf } from "../harness/args.ts";

export const runTo: Verb = {
  usage: "run-to 1200 -- advances to that time, ticking members when due and delivering messages immediately",
  run(world, args) {
    world.runUntil(numberOf(args.positional("instant")), true);
  },
};
