/**
 * Interprets legacy invocations: sidecar flags, removed settings and old value formats. This module is loaded only if
 * there are arguments or the environment is not a valid current configuration.
 */
import type { Environment } from "../config/environment.ts";
import { integer } from "../config/setting-types.ts";
import { type ConfigError, readSettings } from "../config/read-settings.ts";
import type { Settings } from "../config/variables.ts";
import type { GroupLeaseStore } from "../ports/group-lease.ts";
import { implicitGroupLease } from "./group-directory.ts";
import { BARE_FLAG, EVENTS, FLAGS, REMOVED_SETTINGS, LEGACY_VALUES, type Variable } from "./deprecations.ts";

/** The additional behavior of a sidecar that was started with legacy settings. */
export interface LegacyOptions {
  /** Removed settings that were set. */
  readonly ignored: readonly { readonly setting: string; readonly instead: string }[];
  /** The former names of events. */
  readonly events: typeof EVENTS;
  /** TENURE_REPLICAS, for its metric. */
  readonly replicas: number | null;
  /** Wraps the store of an implicit group lease; see group-directory.ts. */
  readonly guard?: (store: GroupLeaseStore) => GroupLeaseStore;
}

/** These flags were accepted in any position. */
const HELP_AND_VERSION_FLAGS: ReadonlySet<string> = new Set(["--help", "-h", "--version", "-v"]);
/** The largest value that TENURE_REPLICAS accepted. */
const MAX_REPLICAS = 50;

export type Invocation =
  | { readonly kind: "command" }
  | { readonly kind: "faults"; readonly faults: readonly ConfigError[] }
  | { readonly kind: "sidecar"; readonly settings: Settings; readonly legacy: LegacyOptions };

export function parseInvocation(argv: readonly string[], env: Environment, hostname: string): Invocation {
  const [first = "run"] = argv;
  const isSidecar = first === "run" || FLAGS.has(flagName(first));
  if (!isSidecar || argv.some((arg) => HELP_AND_VERSION_FLAGS.has(arg))) return { kind: "command" };

  const { given, errors } = readFlags(first === "run" ? argv.slice(1) : argv);
  const variables: Environment = { ...env, ...given };
  const replicas = replicasOf(variables);
  const isInPod = (env["KUBERNETES_SERVICE_HOST"] ?? "") !== "";
  const needsDirectory = replicas !== null && !isInPod && (env["TENURE_GROUP_LEASE"] ?? "") === "";

  // The directory is derived from the other settings, so read those first with a placeholder.
  const result = readSettings(
    { ...migrateSettings(variables), ...(needsDirectory ? { TENURE_GROUP_LEASE: "file:." } : {}) },
    hostname,
  );
  if (result.kind === "faults" || errors.length > 0) {
    return { kind: "faults", faults: [...errors, ...(result.kind === "faults" ? result.faults : [])] };
  }

  const { settings } = result;
  const ignored = REMOVED_SETTINGS.filter(({ setting }) => (variables[setting] ?? "") !== "");
  const legacy = { ignored, events: replicas === null ? {} : EVENTS, replicas };
  if (!needsDirectory) return { kind: "sidecar", settings, legacy };

  const { path, guard } = implicitGroupLease(settings, replicas);
  const groupLease = { kind: "file", path } as const;
  return { kind: "sidecar", settings: { ...settings, groupLease }, legacy: { ...legacy, guard } };
}

/** Returns null if TENURE_REPLICAS is unset or invalid. Current configurations do not set it. */
function replicasOf(variables: Environment): number | null {
  try {
    return integer(1, MAX_REPLICAS).parse(variables["TENURE_REPLICAS"] ?? "");
  } catch {
    return null;
  }
}

/** Drops removed settings and rewrites legacy values to the current format. */
function migrateSettings(variables: Environment): Environment {
  const kept = Object.entries(variables).filter(([name]) => REMOVED_SETTINGS.every(({ setting }) => setting !== name));
  return Object.fromEntries(kept.map(([name, text = ""]) => [name, migrateValue(name, text)]));
}

function migrateValue(name: string, text: string): string {
  const value = LEGACY_VALUES.find(({ setting, pattern }) => setting.test(name) && pattern.test(text));
  return value === undefined ? text : text.replace(value.pattern, value.replacement);
}

/** Parses `--flag=value` and `--flag value`. The last occurrence of a flag wins, and empty values are ignored. */
function readFlags(argv: readonly string[]): {
  readonly given: Readonly<Partial<Record<Variable, string>>>;
  readonly errors: readonly ConfigError[];
} {
  const given: Partial<Record<Variable, string>> = {};
  const errors: ConfigError[] = [];
  const args = argv.values();
  for (const arg of args) {
    const flag = flagName(arg);
    const variable = FLAGS.get(flag);
    if (variable === undefined) {
      errors.push({
        name: arg,
        given: null,
        problem: "unknown flag",
        allowed: "the variables listed by `tenure help settings`",
      });
      continue;
    }

    const inline = arg === flag ? null : arg.slice(flag.length + 1);
    const value = inline ?? (flag === BARE_FLAG ? "true" : args.next().value);
    if (value === undefined) {
      errors.push({
        name: flag,
        given: null,
        problem: "missing value",
        allowed: `${flag} followed by a value for ${variable}`,
      });
    } else if (value !== "") given[variable] = value;
  }

  return { given, errors };
}

function flagName(arg: string): string {
  return arg.split("=", 1).join("");
}
