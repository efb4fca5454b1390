/** The help: commands, and all settings of the table. */
import { KEYS, VARIABLES } from "../config/variables.ts";
import { PROGRAM } from "./diagnose.ts";
import { wrapped } from "./format.ts";

const WIDTH = 100;

const COMMANDS = `tenure makes one pod of an application the leader, and tells the application on localhost
whether it may act.

usage: ${PROGRAM}            runs the sidecar, with the settings below
       ${PROGRAM} <command>  asks the sidecar of this pod: kubectl exec <pod> -c tenure -- …

  status [--json]      who holds the lock, who is a member, and what is wrong
  transfer [--to POD]  moves the lock to another pod, once the application has stopped
  resign [--to POD]    releases the lock at once. WARNING: this says that the application has
                       stopped. If it still acts, two pods do.
  copy-run DIRECTORY   copies tenure-run there, for the application's container
  help, --version

Exit status: 0 done, or stopped in order; 1 a fault; 2 a command or a configuration that cannot be
used; 3 nobody is known to hold the lock.

The sidecar's settings are variables of its environment; an empty one counts as not set:
`;

/** Without a line break at its end. */
export function renderHelp(): string {
  const settings = KEYS.flatMap((key) => {
    const { name, kind, description, default: fallback } = VARIABLES[key];
    const words = [description, `allowed: ${kind.allowed}`, `default: ${fallback.says}`];
    return [`  ${name}`, ...words.flatMap((text) => wrapped(text, "      ", WIDTH))];
  });
  return [COMMANDS, ...settings].join("\n");
}
