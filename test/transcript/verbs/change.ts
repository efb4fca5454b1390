/** `change`: proposes a membership change to a member, as the membership policy would. */
import type { MemberChange } from "../../../src/core/raft/effect.ts";
import { memberNamed, ScriptError } from "../harness/args.ts";
import type { Verb } from "../harness/verb.ts";

export const change: Verb = {
  usage: "change m0 add|promote|demote|remove m3 -- proposes the change; ignored if it is not allowed",
  run(world, args) {
    const node = world.node(args.positional("member"));
    world.step(node, {
      kind: "change",
      change: changeOf(args.positional("add, promote, demote or remove"), args.positional("target member")),
    });
  },
};

function changeOf(action: string, name: string): MemberChange {
  const member = memberNamed(name);
  if (action === "add") return { kind: "addLearner", member };
  if (action === "promote" || action === "demote" || action === "remove") return { kind: action, id: member.id };
  throw new ScriptError(`unknown change: ${action}`);
}
