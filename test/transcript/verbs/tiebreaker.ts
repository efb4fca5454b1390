/** `tiebreaker`: gives the leader of two voters the tiebreaker, which it needs to change the voters. */
import type { Verb } from "../harness/verb.ts";

export const tiebreaker: Verb = {
  usage: "tiebreaker m0 -- gives the leader of two voters the tiebreaker",
  run(world, args) {
    const node = world.node(args.positional("member"));
    world.step(node, { kind: "tiebreaker", leadership: node.leadership });
  },
};
