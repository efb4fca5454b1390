/**
 * Reference metrics for alert rules, so that the rules need no deployment-specific thresholds. For example, a disk sync
 * is slow relative to `tenure_lease_duration_seconds` of the same pod.
 */
import type { Now } from "../../base/types.ts";
import type { ClusterMember } from "../../ports/application.ts";
import { canLead, isWitnessOf, type MemberFacts } from "../../ports/members.ts";
import type { NodeEvent, NodeSample, Observer } from "../../ports/observer.ts";
import type { Counter, Gauge } from "prom-client";
import type { MetricFactory } from "./metric-factory.ts";

type Member = MemberFacts & Pick<ClusterMember, "voter" | "connected">;

export interface AlertMetricsOptions {
  readonly group: string;
  readonly leaseDurationMs: number;
  /** The largest rate error of a clock that the lease allows for, as a fraction. */
  readonly clockDrift: number;
  /** Reads both clocks. Called at creation and at each scrape. */
  readonly now: () => Now;
  /** Returns the given quantile of the recent timer lag, in ms. Quantile 1 is the maximum. */
  readonly timerLagMs: (quantile: number) => number;
  /** The members of this node's configuration; empty before it has a group. Called once per scrape. */
  readonly members: () => readonly Member[];
  /** In ms since the Unix epoch, or null without TLS. Called once per scrape. */
  readonly certificateNotAfterMs: () => number | null;
}

export interface AlertMetrics extends Observer {
  set(sample: Pick<NodeSample, "isLeader" | "token" | "currentLeaseDurationMs">): void;
}

export function createAlertMetrics(factory: MetricFactory, options: AlertMetricsOptions): AlertMetrics {
  const gauge = (name: string, help: string): Gauge => factory.gauge(`tenure_${name}`, help);
  const { leaseDurationMs, clockDrift } = options;
  gauge("lease_duration_seconds", "Configured leader lease duration (TENURE_LEASE_DURATION).").set(
    leaseDurationMs / 1_000,
  );
  const currentLease = gauge(
    "lease_current_duration_seconds",
    "Lease duration that the Raft leader last requested. It exceeds the configured one while the lease is stretched.",
  );
  gauge("clock_drift_bound_ratio", "Configured maximum clock rate error (TENURE_CLOCK_DRIFT).").set(clockDrift);

  const setMembers = memberMetrics(factory, options.group);
  const renewed = gauge(
    "group_lease_renewed_seconds",
    "Validity of the group lease on this pod immediately after the last observed renewal, or 0 if there was none.",
  );
  const since = gauge(
    "holding_since_timestamp_seconds",
    "Time at which this pod became the leader, in seconds since the Unix epoch, or 0 if it is not the leader.",
  );

  const delayP99 = gauge(
    "event_loop_delay_seconds",
    "99th percentile of the event loop delay over the last two minutes.",
  );
  const delayMax = gauge(
    "event_loop_delay_max_seconds",
    "Maximum event loop delay over the last two minutes. A delay close to the lease duration makes the lease expire.",
  );

  const setCertificate = certificateExpiry(factory);
  const setClocks = clockMetrics(factory, options.now());

  let tenureStart = { token: 0, atSeconds: 0 };
  return {
    observe(event: NodeEvent) {
      if (event.kind === "holding") tenureStart = { token: event.token, atSeconds: Date.now() / 1_000 };
      else if (event.kind === "groupLeaseRenewed") renewed.set(event.leftMs / 1_000);
    },
    set({ isLeader, token, currentLeaseDurationMs }) {
      currentLease.set(currentLeaseDurationMs / 1_000);
      // Compare tokens, so that a new tenure whose event has not arrived yet does not get the previous start time.
      since.set(isLeader && token === tenureStart.token ? tenureStart.atSeconds : 0);
      setMembers(options.members());
      delayP99.set(options.timerLagMs(0.99) / 1_000);
      delayMax.set(options.timerLagMs(1) / 1_000);
      setCertificate(options.certificateNotAfterMs());
      setClocks(options.now());
    },
  };
}

function memberMetrics(factory: MetricFactory, group: string): (members: readonly Member[]) => void {
  const voters = factory.gauge(
    "tenure_voters_connected",
    "Number of voters that this pod is connected to, including itself if it is a voter.",
  );
  const eligibleVoters = factory.gauge(
    "tenure_eligible_voters_connected",
    "Number of connected voters that can become the leader, which excludes witnesses and ineligible pods.",
  );

  const witnesses = factory.gauge("tenure_witnesses", "Number of witnesses among the group's members.");
  const votingWitnesses = factory.gauge(
    "tenure_witness_voters_connected",
    "Number of witnesses that are voters, and that this pod is connected to.",
  );

  const isWitness = (member: Member): boolean => isWitnessOf(group, member);
  return (members) => {
    const connected = members.filter((member) => member.voter && member.connected);
    voters.set(connected.length);
    eligibleVoters.set(connected.filter((member) => canLead(group, member)).length);
    witnesses.set(members.filter(isWitness).length);
    votingWitnesses.set(connected.filter(isWitness).length);
  };
}

/** The series exists only with TLS, because a value of 0 would look like a certificate that expired in 1970. */
function certificateExpiry(factory: MetricFactory): (notAfterMs: number | null) => void {
  const expiry = factory.gauge(
    "tenure_certificate_expiry_timestamp_seconds",
    "Expiry time of the peer certificate in use, in seconds since the Unix epoch. Absent without TLS.",
  );
  expiry.remove();
  return (notAfterMs) => {
    if (notAfterMs === null) expiry.remove();
    else expiry.set(notAfterMs / 1_000);
  };
}

/**
 * Exposes the clocks for comparison with an external one. Prometheus timestamps each scrape with its own clock, so the
 * slope of the monotonic counter over a few minutes is the rate of this machine's clock.
 */
function clockMetrics(factory: MetricFactory, start: Now): (now: Now) => void {
  const monotonic = factory.counter(
    "tenure_clock_monotonic_seconds_total",
    "Time elapsed on CLOCK_MONOTONIC since the process started. Its rate should be 1.",
  );
  const suspended = factory.counter(
    "tenure_clock_suspended_seconds_total",
    "Total time that the machine has been suspended since the process started.",
  );
  const suspendOffsetMs = (now: Now): number => now.holderMs - now.monotonicMs;
  const setTo = (counter: Counter, ms: number): void => {
    counter.reset();
    counter.inc(Math.max(0, ms) / 1_000);
  };
  return (now) => {
    setTo(monotonic, now.monotonicMs - start.monotonicMs);
    setTo(suspended, suspendOffsetMs(now) - suspendOffsetMs(start));
  };
}
