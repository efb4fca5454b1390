/** Parses the demo's command line. */
import { messageOf } from "../src/base/errors.ts";
import { parseArgs } from "node:util";

export const HELP = `npm run demo [-- options]

Starts three tenure sidecars that discover each other through DNS, three workers, and a shared ledger. The leader's
worker writes to the ledger, which rejects stale fencing tokens. Everything runs on the loopback interface, and is
stopped and removed on exit.

In a terminal, the demo shows the live state of the group and lets you kill, pause, partition and restart pods.
Otherwise, it runs a fixed sequence of faults for about 30 s.

  --script   run the fixed sequence of faults even in a terminal
  --keep     keep the data directories and the ledger file, and print their location
  --help     print this help

Exit status: 0 if no two workers held a valid lease at the same time, tokens only increased and every scripted step
succeeded; 1 otherwise; 2 for an unknown option.
`;

export type Invocation =
  | { readonly kind: "run"; readonly script: boolean; readonly keep: boolean }
  | { readonly kind: "help" }
  | { readonly kind: "error"; readonly message: string };

const OPTIONS = {
  script: { type: "boolean" },
  keep: { type: "boolean" },
  help: { type: "boolean", short: "h" },
} as const;

export function readArguments(args: readonly string[]): Invocation {
  try {
    const { values } = parseArgs({ args: [...args], options: OPTIONS, strict: true, allowPositionals: false });
    if (values.help === true) return { kind: "help" };
    return { kind: "run", script: values.script === true, keep: values.keep === true };
  } catch (error) {
    return { kind: "error", message: messageOf(error) };
  }
}
