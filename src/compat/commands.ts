/**
 * The commands and their flags as earlier versions had them. What today's program has, too, is left to src/cli.
 */
import { parseArgs } from "node:util";
import { ask } from "../cli/client.ts";
import { attempt, EXIT, misused, runCommand, say } from "../cli/run-command.ts";
import { MEMBER_TITLES, memberRow } from "../cli/status.ts";
import { printable, renderTable } from "../cli/format.ts";
import type { Environment } from "../config/environment.ts";
import { COMMANDS, FLAGS, type LegacyCommand } from "./deprecations.ts";

/** Where the sidecar listens. */
const ADDRESS_FLAGS: ReadonlySet<string> = new Set(["--http-host", "--http-port", "--http-socket"]);

const OPTIONS = {
  json: { type: "boolean" },
  confirm: { type: "string" },
  lost: { type: "string", multiple: true },
} as const;

/** Enough of an incarnation to tell it from another; all of it is in --json. */
const SHOWN_ID_LENGTH = 12;

/** Resolves to the exit status. */
export async function runLegacyCommand(argv: readonly string[], env: Environment, version: string): Promise<number> {
  const { words, address } = takeAddress(argv);
  const [command = "", ...args] = words;
  const there = { ...env, ...address };
  // `help transfer` was the help of one command, and flags of the sidecar could stand before `--help`.
  if (command === "help" || words.includes("--help") || words.includes("-h"))
    return runCommand(["help"], there, version);
  if (words.includes("--version") || words.includes("-v")) return runCommand(["--version"], there, version);
  return isEarlier(command) ? attempt(() => perform(command, args, there)) : runCommand(words, there, version);
}

/** Those that ask the sidecar. */
type Question = Exclude<LegacyCommand, "run">;

function isEarlier(command: string): command is Question {
  return command !== "run" && Object.hasOwn(COMMANDS, command);
}

async function perform(command: Question, args: readonly string[], env: Environment): Promise<number> {
  const { json = false, confirm, lost = [] } = parseArgs({ args: [...args], options: OPTIONS }).values;
  switch (command) {
    case "members": {
      const cluster = await ask(env, "/cluster");
      const rows = cluster.members.map((member) => [
        ...memberRow(member, cluster.holder),
        member.id.slice(0, SHOWN_ID_LENGTH),
      ]);
      return show(cluster, json, [[...MEMBER_TITLES, "INCARNATION"], ...rows]);
    }
    case "history": {
      const history = await ask(env, "/history");
      const rows = history.tenures.map(({ token, name, term, end }) => [String(token), name, String(term), end]);
      return show(history, json, [["TOKEN", "HOLDER", "TERM", "END"], ...rows]);
    }
    case "init":
      await ask(env, "/init", {});
      return EXIT.fine;
    case "rescue":
      // Without the id of the group it only showed what it would do.
      if (confirm === undefined) {
        await ask(env, "/cluster");
        return misused(`nothing was changed. rescue: ${COMMANDS.rescue}`);
      }
      await ask(env, "/rescue", { confirm, lost: lost.flatMap((names) => names.split(",")) });
      return EXIT.fine;
  }
}

function show(answer: object, asJson: boolean, rows: readonly (readonly string[])[]): number {
  return say(asJson ? JSON.stringify(answer, null, 2) : renderTable(rows).map(printable).join("\n"));
}

/** Flags of the address become the settings of the same names. */
function takeAddress(argv: readonly string[]): { readonly words: readonly string[]; readonly address: Environment } {
  const words: string[] = [];
  const address: Record<string, string> = {};
  const all = argv.values();
  for (const word of all) {
    const [flag = "", ...inline] = word.split("=");
    const variable = ADDRESS_FLAGS.has(flag) ? FLAGS.get(flag) : undefined;
    const value = inline.length > 0 ? inline.join("=") : variable && all.next().value;
    // Without its value it is left to be refused.
    if (variable === undefined || !value) words.push(word);
    else address[variable] = value;
  }
  // A socket is asked where no port is known.
  if (address["TENURE_HTTP_SOCKET"] !== undefined) address["TENURE_HTTP_PORT"] = "0";
  return { words, address };
}
