/**
 * Gauges that are sampled from the node at each scrape. They all come from one sample, so a scrape never shows a leader
 * without a token.
 */
import { FAILURE_CAUSES, type NodeSample, ROLES } from "../../ports/observer.ts";
import type { Gauge } from "prom-client";
import type { MetricFactory } from "./metric-factory.ts";

const SAMPLE_ROLES: readonly NodeSample["role"][] = [...ROLES, "learner", "none"];

/** Registers the metrics, and returns a function that updates them from a sample. */
export function createNodeMetrics(factory: MetricFactory): (sample: NodeSample, ready: boolean) => void {
  const gauge = (name: string, help: string): Gauge => factory.gauge(`tenure_${name}`, help);
  const isLeader = gauge("is_leader", "1 if this pod is the leader, 0 otherwise.");
  const token = gauge("fencing_token", "Fencing token of the default lock if this pod is the leader, 0 otherwise.");
  const remaining = gauge("lease_remaining_seconds", "Time remaining on this pod's leader lease, or 0 if it has none.");
  const setGroupLease = createGroupLeaseMetrics(factory);

  const term = gauge("term", "Current Raft term.");
  const role = factory.gauge("tenure_raft_role", "1 for this pod's current Raft role, 0 for the other roles.", [
    "role",
  ]);
  const leaderless = factory.counter(
    "tenure_leaderless_seconds_total",
    "Total time during which this pod knew of no leader, including the time before it joined a group.",
  );
  const commitIndex = gauge("commit_index", "Index of the last Raft log entry that this pod knows to be committed.");
  const lastIndex = gauge("last_log_index", "Index of the last entry in this pod's Raft log.");

  const members = factory.gauge("tenure_members", "Number of group members by kind: voter or learner.", ["kind"]);
  const connected = factory.gauge("tenure_peer_connected", "1 if this pod is connected to the peer, 0 otherwise.", [
    "peer",
  ]);

  const eligible = gauge("eligible", "1 if this pod is eligible to hold locks, 0 if it was made ineligible.");
  const excluded = gauge("excluded_by_label", "1 while the label tenure/eligible makes this pod ineligible.");
  const locksOnly = gauge("locks_only", "1 if this pod uses only named locks and never becomes the leader.");
  const wantsLeadership = gauge(
    "wants_leadership",
    "1 if the application in this pod requests leadership and the pod may become the leader, 0 otherwise.",
  );
  const draining = gauge("draining", "1 while the sidecar is draining before a handover or shutdown, 0 otherwise.");
  const applicationIdle = gauge(
    "application_silent_seconds",
    "Time since the application last polled for leadership, or 0 while a long poll is pending.",
  );

  const setFailures = createFailureMetrics(factory);

  const readiness = gauge(
    "ready",
    "1 once this pod has joined a group or waits outside it, 0 before that. Matches /readyz?wait.",
  );
  const outside = gauge(
    "waiting_outside",
    "1 while this pod waits outside a group that has reached TENURE_MAX_MEMBERS.",
  );

  return (sample, ready) => {
    isLeader.set(Number(sample.isLeader));
    token.set(sample.isLeader ? sample.token : 0);
    remaining.set(sample.leaseRemainingMs / 1_000);
    setGroupLease(sample);

    term.set(sample.term);
    for (const each of SAMPLE_ROLES) role.set({ role: each }, Number(sample.role === each));
    leaderless.reset();
    leaderless.inc(sample.leaderlessMs / 1_000);
    commitIndex.set(sample.commitIndex);
    lastIndex.set(sample.lastIndex);

    members.set({ kind: "voter" }, sample.members.voter);
    members.set({ kind: "learner" }, sample.members.learner);
    connected.reset();
    for (const peer of sample.peers) connected.set({ peer: peer.name }, Number(peer.connected));

    eligible.set(Number(sample.eligible));
    excluded.set(Number(sample.isExcludedByLabel));
    locksOnly.set(Number(sample.locksOnly));
    wantsLeadership.set(Number(sample.wantsLeadership));
    draining.set(Number(sample.draining));
    applicationIdle.set(sample.applicationIdleMs / 1_000);
    setFailures(sample);

    readiness.set(Number(ready));
    outside.set(Number(sample.isWaitingOutside));
  };
}

function createFailureMetrics(factory: MetricFactory): (sample: NodeSample) => void {
  const totals = factory.counter(
    "tenure_application_failures_total",
    "Number of terms of leadership that this pod's application ended by reporting an error, or by a disconnect " +
      "without resigning. A disconnect can be a crash or a normal exit.",
    ["cause"],
  );
  const streak = factory.gauge(
    "tenure_application_failure_streak",
    "Number of failures of this pod's application since any pod's application led for 40 s or resigned without an " +
      "error. It also returns to 0 after ten minutes without a failure, and a disconnect ends a streak of errors.",
    ["cause"],
  );

  return ({ failures }) => {
    totals.reset();
    for (const cause of FAILURE_CAUSES) {
      totals.inc({ cause }, failures.totals[cause]);
      streak.set({ cause }, failures.streak[cause]);
    }
  };
}

function createGroupLeaseMetrics(factory: MetricFactory): (sample: NodeSample) => void {
  const groupLease = factory.gauge(
    "tenure_group_lease_remaining_seconds",
    "Remaining validity of the group lease on this pod. Absent until the pod has a group lease.",
  );
  const failing = factory.gauge(
    "tenure_group_lease_failing_seconds",
    "Time for which this pod's requests for the group lease have been failing or waiting for a response, or 0.",
  );

  const tickets = factory.gauge(
    "tenure_recovery_tickets",
    "Number of voters that have a recovery ticket. At 0, a loss of quorum lasts until the group lease expires.",
  );
  const expectedTickets = factory.gauge(
    "tenure_recovery_tickets_expected",
    "Number of voters that should have a recovery ticket. 0 if a group of this size and with these settings uses none.",
  );

  return (sample) => {
    if (sample.groupLeaseLeftMs === null) groupLease.remove();
    else groupLease.set(sample.groupLeaseLeftMs / 1_000);
    failing.set(sample.groupLeaseFailingMs / 1_000);
    tickets.set(sample.tickets.usable);
    expectedTickets.set(sample.tickets.expected);
  };
}
