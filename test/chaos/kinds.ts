/**
 * The catalog of faults, with the requirements, duration and frequency of each. A fault that this machine cannot inject
 * is reported as skipped, with the reason.
 */

/** The machine capabilities that faults require. Each is probed once before a campaign. */
export const CAPABILITIES = ["namespaces", "strace", "faketime", "loop", "cpu-cgroup"] as const;
export type Capability = (typeof CAPABILITIES)[number];

interface KindRow {
  readonly description: string;
  readonly needs: readonly Capability[];
  /** The relative probability of this fault. */
  readonly weight: number;
  /** The minimum and maximum time between injection and healing, in lease durations. */
  readonly durationRange: readonly [number, number];
  /** Faults with the same facet cannot affect one pod concurrently. Null means no restriction. */
  readonly facet: "process" | "application" | "certificate" | "clock" | "links" | null;
}

export const KINDS = {
  kill: row("SIGKILL a sidecar; its application keeps running", [], 8, [0.05, 2], "process"),
  "kill-pod": row("SIGKILL a sidecar and its application", [], 5, [0.05, 2], "process"),
  "kill-application": row("SIGKILL an application; its sidecar keeps running", [], 4, [0.05, 1.5], "application"),
  "kill-all": row("SIGKILL all sidecars simultaneously", [], 1, [0.05, 1.5], "process"),
  pause: row("SIGSTOP a sidecar", [], 9, [0.1, 5], "process"),
  "pause-application": row("SIGSTOP an application", [], 4, [0.1, 3], "application"),
  "pause-pod": row("SIGSTOP a sidecar and its application together", [], 4, [0.1, 5], "process"),
  starve: row("limit a sidecar to 1% to 2.5% of a core", ["cpu-cgroup"], 4, [0.5, 3], "process"),
  terminate: row("SIGTERM a sidecar, which drains and leaves; a new pod joins", [], 4, [0.05, 0.5], "process"),
  resign: row("the application resigns", [], 4, [0, 0.2], null),
  burst: row("an application requests hundreds of named locks at once", [], 3, [0.1, 4], null),
  "burst-leader": row("the leader's application requests hundreds of named locks at once", [], 3, [0.1, 4], null),
  cut: row("isolate a pod from all others", ["namespaces"], 8, [0.3, 4], null),
  "one-way": row("drop all inbound or all outbound packets of a pod", ["namespaces"], 6, [0.5, 4], null),
  partial: row("partition two pods from each other, but not from the rest", ["namespaces"], 5, [0.5, 4], null),
  "split-all": row("isolate all pods from each other", ["namespaces"], 1, [0.5, 2], null),
  loss: row("drop 30% of a pod's packets", ["namespaces"], 5, [1, 4], null),
  flap: row("take a pod's link down and up repeatedly", ["namespaces"], 5, [0.5, 2], null),
  reset: row("reset a pod's connections", ["namespaces"], 5, [0.1, 0.3], null),
  delay: row("delay each chunk of a pod's traffic by up to two lease durations", [], 4, [2, 5], "links"),
  "wall-step": row("step a pod's wall clock forward or back by an hour", ["faketime"], 3, [0.2, 1], "clock"),
  "clock-rate": row("run a pod's clock 9% fast or slow for the whole campaign", ["faketime"], 0, [0, 0], null),
  "fsync-error": row("fsync fails with EIO", ["strace"], 3, [0.05, 0.5], "process"),
  "slow-sync": row("fsync takes 0.1 to 1 s", ["strace"], 3, [0.5, 2], "process"),
  "disk-full": row("fill the data directory's file system", ["loop"], 3, [0.05, 0.5], "process"),
  "power-loss": row("a pod loses power and its unsynced data", ["loop"], 4, [0.05, 1], "process"),
  "power-loss-all": row("all pods lose power simultaneously", ["loop"], 1, [0.05, 1], "process"),
  "certificate-rotated": row("a pod gets a new certificate", [], 1, [0.2, 0.5], "certificate"),
  "certificate-expired": row("a pod gets an expired certificate", [], 1, [0.5, 1.5], "certificate"),
  "certificate-foreign": row("a pod gets a certificate from another CA", [], 1, [0.5, 1.5], "certificate"),
  "directory-emptied": row("a pod restarts with an empty data directory", [], 2, [0.05, 1], "process"),
} as const satisfies Record<string, KindRow>;

export type FaultKind = keyof typeof KINDS;
export type Facet = KindRow["facet"];

export function rowOf(kind: FaultKind): KindRow {
  return KINDS[kind];
}

export const FAULT_KINDS: readonly FaultKind[] = (Object.keys(KINDS) as FaultKind[]).filter((kind) => kind in KINDS);

/**
 * A sidecar takes up to TLS_RELOAD_INTERVAL_MS to load new files, so these faults share their round with many others.
 */
export const SLOW_KINDS: readonly FaultKind[] = ["certificate-rotated", "certificate-expired", "certificate-foreign"];

export function isBurst(kind: FaultKind): boolean {
  return kind === "burst" || kind === "burst-leader";
}

export function isFaultKind(text: string): text is FaultKind {
  return Object.hasOwn(KINDS, text);
}

function row(
  description: string,
  needs: readonly Capability[],
  weight: number,
  durationRange: readonly [number, number],
  facet: KindRow["facet"],
): KindRow {
  return { description, needs, weight, durationRange, facet };
}
