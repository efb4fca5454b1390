/**
 * Command-line parsing for the verification tools. One option table drives both the parser and the help. A usage error
 * prints the help and exits with status 2.
 */
import { parseArgs } from "node:util";
import { messageOf } from "../../src/base/errors.ts";
import { wrapText } from "../../src/cli/format.ts";

const EXIT_USAGE = 2;
const WIDTH = 120;

interface Option {
  readonly type: "string" | "boolean";
  /** The placeholder for the value in the help, such as N. */
  readonly takes?: string;
  readonly about: string;
  /** Shown in the help. */
  readonly default?: string | boolean;
}

type Table = Readonly<Record<string, Option>>;

interface CommandSpec<T extends Table> {
  /** As in `npm run verify -- NAME`. */
  readonly name: string;
  /** The description, in paragraphs that are separated by blank lines. */
  readonly about: string;
  readonly options: T;
  /** The meaning of the exit status. */
  readonly exit: string;
}

interface Config<T extends Table> {
  readonly args: readonly string[];
  readonly options: T;
  readonly strict: true;
  readonly allowPositionals: false;
}

type Values<T extends Table> = ReturnType<typeof parseArgs<Config<T>>>["values"];

interface Options<T extends Table> {
  readonly values: Values<T>;
  /** Parses a numeric option. Returns Infinity if the option is absent and has no default. */
  number(name: keyof T & string, min: number, kind?: "whole" | "any"): number;
  /** Reports a usage error and exits. */
  refuse(message: string): never;
}

/** Parses the arguments of this process. Exits after `--help` or a usage error. */
export function readOptions<const T extends Table>(spec: CommandSpec<T>): Options<T> {
  const args = process.argv.slice(2);
  const refuse = (message: string): never => {
    process.stderr.write(`${spec.name}: ${message}\n\n${helpOf(spec)}`);
    process.exit(EXIT_USAGE);
  };
  if (args.includes("--help") || args.includes("-h")) {
    process.stdout.write(helpOf(spec));
    process.exit(0);
  }
  const values = valuesOf(args, spec.options, refuse);
  return {
    values,
    refuse,
    number(name, min, kind = "whole") {
      const text: unknown = Reflect.get(values, name);
      if (typeof text !== "string") return Infinity;
      const value = Number(text);
      const isValid = text.trim() !== "" && value >= min && (kind === "any" || Number.isInteger(value));
      const article = kind === "whole" ? "an integer" : "a number";
      return isValid ? value : refuse(`--${name} must be ${article} of at least ${min}, not "${text}"`);
    },
  };
}

function valuesOf<T extends Table>(args: readonly string[], options: T, refuse: (why: string) => never): Values<T> {
  try {
    return parseArgs<Config<T>>({ args, options, strict: true, allowPositionals: false }).values;
  } catch (error) {
    return refuse(messageOf(error));
  }
}

function helpOf({ name, about, options, exit }: CommandSpec<Table>): string {
  const rows = Object.entries(options).map(([option, each]) => {
    const defaultNote = typeof each.default === "string" && each.default !== "" ? ` (default: ${each.default})` : "";
    return [`--${option}${each.takes === undefined ? "" : ` ${each.takes}`}`, `${each.about}${defaultNote}`] as const;
  });
  rows.push(["--help", "print this help"]);
  const width = Math.max(...rows.map(([usage]) => usage.length));
  const table = rows.map(([usage, meaning]) => `  ${usage.padEnd(width)}  ${meaning}`).join("\n");
  const prose = about.trim().split("\n\n").map(paragraph);
  const status = paragraph(`Exit status: ${exit}; 2 for a usage error.`);
  return `${[`npm run verify -- ${name} [options]`, ...prose, table, status].join("\n\n")}\n`;
}

function paragraph(text: string): string {
  return wrapText(text.replaceAll("\n", " "), "", WIDTH).join("\n");
}
