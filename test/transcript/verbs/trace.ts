/** `trace`: sets the trace level. */
import { ScriptError } from "../harness/args.ts";
import type { Verb } from "../harness/verb.ts";
import { TRACE_LEVELS } from "../harness/world.ts";

export const trace: Verb = {
  usage: "trace full|events|quiet -- traces everything, only events other than renewals, or nothing",
  run(world, args) {
    const argument = args.positional("level");
    const level = TRACE_LEVELS.find((known) => known === argument);
    if (level === undefined) throw new ScriptError(`unknown trace level: ${argument}`);
    world.traceLevel = level;
  },
};
