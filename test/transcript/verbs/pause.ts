/** `pause`: pauses a member, like SIGSTOP. Its clocks keep running. */
import type { Verb } from "../harness/verb.ts";

export const pause: Verb = {
  usage: "pause m0 -- stops ticking the member and queues its messages",
  run(world, args) {
    world.node(args.positional("member")).paused = true;
  },
};
