/** `resume`: resumes a paused member, starting with either its queued inputs or its timer. */
import { ScriptError } from "../harness/args.ts";
import type { Verb } from "../harness/verb.ts";

export const resume: Verb = {
  usage: "resume m0 queue|timer -- processes the named source first, then the other",
  run(world, args) {
    const node = world.node(args.positional("member"));
    const first = args.positional("queue or timer");
    if (first !== "queue" && first !== "timer") throw new ScriptError(`expected queue or timer, got ${first}`);
    node.paused = false;
    const { waiting } = node;
    node.waiting = [];
    if (first === "timer") world.tick(node);
    for (const input of waiting) world.step(node, input);
    if (first === "queue") world.tick(node);
  },
};
