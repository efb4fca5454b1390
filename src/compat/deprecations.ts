/**
 * Deprecated settings, flags, commands, metrics and log events, with their replacements. The table in
 * docs/reference/older-versions.md is generated from this file, and test/compat/released checks it against the
 * releases.
 */
import type { NodeEvent } from "../ports/observer.ts";

export type Variable = `TENURE_${string}`;

/** Settings that no longer have an effect. Each one that is set produces a warning in the log. */
export const REMOVED_SETTINGS = [
  { setting: "TENURE_REPLICAS", instead: "pods join the group automatically" },
  {
    setting: "TENURE_STORAGE",
    instead: "a member lives only as long as its pod, so the data directory is an emptyDir",
  },
] as const satisfies readonly { readonly setting: Variable; readonly instead: string }[];

/** Legacy sidecar flags, such as `--lease-duration 2s`, with their variables. Newer settings have no flag. */
export const FLAGS: ReadonlyMap<string, Variable> = new Map(
  (
    "SERVICE REPLICAS NAME GROUP DATA_DIR STORAGE LEASE_DURATION HEARTBEAT_INTERVAL CLOCK_DRIFT PRIORITY SIGTERM " +
    "DRAIN_TIMEOUT HTTP_HOST HTTP_PORT HTTP_SOCKET PEER_HOST PEER_PORT OPS_HOST OPS_PORT TLS_DIR INSECURE_PEERS " +
    "DNS_SERVER LOG_LEVEL"
  )
    .split(" ")
    .map((name) => [`--${name.toLowerCase().replaceAll("_", "-")}`, `TENURE_${name}`]),
);
/** The only flag that needs no value; on its own it means `true`. */
export const BARE_FLAG = "--insecure-peers";

/** Legacy value formats: in a setting whose name matches `setting`, `pattern` is rewritten to `replacement`. */
export const LEGACY_VALUES: readonly {
  readonly setting: RegExp;
  readonly pattern: RegExp;
  readonly replacement: string;
}[] = [
  { setting: /_HOST$/u, pattern: /^\[(.+)\]$/u, replacement: "$1" },
  { setting: /_TIMEOUT$/u, pattern: /^0+(?:\.0+)?$/u, replacement: "0" },
];

/** Legacy commands, which `help` does not list, with their current behavior. */
export const COMMANDS = {
  run: "Not needed: the sidecar runs when no command is given.",
  members: "Still works. `status` also shows the members.",
  history: "Still works. `status` also shows the recent leaders.",
  init: "Rejected: groups bootstrap automatically.",
  rescue: "Rejected: a group that has lost its quorum is replaced automatically.",
} as const;
export type LegacyCommand = keyof typeof COMMANDS;

/** Legacy metrics, with their help texts. */
export const METRICS = {
  tenure_replicas: "The value of `TENURE_REPLICAS` if it is set, otherwise the number of group members.",
  tenure_rescue_needed: "Always 0.",
} as const;

/** The former names of renamed log events. */
export const EVENTS: Readonly<Partial<Record<NodeEvent["kind"], string>>> = {
  waitingForGroup: "formationWaiting",
  founded: "formed",
  groupOver: "stranded",
};
