/**
 * What earlier versions had, and what took its place. `docs/operations/upgrading.md` has these tables, and
 * `test/compat/released` holds them against what was released.
 */
import type { NodeEvent } from "../ports/observer.ts";

export type Variable = `TENURE_${string}`;

/** Settings without an effect. Each is told in one line of the log. */
export const REMOVED_SETTINGS = [
  { setting: "TENURE_REPLICAS", instead: "pods join by themselves, one after the other" },
  { setting: "TENURE_STORAGE", instead: "a member lasts as long as its pod: the data directory is an emptyDir" },
] as const satisfies readonly { readonly setting: Variable; readonly instead: string }[];

/** Settings that could be flags of the sidecar, too: `--lease-duration 2s`. Others have a variable only. */
export const FLAGS: ReadonlyMap<string, Variable> = new Map(
  (
    "SERVICE REPLICAS NAME GROUP DATA_DIR STORAGE LEASE_DURATION HEARTBEAT_INTERVAL CLOCK_DRIFT PRIORITY SIGTERM " +
    "DRAIN_TIMEOUT HTTP_HOST HTTP_PORT HTTP_SOCKET PEER_HOST PEER_PORT OPS_HOST OPS_PORT TLS_DIR INSECURE_PEERS " +
    "DNS_SERVER LOG_LEVEL"
  )
    .split(" ")
    .map((name) => [`--${name.toLowerCase().replaceAll("_", "-")}`, `TENURE_${name}`]),
);
/** Alone, it means `true`. */
export const BARE_FLAG = "--insecure-peers";

/** Values that were allowed, and how they are written today. */
export const VALUES: readonly { readonly of: RegExp; readonly was: RegExp; readonly is: string }[] = [
  { of: /_HOST$/u, was: /^\[(.+)\]$/u, is: "$1" },
  { of: /_TIMEOUT$/u, was: /^0+(?:\.0+)?$/u, is: "0" },
];

/** Commands that `help` does not list, and what there is today. */
export const COMMANDS = {
  run: "The sidecar runs without a command, too.",
  members: "`status` shows the members, too.",
  history: "`status` shows the last holders, too.",
  init: "Is refused: pods form a group by themselves.",
  rescue: "Is refused: a new group takes the place of one that has lost its majority, by itself.",
} as const;
export type LegacyCommand = keyof typeof COMMANDS;

/** Metrics that say nothing about a group of today. */
export const METRICS = {
  tenure_replicas: "What `TENURE_REPLICAS` says; without it, how many members the group has.",
  tenure_rescue_needed: "Always 0.",
} as const;

/** Events of the log that had another name. */
export const EVENTS: Readonly<Partial<Record<NodeEvent["kind"], string>>> = {
  waitingForGroup: "formationWaiting",
  founded: "formed",
  groupOver: "stranded",
};
