/**
 * Parses and runs scripts. A script consists of blocks of commands, each followed by `----` and the recorded output.
 * Recording a script changes only the outputs.
 */
import { VERBS } from "../verbs/index.ts";
import { Args, ScriptError } from "./args.ts";
import { World } from "./world.ts";

const SEPARATOR = "----";

interface Block {
  /** The comment lines before the commands, each starting with `#`. */
  readonly comments: readonly string[];
  readonly commands: readonly string[];
}

/** Splits a script into blocks at blank lines, and discards the recorded output. */
export function parse(text: string): readonly Block[] {
  const blocks = text.split(/\n{2,}/).map((block) => block.split("\n").filter((line) => line !== ""));
  return blocks
    .filter((lines) => lines.length > 0)
    .map((lines) => {
      const end = lines.indexOf(SEPARATOR);
      const head = end === -1 ? lines : lines.slice(0, end);
      const comments = head.filter((line) => line.startsWith("#"));
      return { comments, commands: head.filter((line) => !line.startsWith("#")) };
    });
}

/** Runs the commands in a fresh world, and returns the script with the actual output. */
export function run(text: string): string {
  const world = new World();
  const blocks = parse(text).map(({ comments, commands }) => {
    if (commands.length === 0) return comments.join("\n");
    const output = commands.flatMap((line) => runCommand(world, line));
    return [...comments, ...commands, SEPARATOR, ...output].join("\n");
  });
  return `${blocks.join("\n\n")}\n`;
}

function runCommand(world: World, line: string): readonly string[] {
  const [, name = "", rest = ""] = /^(\S+)\s*(.*)$/.exec(line) ?? [];
  const verb = VERBS.get(name);
  try {
    if (verb === undefined) throw new ScriptError("unknown command");
    const args = new Args(rest);
    verb.run(world, args);
    args.done();
  } catch (error) {
    const soFar = world.takeLines().join("\n");
    const message = `${line}: ${error instanceof ScriptError ? error.message : String(error)}`;
    throw new ScriptError(soFar === "" ? message : `${message}, after\n${soFar}`, { cause: error });
  }
  const lines = world.takeLines();
  return lines.length === 0 ? ["ok"] : lines;
}

/** Returns the verb of every command in a script. */
export function verbsOf(text: string): readonly string[] {
  return parse(text).flatMap(({ commands }) => commands.map((line) => line.split(" ")[0] ?? ""));
}
