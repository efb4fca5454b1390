/**
 * Takes what was written for an earlier version: flags of the sidecar, settings that are gone, values that are written
 * in another way today. It is asked only where today's settings do not fit, so that no other sidecar pays for it.
 */
import type { Environment } from "../config/environment.ts";
import { integer } from "../config/setting-types.ts";
import { type ConfigError, readSettings } from "../config/read-settings.ts";
import type { Settings } from "../config/variables.ts";
import type { GroupLeaseStore } from "../ports/group-lease.ts";
import { shareDirectory } from "./group-directory.ts";
import { BARE_FLAG, EVENTS, FLAGS, REMOVED_SETTINGS, VALUES, type Variable } from "./deprecations.ts";

/** What a sidecar with settings of an earlier version does beside its work. */
export interface LegacyOptions {
  /** Settings without an effect. */
  readonly ignored: readonly { readonly setting: string; readonly instead: string }[];
  /** The former names of events. */
  readonly events: typeof EVENTS;
  /** TENURE_REPLICAS, for its metric. */
  readonly replicas: number | null;
  /** Of a group lease that the settings do not name. */
  readonly guard?: (store: GroupLeaseStore) => GroupLeaseStore;
}

/** They were taken in any place. */
const OTHER_FLAGS: ReadonlySet<string> = new Set(["--help", "-h", "--version", "-v"]);
/** What TENURE_REPLICAS could be. */
const MAX_REPLICAS = 50;

export type Invocation =
  | { readonly kind: "command" }
  | { readonly kind: "faults"; readonly faults: readonly ConfigError[] }
  | { readonly kind: "sidecar"; readonly settings: Settings; readonly inheritance: LegacyOptions };

export function parseInvocation(argv: readonly string[], env: Environment, hostname: string): Invocation {
  const [first = "run"] = argv;
  const isSidecar = first === "run" || FLAGS.has(nameOf(first));
  if (!isSidecar || argv.some((word) => OTHER_FLAGS.has(word))) return { kind: "command" };
  const { given, faults } = readFlags(first === "run" ? argv.slice(1) : argv);
  const texts: Environment = { ...env, ...given };
  const replicas = replicasOf(texts);
  const isInPod = (env["KUBERNETES_SERVICE_HOST"] ?? "") !== "";
  const needsDirectory = replicas !== null && !isInPod && (env["TENURE_GROUP_LEASE"] ?? "") === "";
  // The directory follows from the other settings, so they are read first.
  const reading = readSettings(
    { ...migrateSettings(texts), ...(needsDirectory ? { TENURE_GROUP_LEASE: "file:." } : {}) },
    hostname,
  );
  if (reading.kind === "faults" || faults.length > 0) {
    return { kind: "faults", faults: [...faults, ...(reading.kind === "faults" ? reading.faults : [])] };
  }
  const { settings } = reading;
  const ignored = REMOVED_SETTINGS.filter(({ setting }) => (texts[setting] ?? "") !== "");
  const inheritance = { ignored, events: replicas === null ? {} : EVENTS, replicas };
  if (!needsDirectory) return { kind: "sidecar", settings, inheritance };
  const { path, guard } = shareDirectory(settings, replicas);
  const groupLease = { kind: "file", path } as const;
  return { kind: "sidecar", settings: { ...settings, groupLease }, inheritance: { ...inheritance, guard } };
}

/** Null where there is none, as in all settings that were written for today's version. */
function replicasOf(texts: Environment): number | null {
  try {
    return integer(1, MAX_REPLICAS).parse(texts["TENURE_REPLICAS"] ?? "");
  } catch {
    return null;
  }
}

/** The settings that there still are, with their values as they are written today. */
function migrateSettings(texts: Environment): Environment {
  const kept = Object.entries(texts).filter(([name]) => REMOVED_SETTINGS.every(({ setting }) => setting !== name));
  return Object.fromEntries(kept.map(([name, text = ""]) => [name, migrateValue(name, text)]));
}

function migrateValue(name: string, text: string): string {
  const value = VALUES.find(({ of, was }) => of.test(name) && was.test(text));
  return value === undefined ? text : text.replace(value.was, value.is);
}

/** `--flag=value` or `--flag value`; the last of equal flags wins, and an empty one counts as not given. */
function readFlags(argv: readonly string[]): {
  readonly given: Readonly<Partial<Record<Variable, string>>>;
  readonly faults: readonly ConfigError[];
} {
  const given: Partial<Record<Variable, string>> = {};
  const faults: ConfigError[] = [];
  const words = argv.values();
  for (const word of words) {
    const flag = nameOf(word);
    const variable = FLAGS.get(flag);
    if (variable === undefined) {
      faults.push({ name: word, given: null, problem: "no such flag", allowed: "the variables that `help` lists" });
      continue;
    }
    const inline = word === flag ? null : word.slice(flag.length + 1);
    const value = inline ?? (flag === BARE_FLAG ? "true" : words.next().value);
    if (value === undefined) {
      faults.push({
        name: flag,
        given: null,
        problem: "has no value",
        allowed: `${flag} and a value, as ${variable} has it`,
      });
    } else if (value !== "") given[variable] = value;
  }
  return { given, faults };
}

function nameOf(word: string): string {
  return word.split("=", 1).join("");
}
