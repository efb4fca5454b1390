/** The set of metrics, and the values that they report. */
import { describe, expect, it } from "vitest";
import { ERRORS } from "../../../../src/base/errors.ts";
import { MAX_METRIC_PEERS } from "../../../../src/adapters/ops/event-metrics.ts";
import { fencingToken, term } from "../../../../src/base/types.ts";
import type { Metrics } from "../../../../src/adapters/ops/metrics.ts";
import type { NodeEvent } from "../../../../src/ports/observer.ts";
import { type FullSample, createAllMetrics } from "../../../support/all-metrics.ts";
import { nodeSample } from "../../../support/node-sample.ts";
import { watchOptions } from "../../../support/watch-options.ts";

const T = term(12);
const TOKEN = fencingToken(7);

function start(): { metrics: Metrics; set(change: Partial<FullSample>, ready?: boolean): void } {
  let sample = nodeSample();
  let isReady = true;
  const watch = watchOptions();
  const metrics = createAllMetrics({ sample: () => sample, ready: () => isReady, version: "1.2.3", alerting: watch });
  return {
    metrics,
    set(change, ready = true) {
      sample = nodeSample(change);
      isReady = ready;
    },
  };
}

/** Returns all samples of a scrape, keyed by name and labels. */
async function scrape(metrics: Metrics): Promise<Map<string, number>> {
  const body = await metrics.render();
  const lines = body.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return new Map(
    lines.map((line) => {
      const space = line.lastIndexOf(" ");
      return [line.slice(0, space), Number(line.slice(space + 1))];
    }),
  );
}

describe("sampled metrics", () => {
  it("reflect the node's state at the time of the scrape", async () => {
    const { metrics, set } = start();
    const holder = await scrape(metrics);
    expect(Object.fromEntries(holder)).toMatchObject({
      tenure_is_leader: 1,
      tenure_fencing_token: 251_301_442_093_057,
      tenure_lease_remaining_seconds: 1.583,
      tenure_group_lease_remaining_seconds: 245,
      tenure_group_lease_failing_seconds: 0,
      tenure_recovery_tickets: 2,
      tenure_recovery_tickets_expected: 3,
      tenure_term: 12,
      'tenure_raft_role{role="leader"}': 1,
      'tenure_raft_role{role="follower"}': 0,
      'tenure_raft_role{role="none"}': 0,
      tenure_leaderless_seconds_total: 2.5,
      tenure_commit_index: 41,
      tenure_last_log_index: 42,
      'tenure_members{kind="voter"}': 3,
      'tenure_members{kind="learner"}': 1,
      'tenure_peer_connected{peer="app-0"}': 1,
      'tenure_peer_connected{peer="app-2"}': 0,
      tenure_eligible: 1,
      tenure_locks_only: 0,
      tenure_wants_leadership: 1,
      tenure_draining: 0,
      tenure_ready: 1,
      [`tenure_build_info{version="1.2.3",node="${process.versions.node}"}`]: 1,
    });
    // The token is reported only while this pod is the leader, even if the sample still has one.
    set(
      { isLeader: false, role: "learner", leaseRemainingMs: 0, groupLeaseLeftMs: null, leaderlessMs: 4_000, peers: [] },
      false,
    );
    const later = await scrape(metrics);
    expect(Object.fromEntries(later)).toMatchObject({
      tenure_is_leader: 0,
      tenure_fencing_token: 0,
      tenure_lease_remaining_seconds: 0,
      'tenure_raft_role{role="leader"}': 0,
      'tenure_raft_role{role="learner"}': 1,
      tenure_leaderless_seconds_total: 4,
      tenure_ready: 0,
    });
    const absent = /^tenure_(peer_connected|group_lease_remaining)/u;
    expect([...later.keys()].filter((key) => absent.test(key))).toEqual([]);
  });

  it("report the application's failures by cause, however often they are scraped", async () => {
    const { metrics, set } = start();
    set({ failures: { totals: { error: 5, disconnect: 2 }, streak: { error: 3, disconnect: 0 } } });
    await scrape(metrics);
    expect(Object.fromEntries(await scrape(metrics))).toMatchObject({
      'tenure_application_failures_total{cause="error"}': 5,
      'tenure_application_failures_total{cause="disconnect"}': 2,
      'tenure_application_failure_streak{cause="error"}': 3,
      'tenure_application_failure_streak{cause="disconnect"}': 0,
    });
  });

  it("fail the scrape if sampling throws", async () => {
    const metrics = createAllMetrics({
      sample: () => {
        throw new Error("boom");
      },
      ready: () => true,
      version: "1.2.3",
      alerting: watchOptions(),
    });
    await expect(metrics.render()).rejects.toThrow("boom");
  });

  it("include the process metrics", async () => {
    const { metrics } = start();
    const values = await scrape(metrics);
    expect(values.get("process_resident_memory_bytes")).toBeGreaterThan(20e6);
    expect(values.get("process_cpu_seconds_total")).toBeGreaterThan(0.01);
    expect(values.get("process_open_fds")).toBeGreaterThan(2);
    const ageSeconds = Date.now() / 1_000 - (values.get("process_start_time_seconds") ?? 0);
    expect(Math.abs(ageSeconds - process.uptime())).toBeLessThan(2);
  });
});

