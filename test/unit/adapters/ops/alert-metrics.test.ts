/** The reference metrics for alerts: settings, connected voters, clocks, certificate expiry and tenure start. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { fencingToken, holderMs, monotonicMs, term } from "../../../../src/base/types.ts";
import { createMetrics, type Metrics } from "../../../../src/adapters/ops/metrics.ts";
import type { AlertMetricsOptions } from "../../../../src/adapters/ops/alert-metrics.ts";
import type { NodeSample } from "../../../../src/ports/observer.ts";
import { nodeSample } from "../../../support/node-sample.ts";
import { watchOptions } from "../../../support/watch-options.ts";

afterEach(() => {
  vi.useRealTimers();
});

function start(change: Partial<AlertMetricsOptions>, sample: () => NodeSample = nodeSample): Metrics {
  return createMetrics({ sample, ready: () => true, version: "1.2.3", alerting: watchOptions(change) });
}

/** The value of a metric without labels; null when it has no sample. */
async function read(metrics: Metrics, name: string): Promise<number | null> {
  const body = await metrics.render();
  const line = body.split("\n").find((row) => row.startsWith(`${name} `));
  return line === undefined ? null : Number(line.slice(name.length + 1));
}

describe("settings metrics", () => {
  it("use base units", async () => {
    const metrics = start({ leaseDurationMs: 2_500, clockDrift: 0.2 });
    expect(await read(metrics, "tenure_lease_duration_seconds")).toBe(2.5);
    expect(await read(metrics, "tenure_clock_drift_bound_ratio")).toBe(0.2);
  });
});

type Member = ReturnType<AlertMetricsOptions["members"]>[number];

function member(name: string, fields: Partial<Member> = {}): Member {
  return { name, voter: true, connected: true, eligible: true, ...fields };
}

describe("the member metrics", () => {
  const witness = (fields: Partial<Member> = {}): Member => member("app-witness-7c-x2", { eligible: false, ...fields });

  it.each([
    ["a witness", witness(), [2, 1, 1, 1]],
    ["a witness during an election", witness({ eligible: null }), [2, 1, 1, 1]],
    ["a witness without a seat", witness({ voter: false }), [1, 1, 1, 0]],
    ["a disconnected witness", witness({ connected: false }), [1, 1, 1, 0]],
    ["an ineligible pod", member("app-1", { eligible: false }), [2, 1, 0, 0]],
    ["a locks-only pod", member("app-1", { locksOnly: true }), [2, 1, 0, 0]],
    ["a pod of unknown eligibility", member("app-1", { eligible: null }), [2, 2, 0, 0]],
  ])("classify %s", async (_, other, expected) => {
    const metrics = start({ members: () => [member("app-0"), other] });
    const names = ["voters_connected", "eligible_voters_connected", "witnesses", "witness_voters_connected"];
    expect(await Promise.all(names.map((name) => read(metrics, `tenure_${name}`)))).toEqual(expected);
  });
});

describe("tenure_voters_connected", () => {
  it("counts the voters that are connected at the time of the scrape", async () => {
    let connected = true;
    const members = (): ReturnType<AlertMetricsOptions["members"]> => [
      member("app-0"),
      member("app-1", { connected }),
      member("app-2", { connected: false }),
      member("app-3", { voter: false }),
    ];
    const metrics = start({ members });
    expect(await read(metrics, "tenure_voters_connected")).toBe(2);
    connected = false;
    expect(await read(metrics, "tenure_voters_connected")).toBe(1);
  });
});

describe("event loop delay", () => {
  it("reports the maximum and the 99th percentile", async () => {
    const metrics = start({ timerLagMs: (quantile) => (quantile === 1 ? 700 : 3) });
    expect(await read(metrics, "tenure_event_loop_delay_max_seconds")).toBe(0.7);
    expect(await read(metrics, "tenure_event_loop_delay_seconds")).toBe(0.003);
  });
});

describe("tenure_group_lease_renewed_seconds", () => {
  it("reports the validity at the last renewal", async () => {
    const metrics = start({});
    expect(await read(metrics, "tenure_group_lease_renewed_seconds")).toBe(0);
    metrics.observe({ kind: "groupLeaseRenewed", leftMs: 245_454 });
    expect(await read(metrics, "tenure_group_lease_renewed_seconds")).toBe(245.454);
  });
});

describe("certificate expiry", () => {
  it("reports the current certificate in seconds, and is absent without TLS", async () => {
    let notAfterMs: number | null = null;
    const metrics = start({ certificateNotAfterMs: () => notAfterMs });
    const name = "tenure_certificate_expiry_timestamp_seconds";
    expect(await read(metrics, name)).toBeNull();
    notAfterMs = 1_800_000_000_500;
    expect(await read(metrics, name)).toBe(1_800_000_000.5);
    notAfterMs = null;
    expect(await read(metrics, name)).toBeNull();
  });
});

describe("clock metrics", () => {
  it("count from the start of the process, with suspended time reported separately", async () => {
    let now = { monotonicMs: monotonicMs(7_000), holderMs: holderMs(60_000) };
    const metrics = start({ now: () => now });
    const both = async (): Promise<readonly (number | null)[]> => [
      await read(metrics, "tenure_clock_monotonic_seconds_total"),
      await read(metrics, "tenure_clock_suspended_seconds_total"),
    ];
    expect(await both()).toEqual([0, 0]);
    now = { monotonicMs: monotonicMs(9_500), holderMs: holderMs(62_500) };
    expect(await both()).toEqual([2.5, 0]);
    now = { monotonicMs: monotonicMs(10_500), holderMs: holderMs(93_500) };
    expect(await both()).toEqual([3.5, 30]);
  });
});

describe("tenure_holding_since_timestamp_seconds", () => {
  it("is the wall-clock start of the current tenure, and 0 otherwise", async () => {
    vi.useFakeTimers({ toFake: ["Date"], now: 1_790_000_000_250 });
    let sample = nodeSample({ isLeader: false });
    const metrics = start({}, () => sample);
    const name = "tenure_holding_since_timestamp_seconds";
    expect(await read(metrics, name)).toBe(0);
    metrics.observe({ kind: "holding", term: term(3), token: fencingToken(41) });
    sample = nodeSample({ isLeader: true, token: 41 });
    vi.setSystemTime(1_790_000_060_000);
    expect(await read(metrics, name)).toBe(1_790_000_000.25);
    // The lease expires, and then a tenure begins whose event has not arrived yet.
    sample = nodeSample({ isLeader: false, token: 41 });
    expect(await read(metrics, name)).toBe(0);
    sample = nodeSample({ isLeader: true, token: 42 });
    expect(await read(metrics, name)).toBe(0);
  });
});
