/**
 * The table of all settings, each with its variable, type, default and description. Parsing, the help text and
 * docs/reference/configuration.md are all derived from it.
 */
import * as limits from "../base/limits.ts";
import type { GroupLeaseLocation } from "../adapters/group-lease-store/open.ts";
import { duration } from "./duration.ts";
import {
  booleanType,
  byLabelValue,
  choice,
  dnsName,
  dnsServer,
  fractionBetween,
  groupLeasePlace,
  host,
  integer,
  labelValue,
  loopbackHost,
  path,
  port,
  serviceName,
  type SettingType,
  uid,
} from "./setting-types.ts";

/** Minimum group lease duration. A Lease counts whole seconds, and a write to the API server can take a second. */
const MIN_GROUP_LEASE_DURATION_MS = 2_000;
/** Minimum heartbeat interval. Below it, timer and disk latency determine the rate instead of the setting. */
const MIN_HEARTBEAT_INTERVAL_MS = 10;
/** How long a drain waits for a silent holder if no drain timeout is set. No pod works during that wait. */
const DEFAULT_DRAIN_TIMEOUT_MS = 10_000;
/** Maximum factor by which stalls may stretch the lease. It takes the shortest lease to about 10 s. */
const MAX_LEASE_STRETCH = 32;
/** The default timeout of a client that renews continuously, with which a frozen leader is replaced within 5 s. */
const RENEWAL_TIMEOUT_MS = 4_000;
/** The range of the delay before a priority takeover. Below a second, one lost heartbeat would outlast the delay. */
const MIN_TAKEOVER_DELAY_MS = 1_000;
const MAX_TAKEOVER_DELAY_MS = 3_600_000;
/** Kubernetes parses a pod deletion cost as a 32-bit integer. */
const MAX_DELETION_COST = 2 ** 31 - 1;
/** Maximum length of a Unix socket path: `sun_path` holds 108 bytes including the terminating NUL (unix(7)). */
const MAX_SOCKET_PATH_BYTES = 107;
/** A shorter trial could end before `tenure-run` has reported its program. */
const MIN_TRIAL_DURATION_MS = 1_000;
/** The default progress deadline of a Deployment, after which Kubernetes reports the rollout as failed. */
const MAX_TRIAL_DURATION_MS = 600_000;

/** The settings from which defaults are derived. A field is missing if that setting is invalid. */
interface Sources {
  readonly service?: string;
  readonly leaseDurationMs?: number;
  readonly clockDrift?: number;
  readonly applicationTimeoutMs?: number;
  readonly priorityKey?: string | null;
  readonly priorityMap?: ReadonlyMap<string, number> | null;
  readonly jobName?: string | null;
}

/** Whether the user has set one of those settings. */
type IsGiven = (key: keyof Sources) => boolean;

export interface Default<T> {
  /** Describes the default in the help and the reference. */
  readonly display: string;
  /** A literal default, parsed as if the user had set it. */
  readonly text?: string;
  /** A computed default. Returns undefined if a setting that it depends on is invalid. */
  readonly derive?: (sources: Sources, isGiven: IsGiven) => T | undefined;
}

export interface Variable<T> {
  readonly name: `TENURE_${string}`;
  readonly type: SettingType<T>;
  readonly default: Default<T>;
  /** Complete sentences that do not repeat the default or the allowed values. */
  readonly description: string;
}

/** Returns its argument. It exists so that TypeScript infers and checks the value type of each row separately. */
function setting<T>(row: Variable<T>): Variable<T> {
  return row;
}

const required = { display: "required" };

function text(value: string): Default<never> {
  return { display: value, text: value };
}

function derived<T>(display: string, derive: (sources: Sources, isGiven: IsGiven) => T | undefined): Default<T> {
  return { display, derive };
}

const none = derived("none", () => null);

/** At this drift or above, two heartbeat intervals of a fifth of the lease no longer fit into the usable lease. */
const HIGH_CLOCK_DRIFT = 0.4;

