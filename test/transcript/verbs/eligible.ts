/** `eligible`: sets a member's eligibility. */
import { booleanOf } from "../harness/args.ts";
import type { Verb } from "../harness/verb.ts";

export const eligible: Verb = {
  usage: "eligible m0 true|false",
  run(world, args) {
    const node = world.node(args.positional("member"));
    world.step(node, { kind: "setEligible", eligible: booleanOf(args.positional("true or false")) });
  },
};
