/** A script command. It must consume all of its arguments, in the order given by `usage`. */
import type { Args } from "./args.ts";
import type { World } from "./world.ts";

export interface Verb {
  /** The syntax, followed by `--` and a description. */
  readonly usage: string;
  run(world: World, args: Args): void;
}
