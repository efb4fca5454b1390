/** `leave`: makes a member request its removal from the group. */
import type { Verb } from "../harness/verb.ts";

export const leave: Verb = {
  usage: "leave m0 -- sends the request immediately and in every later reply",
  run(world, args) {
    world.step(world.node(args.positional("member")), { kind: "leave" });
  },
};
