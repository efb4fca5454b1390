/**
 * Validation rules that involve several settings. A rule applies only if each of its settings is valid on its own, so
 * that one mistake is reported once.
 */
import { usableLeaseMs } from "../core/lease/timing.ts";
import { formatDuration } from "./duration.ts";
import { type Draft, type Key, VARIABLES } from "./variables.ts";

/** The setting to blame, its problem, and the allowed values. */
type Finding = readonly [key: Key, problem: string, allowed: string];

const PORTS = [
  ["httpPort", "peerPort"],
  ["httpPort", "opsPort"],
  ["peerPort", "opsPort"],
] as const;

/** `isGiven` is true for a setting that was set explicitly, which is blamed in preference to a default. */
export function* crossChecks(draft: Draft, isGiven: (key: Key) => boolean, isInPod: boolean): Generator<Finding> {
  yield* checkDurations(draft);

  for (const [first, second] of PORTS) {
    if (draft[first] === undefined || draft[first] === 0 || draft[first] !== draft[second]) continue;
    const [key, other] = isGiven(second) ? [second, first] : [first, second];
    yield [key, `conflicts with ${VARIABLES[other].name}`, "a port that no other setting uses, or 0"];
  }

  if (draft.witness === true && draft.locksOnly === true) {
    yield [
      "witness",
      "a locks-only pod does not vote",
      `either ${VARIABLES.witness.name} or ${VARIABLES.locksOnly.name}`,
    ];
  }
  yield* checkMemberBound(draft);

  const { insecurePeers, tlsDir, groupLease } = draft;
  // Running without TLS must be an explicit choice.
  const { name: tls, type: kind } = VARIABLES.tlsDir;
  const { name: insecure } = VARIABLES.insecurePeers;
  if (insecurePeers === true && typeof tlsDir === "string") {
    yield ["insecurePeers", `cannot be combined with ${tls}`, `either ${tls} or ${insecure}`];
  } else if (insecurePeers === false && tlsDir === null) {
    const allowed = `${kind.allowed}; or ${insecure}=true to disable TLS`;
    yield ["tlsDir", "required unless TLS between peers is disabled", allowed];
  }

  if (!isInPod && groupLease?.kind === "object") {
    const problem = "a Lease cannot be used outside a Kubernetes pod";
    const allowed =
      "file:PATH, one directory for all members of the group, such as file:/run/tenure/group. For a group that " +
      "already exists, use its directory, because another one starts a second group with its own leader";
    yield ["groupLease", problem, allowed];
  }
}

/** Each of these settings needs its pod to be a member. */
function* checkMemberBound(draft: Draft): Generator<Finding> {
  if (typeof draft.maxMembers !== "number") return;
  const conflicts = [
    ["verifyRollouts", "a pod that waits outside the group cannot learn the verdict on its revision"],
    ["witness", "a witness that waits outside the group cannot vote"],
    ["locksOnly", "a locks-only pod, such as that of a Job, cannot use named locks while it waits outside the group"],
  ] as const;
  for (const [key, problem] of conflicts) {
    if (draft[key] !== true) continue;
    yield ["maxMembers", problem, `either ${VARIABLES.maxMembers.name} or ${VARIABLES[key].name}`];
  }
}

function* checkDurations(draft: Draft): Generator<Finding> {
  const { leaseDurationMs: leaseMs, heartbeatIntervalMs: heartbeatMs, clockDrift, groupLeaseDurationMs } = draft;
  if (leaseMs === undefined) return;
  const lease = `with a lease duration of ${formatDuration(leaseMs)}`;
  if (heartbeatMs !== undefined && clockDrift !== undefined) {
    // Two heartbeats must fit into the usable lease, so that one lost heartbeat does not make it expire.
    const maxMs = Math.ceil(usableLeaseMs(leaseMs, clockDrift) / 2) - 1;
    const allowed = `at most ${formatDuration(maxMs)}, ${lease} and a clock drift of ${clockDrift}`;
    const problem = "two heartbeat intervals must fit into the lease duration minus the clock drift margin";
    if (heartbeatMs > maxMs) yield ["heartbeatIntervalMs", problem, allowed];
  }
  if (typeof groupLeaseDurationMs === "number" && groupLeaseDurationMs < 2 * leaseMs) {
    yield ["groupLeaseDurationMs", "too short", `at least ${formatDuration(2 * leaseMs)}, ${lease}`];
  }
}