describe("event metrics", () => {
  it.each<[string, NodeEvent]>([
    ["tenure_tenures_total", { kind: "holding", term: T, token: TOKEN }],
    ["tenure_lease_renewals_total", { kind: "renewed" }],
    ["tenure_lease_lapses_total", { kind: "lapsed", term: T, token: TOKEN }],
    ["tenure_lease_releases_total", { kind: "released", term: T, token: TOKEN }],
    ["tenure_transfers_total", { kind: "transferStarted", target: "app-2", term: T }],
    ["tenure_transfer_failures_total", { kind: "transferFailed", term: T }],
    ['tenure_elections_total{outcome="won"}', { kind: "electionEnded", outcome: "won", term: T }],
    ['tenure_elections_total{outcome="lost"}', { kind: "electionEnded", outcome: "lost", term: T }],
    ['tenure_elections_total{outcome="refused"}', { kind: "electionEnded", outcome: "refused", term: T }],
    ['tenure_faults_total{code="peer_timeout"}', { kind: "fault", code: "peer_timeout", where: "app-2", message: "" }],
    [
      'tenure_faults_total{code="storage_corrupt"}',
      { kind: "fatal", code: "storage_corrupt", message: "x", stack: null },
    ],
  ])("%s is the only metric that its event increments", async (name, event) => {
    const { metrics } = start();
    const before = await scrape(metrics);
    expect(before.get(name)).toBe(0);
    metrics.observe(event);
    metrics.observe(event);
    const after = await scrape(metrics);
    expect(after.get(name)).toBe(2);
    const changed = [...after].filter(([key, value]) => key.startsWith("tenure_") && before.get(key) !== value);
    expect(changed.map(([key]) => key)).toEqual([name]);
  });

  it("do not count a slow poller's next token as a tenure", async () => {
    const { metrics } = start();
    metrics.observe({ kind: "holding", term: T, token: TOKEN, isForNextPoll: true });
    expect((await scrape(metrics)).get("tenure_tenures_total")).toBe(0);
  });

  it("distinguish failovers from handovers, and count neither for the first leader observed", async () => {
    const { metrics } = start();
    const seen = (leaderlessMs: number | null, handover: boolean): void =>
      metrics.observe({ kind: "tenureSeen", holder: "app-2", token: TOKEN, leaderlessMs, handover });
    seen(null, false);
    seen(2_200, false);
    seen(4, true);
    const values = await scrape(metrics);
    expect(values.get("tenure_failover_duration_seconds_count")).toBe(1);
    expect(values.get("tenure_failover_duration_seconds_sum")).toBe(2.2);
    expect(values.get('tenure_failover_duration_seconds_bucket{le="2"}')).toBe(0);
    expect(values.get('tenure_failover_duration_seconds_bucket{le="2.5"}')).toBe(1);
    expect(values.get("tenure_handover_duration_seconds_count")).toBe(1);
    expect(values.get('tenure_handover_duration_seconds_bucket{le="0.0025"}')).toBe(0);
    expect(values.get('tenure_handover_duration_seconds_bucket{le="0.005"}')).toBe(1);
  });

  it("measure syncs and round trips in seconds", async () => {
    const { metrics } = start();
    metrics.observe({ kind: "storageSynced", durationMs: 1.5 });
    metrics.observe({ kind: "peerRoundTrip", peer: "app-0", durationMs: 0.3 });
    const values = await scrape(metrics);
    expect(values.get("tenure_storage_sync_duration_seconds_sum")).toBe(0.0015);
    expect(values.get('tenure_peer_round_trip_seconds_sum{peer="app-0"}')).toBe(0.0003);
  });

  it("have a series for every error code from the start", async () => {
    const { metrics } = start();
    const values = await scrape(metrics);
    for (const code of Object.keys(ERRORS)) expect(values.get(`tenure_faults_total{code="${code}"}`), code).toBe(0);
  });

  it("drop departed peers and bound the number of peer labels", async () => {
    const { metrics, set } = start();
    for (let n = 0; n < 10 * MAX_METRIC_PEERS; n += 1) {
      metrics.observe({ kind: "peerRoundTrip", peer: `app-${n}`, durationMs: 1 });
    }
    const peersOf = (values: Map<string, number>): string[] =>
      [...values.keys()].flatMap((key) => /^tenure_peer_round_trip_seconds_count\{peer="(.*)"\}$/.exec(key)?.[1] ?? []);
    const everyone = Array.from({ length: 10 * MAX_METRIC_PEERS }, (_, n) => ({ name: `app-${n}`, connected: true }));
    set({ peers: everyone });
    expect(peersOf(await scrape(metrics))).toHaveLength(MAX_METRIC_PEERS);
    set({ peers: [{ name: "app-3", connected: true }] });
    expect(peersOf(await scrape(metrics))).toEqual(["app-3"]);
    metrics.observe({ kind: "peerRoundTrip", peer: "app-9", durationMs: 1 });
    set({ peers: [{ name: "app-9", connected: true }] });
    expect(peersOf(await scrape(metrics))).toEqual(["app-9"]);
  });
});

