/**
 * Reads the environment into `Settings`, or into everything that is wrong with it. Never throws, whatever it is given;
 * all faults come back together.
 */
import { assert } from "../base/assert.ts";
import { messageOf } from "../base/errors.ts";
import { crossChecks } from "./cross-checks.ts";
import { FILE } from "./setting-types.ts";
import { readEnvironment, type Environment } from "./environment.ts";
import { firstLabel, KEYS, VARIABLES } from "./variables.ts";
import type { Draft, Key, Settings, Variable } from "./variables.ts";

/** One thing that is wrong with a configuration, in the words of the person who has to mend it. */
export interface ConfigError {
  /** The variable. */
  readonly name: string;
  /** As it was written; null: nothing. */
  readonly given: string | null;
  readonly problem: string;
  readonly allowed: string;
}

export type Reading =
  | { readonly kind: "settings"; readonly settings: Settings }
  | { readonly kind: "faults"; readonly faults: readonly ConfigError[] };

export function readSettings(env: Environment, hostname: string): Reading {
  const { given, unknown } = readEnvironment(env);
  const texts = new Map([["name", firstLabel(hostname)], ...given]);
  const isInDirectory = given.get("groupLease")?.startsWith(FILE) === true;
  if (isInDirectory && !given.has("service")) texts.set("service", "localhost");
  const faults = unknown.map((name) => faultOf(name, env[name], "no such variable", "those that `help` lists"));

  const draft: Draft = {};
  // In the order of the table, where defaults stand below what they follow from.
  for (const key of KEYS) faults.push(...read(key, VARIABLES[key], texts.get(key), draft));
  const isInPod = (env["KUBERNETES_SERVICE_HOST"] ?? "") !== "";
  for (const [key, problem, allowed] of crossChecks(draft, (asked) => given.has(asked), isInPod)) {
    faults.push(faultOf(VARIABLES[key].name, given.get(key), problem, allowed));
  }
  if (faults.length > 0) return { kind: "faults", faults };
  assert(isComplete(draft), "settings without a fault are complete");
  return { kind: "settings", settings: draft };
}

function faultOf(name: string, given: string | undefined, problem: string, allowed: string): ConfigError {
  return { name, given: given ?? null, problem, allowed };
}

/** Puts the value of one setting into the draft, or returns why not. */
function read<K extends Key>(
  key: K,
  { name, kind, default: fallback }: Variable<Settings[K]>,
  given: string | undefined,
  draft: Draft,
): readonly ConfigError[] {
  const text = given ?? fallback.text;
  if (text === undefined && fallback.derive === undefined) {
    return [faultOf(name, text, "required, but not set", kind.allowed)];
  }
  try {
    const value = text === undefined ? fallback.derive?.(draft) : kind.parse(text);
    if (value !== undefined) draft[key] = value;
    return [];
  } catch (error) {
    return [faultOf(name, text, messageOf(error), kind.allowed)];
  }
}

/** The table has a row for every field (see its type), so a draft with all keys is the whole. */
function isComplete(draft: Draft): draft is Settings {
  return KEYS.every((key) => draft[key] !== undefined);
}
