/** Parses the environment into `Settings`, or into a list of all its errors. Never throws, regardless of the input. */
import { assert } from "../base/assert.ts";
import { messageOf } from "../base/errors.ts";
import { crossChecks } from "./cross-checks.ts";
import { FILE_PREFIX } from "./setting-types.ts";
import { readEnvironment, type Environment } from "./environment.ts";
import { firstLabel, KEYS, VARIABLES, type Draft, type Key, type Settings, type Variable } from "./variables.ts";

/** How far a holder may extend a drain if no drain timeout is set. It is a pod's default termination grace period. */
const DEFAULT_MAX_DRAIN_MS = 30_000;

/** One configuration error, described for the operator. */
export interface ConfigError {
  /** The name of the variable. */
  readonly name: string;
  /** The raw value, or null if the variable is not set. */
  readonly given: string | null;
  readonly problem: string;
  readonly allowed: string;
}

export type SettingsResult =
  | { readonly kind: "settings"; readonly settings: Settings }
  | { readonly kind: "faults"; readonly faults: readonly ConfigError[] };

export function readSettings(env: Environment, hostname: string): SettingsResult {
  const { given, unknown } = readEnvironment(env);
  const texts = new Map([["name", firstLabel(hostname)], ...given]);
  const usesFileLease = given.get("groupLease")?.startsWith(FILE_PREFIX) === true;
  if (usesFileLease && !given.has("service")) texts.set("service", "localhost");
  const errors = unknown.map((name) =>
    configError(name, env[name], "unknown variable", "the variables listed by `tenure help settings`"),
  );

  const draft: Draft = {};
  // Read in table order, in which a derived default comes after the settings that it depends on.
  const isGiven = (key: Key): boolean => given.has(key);
  for (const key of KEYS) errors.push(...readSetting(key, VARIABLES[key], texts.get(key), draft, isGiven));
  const isInPod = (env["KUBERNETES_SERVICE_HOST"] ?? "") !== "";
  for (const [key, problem, allowed] of crossChecks(draft, isGiven, isInPod)) {
    errors.push(configError(VARIABLES[key].name, given.get(key), problem, allowed));
  }

  if (errors.length > 0) return { kind: "faults", faults: errors };
  assert(isComplete(draft), "settings without errors must be complete");
  const keepsSilentElectors = !isGiven("applicationTimeoutMs");
  const maxDrainMs = isGiven("drainTimeoutMs") ? draft.drainTimeoutMs : DEFAULT_MAX_DRAIN_MS;
  return { kind: "settings", settings: { ...draft, keepsSilentElectors, maxDrainMs } };
}

function configError(name: string, given: string | undefined, problem: string, allowed: string): ConfigError {
  return { name, given: given ?? null, problem, allowed };
}

/** Stores the value of one setting in the draft, or returns its error. */
function readSetting<K extends Key>(
  key: K,
  { name, type: kind, default: fallback }: Variable<Settings[K]>,
  given: string | undefined,
  draft: Draft,
  isGiven: (key: Key) => boolean,
): readonly ConfigError[] {
  const text = given ?? fallback.text;
  if (text === undefined && fallback.derive === undefined) {
    return [configError(name, text, "required, but not set", kind.allowed)];
  }
  try {
    const value = text === undefined ? fallback.derive?.(draft, isGiven) : kind.parse(text);
    if (value !== undefined) draft[key] = value;
    return [];
  } catch (error) {
    return [configError(name, text, messageOf(error), kind.allowed)];
  }
}

/** `Settings` is derived from the table, so a draft that has every key is complete. */
function isComplete(draft: Draft): draft is Pick<Settings, Key> {
  return KEYS.every((key) => draft[key] !== undefined);
}
