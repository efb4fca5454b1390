/** `settle`: delivers messages until none are in flight. */
import type { Verb } from "../harness/verb.ts";

export const settle: Verb = {
  usage: "settle -- delivers all messages and those that they trigger, without advancing time",
  run(world) {
    world.settle();
  },
};
