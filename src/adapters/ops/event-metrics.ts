/**
 * Counters and histograms that are driven by node events. Label cardinality is bounded: every label has a fixed set of
 * values except `peer`, which has at most MAX_METRIC_PEERS.
 */
import { ERRORS } from "../../base/errors.ts";
import { ELECTION_OUTCOMES, type NodeEvent, type Observer } from "../../ports/observer.ts";
import type { Counter } from "prom-client";
import type { MetricFactory } from "./metric-factory.ts";

/** Maximum distinct peer labels between two scrapes: twice the largest group, to allow for pods being replaced. */
export const MAX_METRIC_PEERS = 100;
/** Failover takes about one lease duration, 2 s by default. Only tests with tiny leases fall below 10 ms. */
const FAILOVER_BUCKETS = [0.001, 0.005, 0.01, 0.05, 0.1, 0.25, 0.5, 1, 1.5, 2, 2.5, 3, 4, 5, 10, 30, 60];
/** A handover takes a few round trips: from half a millisecond within one zone up to a clearly abnormal second. */
const HANDOVER_BUCKETS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1];
/** From the same host to another continent. */
const ROUND_TRIP_BUCKETS = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1];
/** From a disk with a battery-backed cache to one that is slow enough to endanger a one-minute lease. */
const SYNC_BUCKETS = [
  0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];

export interface EventMetrics extends Observer {
  /** Removes the series of all peers that are not in `names`. */
  keepPeers(names: readonly string[]): void;
}

export function createEventMetrics(factory: MetricFactory): EventMetrics {
  const { countersByEvent, outcomes, faults } = createCounters(factory);
  const failover = factory.histogram(
    "tenure_failover_duration_seconds",
    "Time without a leader after a sidecar's crash or lease expiry, also across a new group, as observed by this " +
      "pod. It leaves out the time until the former leader's lease expired.",
    FAILOVER_BUCKETS,
  );
  const handover = factory.histogram(
    "tenure_handover_duration_seconds",
    "Time without a leader during a handover, as observed by this pod.",
    HANDOVER_BUCKETS,
  );
  const roundTrip = factory.histogram(
    "tenure_peer_round_trip_seconds",
    "Round-trip time to each current member of the group.",
    ROUND_TRIP_BUCKETS,
    ["peer"],
  );
  const sync = factory.histogram(
    "tenure_storage_sync_duration_seconds",
    "Duration of disk syncs. Votes and log commits wait for these syncs.",
    SYNC_BUCKETS,
  );

  const peers = new Set<string>();
  const observeRoundTrip = (peer: string, durationMs: number): void => {
    if (!peers.has(peer) && peers.size >= MAX_METRIC_PEERS) return;
    peers.add(peer);
    roundTrip.observe({ peer }, durationMs / 1_000);
  };

  return {
    observe(event: NodeEvent): void {
      if (event.kind !== "holding" || event.isForNextPoll !== true) countersByEvent[event.kind]?.inc();
      if (event.kind === "electionEnded") outcomes.inc({ outcome: event.outcome });
      else if (event.kind === "fault" || event.kind === "fatal") faults.inc({ code: event.code });
      else if (event.kind === "peerRoundTrip") observeRoundTrip(event.peer, event.durationMs);
      else if (event.kind === "storageSynced") sync.observe(event.durationMs / 1_000);
      else if (event.kind === "tenureSeen" && event.leaderlessMs !== null) {
        (event.handover ? handover : failover).observe(event.leaderlessMs / 1_000);
      }
    },
    keepPeers(names) {
      for (const peer of peers) {
        if (names.includes(peer)) continue;
        peers.delete(peer);
        roundTrip.remove({ peer });
      }
    },
  };
}

interface Counters {
  readonly countersByEvent: Readonly<Partial<Record<NodeEvent["kind"], Counter>>>;
  readonly outcomes: Counter<"outcome">;
  readonly faults: Counter<"code">;
}

function createCounters(factory: MetricFactory): Counters {
  const counter = (name: string, help: string): Counter => factory.counter(`tenure_${name}`, help);
  const countersByEvent = {
    holding: counter(
      "tenures_total",
      "Number of times this pod acquired leadership, not counting the new token for each poll of a slow poller.",
    ),
    renewed: counter("lease_renewals_total", "Number of leader lease renewals by this pod, one per heartbeat."),
    lapsed: counter(
      "lease_lapses_total",
      "Number of times this pod lost leadership because the lease was not renewed in time, including when its " +
        "application stopped ahead of the expiry.",
    ),
    released: counter("lease_releases_total", "Number of times this pod released leadership gracefully."),
    transferStarted: counter("transfers_total", "Number of handovers that this pod attempted."),
    transferFailed: counter("transfer_failures_total", "Number of handover attempts by this pod that failed."),
  };

  const outcomes = factory.counter(
    "tenure_elections_total",
    "Number of elections this pod started, by outcome: won, lost, or refused (the PreVote did not reach a quorum).",
    ["outcome"],
  );
  for (const outcome of ELECTION_OUTCOMES) outcomes.inc({ outcome }, 0);

  const faults = factory.counter("tenure_faults_total", "Number of errors by code. See docs/reference/errors.md.", [
    "code",
  ]);
  // Initialize every series, so that the first error of a kind shows up as an increase and not as a new series.
  for (const code of Object.keys(ERRORS)) faults.inc({ code }, 0);

  return { countersByEvent, outcomes, faults };
}
