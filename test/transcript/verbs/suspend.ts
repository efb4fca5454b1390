/** `suspend`: simulates a machine suspend, which advances the boot-time clock but not CLOCK_MONOTONIC. */
import { numberOf } from "../harness/args.ts";
import { ms } from "../harness/trace.ts";
import type { Verb } from "../harness/verb.ts";

export const suspend: Verb = {
  usage: "suspend m0 5000 -- advances only the member's holder clock by that many ms",
  run(world, args) {
    const node = world.node(args.positional("member"));
    node.suspendedMs += numberOf(args.positional("ms"));
    world.print(`${node.name} holder clock ${ms(world.nowMs + node.suspendedMs)}, other clock ${ms(world.nowMs)}`);
  },
};
