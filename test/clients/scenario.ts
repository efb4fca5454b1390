/** The format of a scenario, which clients/scenarios/README.md describes. */
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parse } from "yaml";
import type { Action, Counts, Share, Transport } from "./fake-sidecar.ts";
import type { ErrorCode } from "./fake-state.ts";

const DIRECTORY = join(import.meta.dirname, "..", "..", "clients", "scenarios");

export type Condition = "grant withheld" | "response delayed" | "abandoned" | "deadline" | Partial<Counts>;

/** Other fields of a `program` line are arguments of the command. */
export interface Line {
  readonly address?: string;
  readonly lock?: string;
  readonly share?: string;
  readonly transport?: Transport;
  readonly times?: number;

  readonly sidecar?: Action;
  readonly assigns?: Share;
  readonly wanted?: readonly string[];
  readonly rejects?: ErrorCode;
  readonly once?: boolean;
  readonly clockOffsetMs?: number;
  readonly program?: string;
  readonly signal?: NodeJS.Signals;
  readonly permits?: number;
  readonly dueInMs?: number;

  readonly until?: Condition;
  readonly quiet?: number;
  readonly renewals?: readonly [min: number, max: number];
  readonly logs?: string;
  readonly job?: { readonly keepMs: number; readonly dueAt?: number; readonly periodMs?: number };

  readonly seen?: string | readonly string[];
  readonly seenOneOf?: readonly string[];
  readonly optional?: boolean;
  readonly ignoring?: string;
  readonly within?: number;
  readonly by?: "deadline";
  readonly after?: "deadline";
  readonly call?: string;
  readonly token?: number;
  readonly status?: number;
  readonly connections?: number;
  readonly more?: boolean;
  readonly kept?: boolean;
  readonly keepMs?: number | null;
}

export interface Scenario {
  readonly title: string;
  readonly lines: readonly Line[];
  readonly transport: Transport;
}

/** Returns the first line if it only describes the scenario. */
export function headerOf([first = {}]: readonly Line[]): Line {
  return Object.keys(first).every((key) => ["address", "lock", "share", "transport"].includes(key)) ? first : {};
}

/** Expands the `times` field of a line. */
export function repetitionsOf({ times = 1, ...template }: Line): readonly Line[] {
  const text = JSON.stringify(template);
  return Array.from({ length: times }, (_, count) => JSON.parse(text.replaceAll("$N", String(count))) as Line);
}

/** Reads the scenarios for the libraries' fakes, by name. */
export function readFakeScenarios(): ReadonlyMap<string, readonly Line[]> {
  return readDirectory(join(DIRECTORY, "fakes"));
}

function readDirectory(directory: string): ReadonlyMap<string, readonly Line[]> {
  const files = readdirSync(directory).filter((file) => file.endsWith(".yaml"));
  const read = (file: string): readonly Line[] => parse(readFileSync(join(directory, file), "utf8")) as readonly Line[];
  return new Map(files.map((file) => [basename(file, ".yaml"), read(file)]));
}

/** Reads all scenarios, once for each transport to which they apply. */
export function readScenarios(): readonly Scenario[] {
  return [...readDirectory(DIRECTORY)].flatMap(([name, lines]): readonly Scenario[] => {
    // The default lock is always polled, even if the sidecar supports sessions.
    if (lines.every(({ lock, share }) => lock === undefined && share === undefined)) {
      return [{ title: name, lines, transport: "session" }];
    }
    const { transport: only } = headerOf(lines);
    const transports: readonly Transport[] = only === undefined ? ["session", "polling"] : [only];
    return transports.map((transport) => ({ title: `${name} (${transport})`, lines, transport }));
  });
}
