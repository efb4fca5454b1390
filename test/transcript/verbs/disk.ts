/** `disk`: replaces the contents of a member's disk, and restarts the member from it. */
import { hardStateOf, noop } from "../../support/entries.ts";
import { numbersOf, positionOf } from "../harness/args.ts";
import { describeDisk } from "../harness/trace.ts";
import type { Verb } from "../harness/verb.ts";

export const disk: Verb = {
  usage:
    "disk m0 [term=0] [vote=m1] [promised=0] [log=1,1,2] -- log lists the terms from index 1" +
    " (3*250 is 250 entries of term 3)",
  run(world, args) {
    const node = world.node(args.positional("member"));
    const vote = args.option("vote");
    node.crash();
    const votedFor = vote === null ? null : positionOf(vote);
    const hardState = hardStateOf(args.number("term", 0), votedFor, args.number("promised", 0));
    const entries = numbersOf(args.option("log") ?? "").map((entryTerm, at) => noop(at + 1, entryTerm));
    node.disk = { hardState, entries, snapshot: null };
    node.start(world.nowMs);
    world.print(`${node.name} ${describeDisk(node.disk)}`);
  },
};