export const VARIABLES = {
  service: setting({
    name: "TENURE_SERVICE",
    type: serviceName,
    default: { display: "required; localhost for a group in a directory" },
    description:
      "The Service whose addresses a pod probes for peers. DNS search domains are not applied. With localhost, " +
      "members discover each other through the group lease directory instead.",
  }),
  name: setting({
    name: "TENURE_NAME",
    type: dnsName,
    default: { display: "the hostname up to its first dot" },
    description: "The name of this pod.",
  }),
  group: setting({
    name: "TENURE_GROUP",
    type: dnsName,
    default: derived("the service's name up to its first dot", ({ service }) => service && firstLabel(service)),
    description: "The name of the group. Peers with a different one are rejected.",
  }),
  groupLease: setting<GroupLeaseLocation>({
    name: "TENURE_GROUP_LEASE",
    type: groupLeasePlace,
    default: derived("the service's name up to its first dot; required outside of a pod", ({ service }) =>
      service === undefined ? undefined : { kind: "object", name: firstLabel(service) },
    ),
    description:
      "The group lease: a Lease in the pod's namespace, which is created if it does not exist, or a directory for " +
      "a group on a single machine.",
  }),
  groupLeaseDurationMs: setting<number | null>({
    name: "TENURE_GROUP_LEASE_DURATION",
    type: duration(MIN_GROUP_LEASE_DURATION_MS, limits.MAX_GROUP_LEASE_DURATION_MS, 1_000),
    default: derived("follows the number of voters: 110s for one or two, 5m for three or more", () => null),
    description:
      "How long new pods wait before they bootstrap a group after all voters have been lost. A longer duration " +
      "tolerates longer API server outages; a shorter one recovers from such a loss sooner. Must be at least twice " +
      "the lease duration. As an exception, the default is 15s for one voter with one learner that could replace it.",
  }),
  fastRecovery: setting({
    name: "TENURE_FAST_RECOVERY",
    type: booleanType,
    default: text("true"),
    description:
      "Whether a surviving voter bootstraps a new group soon after a loss of quorum. Set it to false if voters " +
      "share nodes with the control plane, because losing a voter just as an API server outage begins " +
      "otherwise stops all locks.",
  }),
  podUid: setting<string | null>({
    name: "TENURE_POD_UID",
    type: uid,
    default: none,
    description: "The pod's metadata.uid. A pod with a different UID becomes a new member, even with old data.",
  }),
  leaderService: setting<string | null>({
    name: "TENURE_LEADER_SERVICE",
    type: dnsName,
    default: none,
    description:
      "A Service without a selector in the pod's namespace, which the leader points at its own pod. Requires " +
      "TENURE_NAME to be the pod's name.",
  }),
  leaderLabel: setting({
    name: "TENURE_LEADER_LABEL",
    type: booleanType,
    default: text("false"),
    description:
      "Whether the leader's pod carries the label tenure/leader=true. Requires TENURE_NAME to be the pod's name, and " +
      "the permission to patch pods/status or pods.",
  }),
  leaderDeletionCost: setting<number | null>({
    name: "TENURE_LEADER_DELETION_COST",
    type: integer(1, MAX_DELETION_COST),
    default: none,
    description:
      "The pod deletion cost of the leader's pod, with which a Deployment removes that pod last in a scale-down or " +
      "rollout. The requirements are those of TENURE_LEADER_LABEL.",
  }),
  dataDir: setting({
    name: "TENURE_DATA_DIR",
    type: path("a directory, absolute or from the working directory"),
    default: required,
    description:
      "The directory for the sidecar's state. It must survive container restarts but not outlive the pod, so use an " +
      "emptyDir volume.",
  }),
  leaseDurationMs: setting({
    name: "TENURE_LEASE_DURATION",
    type: duration(limits.MIN_LEASE_DURATION_MS, limits.MAX_LEASE_DURATION_MS),
    default: text("2s"),
    description:
      "The duration of the leader lease. A shorter lease fails over sooner, and a longer one tolerates longer pauses.",
  }),
  maxLeaseStretch: setting({
    name: "TENURE_MAX_LEASE_STRETCH",
    type: integer(1, MAX_LEASE_STRETCH),
    default: text("4"),
    description:
      "The largest factor by which the lease duration grows while the group observes stalls, such as CPU " +
      "starvation. The leader then survives longer pauses, and a failover takes longer. 1 disables stretching.",
  }),
  clockDrift: setting({
    name: "TENURE_CLOCK_DRIFT",
    type: fractionBetween(0, 0.5),
    default: text("0.10"),
    description:
      "The maximum error in the rate of any clock. The leader uses only (1 - drift) / (1 + drift) of the lease " +
      "duration.",
  }),
  heartbeatIntervalMs: setting({
    name: "TENURE_HEARTBEAT_INTERVAL",
    type: duration(MIN_HEARTBEAT_INTERVAL_MS, limits.MAX_LEASE_DURATION_MS),
    default: derived(
      "a fifth of the lease duration; an eighth from a clock drift of 0.4 on",
      ({ leaseDurationMs, clockDrift }) =>
        leaseDurationMs && clockDrift && leaseDurationMs / (clockDrift < HIGH_CLOCK_DRIFT ? 5 : 8),
    ),
    description:
      "How often the leader renews its lease. Two intervals must fit into the part of the lease that remains after " +
      "the clock drift margin.",
  }),
  priorityKey: setting<string | null>({
    name: "TENURE_PRIORITY_KEY",
    type: labelValue,
    default: none,
    description: "The value of one of the pod's labels, such as its zone or its version, from the downward API.",
  }),
  priorityMap: setting<ReadonlyMap<string, number> | null>({
    name: "TENURE_PRIORITY_MAP",
    type: byLabelValue(integer(0, limits.MAX_PRIORITY)),
    default: none,
    description: "The priority for each value of TENURE_PRIORITY_KEY.",
  }),
  priority: setting({
    name: "TENURE_PRIORITY",
    type: integer(0, limits.MAX_PRIORITY),
    default: derived(
      "the pod's entry in the priority map; otherwise 0",
      ({ priorityKey, priorityMap }) => priorityMap?.get(priorityKey ?? "") ?? 0,
    ),
    description:
      "Pods with a higher priority are preferred as voters and as the next leader. A current leader is displaced " +
      "only if TENURE_PRIORITY_TAKEOVER_DELAY is set.",
  }),
  priorityTakeoverDelayMs: setting<number | null>({
    name: "TENURE_PRIORITY_TAKEOVER_DELAY",
    type: duration(MIN_TAKEOVER_DELAY_MS, MAX_TAKEOVER_DELAY_MS),
    default: none,
    description:
      "If set, the leader hands over to a pod with a higher priority once that pod's application has been requesting " +
      "leadership for this long without interruption. Use the same value in all pods.",
  }),
  handoverOnApiLoss: setting({
    name: "TENURE_HANDOVER_ON_API_LOSS",
    type: booleanType,
    default: text("false"),
    description:
      "Whether a leader that cannot reach the API server hands over, after about 25 s, to a pod that can. Each pod " +
      "then reads the group lease every 5 s. Use the same value in all pods.",
  }),
  verifyRollouts: setting({
    name: "TENURE_VERIFY_ROLLOUTS",
    type: booleanType,
    default: text("false"),
    description:
      "Whether a pod of a new revision stays unready until that revision has led successfully, so that a broken " +
      "release does not replace working pods. Requires POD_TEMPLATE_HASH or POD_CONTROLLER_REVISION_HASH.",
  }),
  trialDurationMs: setting({
    name: "TENURE_TRIAL_DURATION",
    type: duration(MIN_TRIAL_DURATION_MS, MAX_TRIAL_DURATION_MS),
    default: text("10s"),
    description: "With TENURE_VERIFY_ROLLOUTS, how long a new revision must lead and be healthy to be proven.",
  }),
  jobName: setting<string | null>({
    name: "TENURE_JOB_NAME",
    type: labelValue,
    default: none,
    description: "The Job that owns the pod, from the label batch.kubernetes.io/job-name.",
  }),
  locksOnly: setting({
    name: "TENURE_LOCKS_ONLY",
    type: booleanType,
    default: derived("true in the pod of a Job; otherwise false", ({ jobName }) => typeof jobName === "string"),
    description:
      "Whether this pod uses only named locks, as a Job does. It never becomes the leader, and votes only while " +
      "the group has no other pod that could.",
  }),
  witness: setting({
    name: "TENURE_WITNESS",
    type: booleanType,
    default: text("false"),
    description:
      "Whether this pod is a witness: it has no application and never becomes the leader, but votes, so that it can " +
      "restore the group after the loss of all other pods. Its name must begin with the group's name and -witness-.",
  }),
  maxMembers: setting<number | null>({
    name: "TENURE_MAX_MEMBERS",
    type: integer(limits.MIN_MEMBER_BOUND, limits.MAX_MEMBER_BOUND),
    default: none,
    description:
      "How many pods with this setting join the group. The others wait outside until a place is free: they are " +
      "ready and know the leader, but cannot use named locks or jobs. Set it to 16 in a workload that can exceed " +
      "50 pods.",
  }),
  maxLocks: setting({
    name: "TENURE_MAX_LOCKS",
    type: integer(1, limits.MAX_CONFIGURED_LOCKS),
    default: text(String(limits.MAX_LOCKS)),
    description:
      "The number of named locks that the group can hold or wait for at once. The clients of one pod can have twice " +
      "as many requests. Use the same value in all pods, and raise the sidecar's memory limit with it.",
  }),
  applicationTimeoutMs: setting({
    name: "TENURE_APPLICATION_TIMEOUT",
    type: duration(0, limits.MAX_APPLICATION_TIMEOUT_MS),
    default: derived("ten lease durations", (draft) => draft.leaseDurationMs && 10 * draft.leaseDurationMs),
    description:
      "If the leader's application stops polling for this long, the sidecar hands over to a pod whose application is " +
      "polling. A named lock is released after its holder stops polling for this long. Set it above the longest " +
      "interval between two requests of a healthy application. 0 disables the timeout. A caller of GET / keeps " +
      "leadership unless you set this variable.",
  }),
  renewalTimeoutMs: setting({
    name: "TENURE_RENEWAL_TIMEOUT",
    type: duration(0, limits.MAX_APPLICATION_TIMEOUT_MS),
    default: derived(
      "the application timeout if that is set; otherwise 4s, but from two to ten lease durations",
      ({ leaseDurationMs, applicationTimeoutMs }, isGiven) =>
        isGiven("applicationTimeoutMs") || applicationTimeoutMs === undefined
          ? applicationTimeoutMs
          : leaseDurationMs && Math.min(Math.max(RENEWAL_TIMEOUT_MS, 2 * leaseDurationMs), applicationTimeoutMs),
    ),
    description:
      "Replaces the application timeout for a leader that has announced that it renews continuously, as the Go and " +
      "Java libraries do. Such a leader counts as frozen after this long without a request. It does not apply to " +
      "named locks. 0 disables the timeout.",
  }),
  sigterm: setting({
    name: "TENURE_SIGTERM",
    type: choice(["drain", "handover"]),
    default: text("drain"),
    description:
      "How the sidecar handles SIGTERM. In both modes, it hands over as soon as the application confirms that it has " +
      "stopped. Without confirmation, handover mode (for a native sidecar) waits for the application's last " +
      "deadline, and drain mode (for a regular container) also waits for the drain timeout.",
  }),
  drainTimeoutMs: setting({
    name: "TENURE_DRAIN_TIMEOUT",
    type: duration(0, limits.MAX_DRAIN_TIMEOUT_MS),
    default: derived(
      "10s; 30s for a holder that keeps extending its deadline, unless the sidecar has received SIGTERM",
      () => DEFAULT_DRAIN_TIMEOUT_MS,
    ),
    description:
      "How long the application has to finish its work in a handover. Its last deadline always remains valid.",
  }),
  httpHost: setting({
    name: "TENURE_HTTP_HOST",
    type: loopbackHost,
    default: text("127.0.0.1"),
    description: "The address on which the lock API listens.",
  }),
  httpPort: setting({
    name: "TENURE_HTTP_PORT",
    type: port,
    default: text("4040"),
    description: "The port of the lock API. The API, peer and operations ports must all differ.",
  }),
  httpSocket: setting<string | null>({
    name: "TENURE_HTTP_SOCKET",
    type: path("the path of a Unix socket", MAX_SOCKET_PATH_BYTES),
    default: none,
    description: "A Unix socket on which the lock API listens in addition to its port.",
  }),
  peerHost: setting({
    name: "TENURE_PEER_HOST",
    type: host,
    default: text("::"),
    description:
      "The address on which the sidecar listens for peers. A specific address, such as the pod IP, is also " +
      "advertised to peers. With a wildcard address, the machine's first external address is advertised.",
  }),
  peerPort: setting({
    name: "TENURE_PEER_PORT",
    type: port,
    default: text("7400"),
    description: "The port for peer connections. It must be the same in all pods of the Service.",
  }),
  opsHost: setting({
    name: "TENURE_OPS_HOST",
    type: host,
    default: text("::"),
    description: "The address on which /metrics, /healthz and /readyz are served.",
  }),
  opsPort: setting({
    name: "TENURE_OPS_PORT",
    type: port,
    default: text("9464"),
    description: "The operations port, which serves /metrics, /healthz and /readyz.",
  }),
  tlsDir: setting<string | null>({
    name: "TENURE_TLS_DIR",
    type: path("a directory that holds tls.crt, tls.key and ca.crt"),
    default: derived("none; then TENURE_INSECURE_PEERS must be true", () => null),
    description:
      "The directory with the certificates for mutual TLS between peers. The files are reloaded when they change.",
  }),
  insecurePeers: setting({
    name: "TENURE_INSECURE_PEERS",
    type: booleanType,
    default: text("false"),
    description:
      "Disables TLS between peers, so anyone who can reach the peer port can join the group. Use it only for testing " +
      "on a single machine.",
  }),
  dnsServer: setting<string | null>({
    name: "TENURE_DNS_SERVER",
    type: dnsServer,
    default: derived("the system's", () => null),
    description: "The DNS server to use for peer discovery. Intended for tests.",
  }),
  logLevel: setting({
    name: "TENURE_LOG_LEVEL",
    type: choice(["fatal", "error", "warn", "info", "debug", "trace", "silent"]),
    default: text("info"),
    description: "The minimum severity to log. Logs are written to standard output as JSON lines.",
  }),
};

export type Key = keyof typeof VARIABLES;

/** Validated settings, which satisfy every rule in this table and in cross-checks.ts. */
export type Settings = {
  readonly [K in Key]: (typeof VARIABLES)[K] extends Variable<infer T> ? T : never;
} & {
  /** See `NodeOptions`. A user who sets the application timeout has chosen it for the application's longest job. */
  readonly keepsSilentElectors: boolean;
  /** See `NodeOptions`. A drain timeout that the user has set applies to every holder. */
  readonly maxDrainMs: number;
};

/** Partially parsed settings. A field is missing if it has not been read yet or is invalid. */
export type Draft = { -readonly [K in Key]?: Settings[K] };

/** All keys, in the order of the table. */
export const KEYS = Object.keys(VARIABLES).filter((key): key is Key => key in VARIABLES);

/** Returns the part of a DNS name before the first dot. */
export function firstLabel(name: string): string {
  return name.split(".", 1).join("");
}
