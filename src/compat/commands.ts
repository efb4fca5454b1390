/** Legacy commands and flags. Commands that still exist are delegated to src/cli. */
import { parseArgs } from "node:util";
import { callSidecar } from "../cli/client.ts";
import { reportErrors, EXIT, usageError, runCommand, print } from "../cli/run-command.ts";
import { MEMBER_HEADERS, memberRow } from "../cli/status.ts";
import { printable, renderTable } from "../cli/format.ts";
import type { Environment } from "../config/environment.ts";
import { COMMANDS, FLAGS, type LegacyCommand } from "./deprecations.ts";

/** The flags that give the sidecar's address. */
const ADDRESS_FLAGS: ReadonlySet<string> = new Set(["--http-host", "--http-port", "--http-socket"]);

const OPTIONS = {
  json: { type: "boolean" },
  confirm: { type: "string" },
  lost: { type: "string", multiple: true },
} as const;

/** Long enough to distinguish incarnations. `--json` shows the full ID. */
const SHOWN_ID_LENGTH = 12;

/** Resolves to the exit status. */
export async function runLegacyCommand(argv: readonly string[], env: Environment, version: string): Promise<number> {
  const { remaining, address } = extractAddress(argv);
  const [command = "", ...args] = remaining;
  const clientEnv = { ...env, ...address };
  // Legacy commands and sidecar flags have no help of their own.
  if (remaining.includes("--help") || remaining.includes("-h")) return runCommand(["help"], clientEnv, version);
  if (remaining.includes("--version") || remaining.includes("-v")) return runCommand(["--version"], clientEnv, version);
  return isClientCommand(command)
    ? reportErrors(() => dispatch(command, args, clientEnv))
    : runCommand(remaining, clientEnv, version);
}

/** The legacy commands that send a request to the sidecar. */
type ClientCommand = Exclude<LegacyCommand, "run">;

function isClientCommand(command: string): command is ClientCommand {
  return command !== "run" && Object.hasOwn(COMMANDS, command);
}

async function dispatch(command: ClientCommand, args: readonly string[], env: Environment): Promise<number> {
  const { json = false, confirm, lost = [] } = parseArgs({ args: [...args], options: OPTIONS }).values;
  switch (command) {
    case "members": {
      const cluster = await callSidecar(env, "/cluster");
      const rows = cluster.members.map((member) => [
        ...memberRow(member, cluster),
        member.id.slice(0, SHOWN_ID_LENGTH),
      ]);
      return printResult(cluster, json, [[...MEMBER_HEADERS, "INCARNATION"], ...rows]);
    }
    case "history": {
      const history = await callSidecar(env, "/history");
      const rows = history.tenures.map(({ token, name, term, end }) => [String(token), name, String(term), end]);
      return printResult(history, json, [["TOKEN", "HOLDER", "TERM", "END"], ...rows]);
    }
    case "init":
      await callSidecar(env, "/init", {});
      return EXIT.ok;
    case "rescue":
      // Without the group ID, `rescue` was a dry run.
      if (confirm === undefined) {
        await callSidecar(env, "/cluster");
        return usageError(`nothing was changed. rescue: ${COMMANDS.rescue}`);
      }
      await callSidecar(env, "/rescue", { confirm, lost: lost.flatMap((names) => names.split(",")) });
      return EXIT.ok;
  }
}

function printResult(response: object, asJson: boolean, rows: readonly (readonly string[])[]): number {
  return print(asJson ? JSON.stringify(response, null, 2) : renderTable(rows).map(printable).join("\n"));
}

/** Removes the address flags from `argv` and converts them to the corresponding environment variables. */
function extractAddress(argv: readonly string[]): {
  readonly remaining: readonly string[];
  readonly address: Environment;
} {
  const remaining: string[] = [];
  const address: Record<string, string> = {};
  const iterator = argv.values();
  for (const arg of iterator) {
    const [flag = "", ...inline] = arg.split("=");
    const variable = ADDRESS_FLAGS.has(flag) ? FLAGS.get(flag) : undefined;
    const value = inline.length > 0 ? inline.join("=") : variable && iterator.next().value;
    // A flag without a value stays in the arguments, where the parser rejects it.
    if (variable === undefined || !value) remaining.push(arg);
    else address[variable] = value;
  }
  // The client uses the socket only if the port is 0.
  if (address["TENURE_HTTP_SOCKET"] !== undefined) address["TENURE_HTTP_PORT"] = "0";
  return { remaining, address };
}
