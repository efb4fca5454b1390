/** `join`: starts a newly added member with an empty disk. */
import { memberNamed } from "../harness/args.ts";
import { describeDisk } from "../harness/trace.ts";
import type { Verb } from "../harness/verb.ts";

export const join: Verb = {
  usage: "join m3 from=m0 -- starts from the committed state of m0, as after admission",
  run(world, args) {
    const self = memberNamed(args.positional("member"));
    const source = world.node(args.option("from") ?? args.positional("from=member"));
    const seed = source.options.seed + Number(self.id) - Number(source.options.self.id);
    const node = world.join({ ...source.options, self, seed }, source.core.snapshot());
    world.print(`${node.name} ${describeDisk(node.disk)}`);
  },
};