describe("metric names", () => {
  it("include every documented metric and use base units", async () => {
    const { metrics } = start();
    const rows = metrics.describe();
    const names = rows.map((row) => row.name);
    for (const name of [
      "is_leader fencing_token lease_remaining_seconds term raft_role tenures_total elections_total",
      "lease_renewals_total lease_lapses_total leaderless_seconds_total failover_duration_seconds",
      "handover_duration_seconds commit_index members peer_connected peer_round_trip_seconds",
      "storage_sync_duration_seconds event_loop_delay_seconds build_info faults_total ready",
    ].flatMap((line) => line.split(" "))) {
      expect(names).toContain(`tenure_${name}`);
    }
    for (const { name, type, help } of rows) {
      expect(name).toMatch(/^(tenure|process)_[a-z_]+$/);
      expect(name).not.toMatch(/_(ms|millis|percent|kb|mb)/);
      expect(name.endsWith("_total"), name).toBe(type === "counter");
      expect(help, name).toMatch(/^\S.*\.$/);
    }
    expect(new Set(names).size).toBe(names.length);
    expect(rows.find((row) => row.name === "tenure_build_info")?.labels).toEqual(["version", "node"]);
    // Every metric is exposed before any event has occurred, although per-peer metrics have no series yet.
    const body = await metrics.render();
    for (const name of names) expect(body).toContain(`# TYPE ${name} `);
  });
});
