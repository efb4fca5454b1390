/** Tests the metrics, probes and logs of real sidecars, including during a failover and a handover. */
import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { sendRequest } from "../support/http.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { startGroup } from "../support/process-test.ts";
import { RawPeer } from "../support/raw-peer.ts";
import type { LogLine, Sidecar } from "../support/sidecar.ts";

/** The type of each documented metric. */
const DOCUMENTED = {
  tenure_is_leader: "gauge",
  tenure_fencing_token: "gauge",
  tenure_lease_remaining_seconds: "gauge",
  tenure_term: "gauge",
  tenure_raft_role: "gauge",
  tenure_tenures_total: "counter",
  tenure_elections_total: "counter",
  tenure_lease_renewals_total: "counter",
  tenure_lease_lapses_total: "counter",
  tenure_leaderless_seconds_total: "counter",
  tenure_failover_duration_seconds: "histogram",
  tenure_handover_duration_seconds: "histogram",
  tenure_commit_index: "gauge",
  tenure_members: "gauge",
  tenure_peer_connected: "gauge",
  tenure_peer_round_trip_seconds: "histogram",
  tenure_storage_sync_duration_seconds: "histogram",
  tenure_event_loop_delay_seconds: "gauge",
  tenure_build_info: "gauge",
  tenure_in_job: "gauge",
} as const;

type Samples = ReadonlyMap<string, number>;

async function scrape(member: Sidecar): Promise<Samples> {
  const { text } = await member.ops("/metrics");
  const rows = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return new Map(rows.map((row) => [row.slice(0, row.lastIndexOf(" ")), Number(row.slice(row.lastIndexOf(" ") + 1))]));
}

function get(samples: Samples, name: string): number {
  const value = samples.get(name);
  if (value === undefined) throw new Error(`the metric ${name} is missing`);
  return value;
}

async function connectedGroup(): Promise<LocalGroup> {
  const group = await startGroup({ size: 3 });
  await group.until("all pods to be connected to each other", async () => {
    const all = await Promise.all(group.members.map(scrape));
    const pulses = all.map((samples) =>
      [...samples].filter(([name, value]) => name.startsWith("tenure_peer_round_trip_seconds_count") && value > 0),
    );
    return pulses.every((peers) => peers.length === 2) ? true : null;
  });
  return group;
}

describe("metrics", () => {
  it("are all exported with their types, and agree with /leader", async () => {
    const group = await connectedGroup();
    const holder = await group.untilAgreed();
    const { text, headers } = await holder.ops("/metrics");
    expect(headers["content-type"]).toMatch(/^text\/plain; version=0\.0\.4/u);
    for (const [name, type] of Object.entries(DOCUMENTED)) expect(text).toContain(`# TYPE ${name} ${type}\n`);
    const [response, samples] = [await holder.leader(), await scrape(holder)];
    expect(get(samples, "tenure_is_leader")).toBe(1);
    expect(get(samples, "tenure_fencing_token")).toBe(response.token);
    expect(get(samples, "tenure_term")).toBe(response.term);
    expect(get(samples, "tenure_lease_remaining_seconds")).toBeGreaterThan(0);
    expect(get(samples, "tenure_lease_remaining_seconds")).toBeLessThan(2);
    expect(get(samples, "tenure_tenures_total")).toBe(1);
    expect(get(samples, "tenure_lease_renewals_total")).toBeGreaterThan(0);
    expect(get(samples, "tenure_lease_lapses_total")).toBe(0);
    expect(get(samples, 'tenure_members{kind="voter"}')).toBe(3);
    expect(get(samples, "tenure_commit_index")).toBeGreaterThanOrEqual(2);
    expect(get(samples, "tenure_storage_sync_duration_seconds_count")).toBeGreaterThan(3);
    expect(get(samples, "tenure_storage_sync_duration_seconds_sum")).toBeGreaterThan(0);
    expect(get(samples, "tenure_ready")).toBe(1);
    const build = [...samples.keys()].find((name) => name.startsWith("tenure_build_info"));
    expect(build).toMatch(/version="\d+\.\d+\.\d+(?:-\w+\.\d+)?"/u);
    for (const member of group.members) {
      const own = await scrape(member);
      const roles = ["leader", "follower", "candidate", "preCandidate", "learner", "none"];
      const role = roles.filter((each) => own.get(`tenure_raft_role{role="${each}"}`) === 1);
      expect(role).toStrictEqual([member === holder ? "leader" : "follower"]);
      for (const peer of group.othersThan(member)) {
        expect(get(own, `tenure_peer_connected{peer="${peer.name}"}`)).toBe(1);
        expect(get(own, `tenure_peer_round_trip_seconds_sum{peer="${peer.name}"}`)).toBeGreaterThan(0);
      }
      if (member === holder) continue;
      expect(get(own, "tenure_is_leader")).toBe(0);
      expect(get(own, "tenure_fencing_token")).toBe(0);
      expect(get(own, "tenure_lease_remaining_seconds")).toBe(0);
    }
  });

  it("distinguish a failover from a handover, and record the duration of each", async () => {
    const group = await connectedGroup();
    const first = await group.untilAgreed();
    await first.crash();
    const second = await group.untilAgreed();
    const [follower] = group.othersThan(second);
    if (follower === undefined) throw new Error("expected two remaining members");
    const afterCrash = await scrape(follower);
    expect(get(afterCrash, "tenure_failover_duration_seconds_count")).toBe(1);
    const leaderless = get(afterCrash, "tenure_failover_duration_seconds_sum");
    expect(leaderless).toBeGreaterThan(0);
    expect(get(afterCrash, "tenure_leaderless_seconds_total")).toBeGreaterThanOrEqual(leaderless);
    expect(get(afterCrash, "tenure_handover_duration_seconds_count")).toBe(0);
    expect(get(afterCrash, `tenure_peer_connected{peer="${first.name}"}`)).toBe(0);

    expect((await second.request("POST", "/resign", { body: { to: follower.name } })).status).toBe(200);
    await group.untilAgreed(second.name);
    const afterHandover = await scrape(follower);
    expect(get(afterHandover, "tenure_handover_duration_seconds_count")).toBe(1);
    expect(get(afterHandover, "tenure_failover_duration_seconds_count")).toBe(1);
    expect(get(afterHandover, "tenure_is_leader")).toBe(1);
    expect(get(afterHandover, 'tenure_elections_total{outcome="won"}'), "a handover needs no election").toBe(0);
    expect(get(afterHandover, "tenure_term")).toBe(get(afterCrash, "tenure_term"));
    const resigned = await scrape(second);
    expect(get(resigned, "tenure_lease_releases_total")).toBe(1);
    expect(get(resigned, "tenure_transfers_total")).toBe(1);
    expect(get(resigned, "tenure_is_leader")).toBe(0);
  });

  it("export the inputs of the alerts: settings, connected voters, timestamps and clocks", async () => {
    const group = await startGroup({ size: 3, secure: true, env: { TENURE_CLOCK_DRIFT: "0.2" } });
    const holder = await group.untilAgreed();
    const [standby, other] = group.othersThan(holder);
    if (standby === undefined || other === undefined) throw new Error("expected three members");
    await group.until("all voters to be connected", async () =>
      (await holder.metric("tenure_voters_connected")) === 3 ? 1 : null,
    );
    const samples = await scrape(holder);
    expect(get(samples, "tenure_lease_duration_seconds")).toBe(2);
    expect(get(samples, "tenure_clock_drift_bound_ratio")).toBe(0.2);
    expect(get(samples, "tenure_group_lease_remaining_seconds")).toBeGreaterThan(0);
    const wallSeconds = Date.now() / 1_000;
    const since = get(samples, "tenure_holding_since_timestamp_seconds");
    expect(since).toBeGreaterThan(get(samples, "process_start_time_seconds"));
    expect(since).toBeLessThanOrEqual(wallSeconds);
    expect(await standby.metric("tenure_holding_since_timestamp_seconds")).toBe(0);
    const pem = await readFile(join(group.tlsDir(holder.name), "tls.crt"), "utf8");
    const notAfter = new X509Certificate(pem).validToDate.getTime() / 1_000;
    expect(get(samples, "tenure_certificate_expiry_timestamp_seconds")).toBe(notAfter);
    expect(get(samples, "tenure_clock_suspended_seconds_total")).toBeLessThan(0.1);
    const [firstAt, first] = [performance.now(), await holder.metric("tenure_clock_monotonic_seconds_total")];
    await other.crash();
    await group.until("one voter to be disconnected", async () =>
      (await holder.metric("tenure_voters_connected")) === 2 ? 1 : null,
    );
    const [second, secondAt] = [await holder.metric("tenure_clock_monotonic_seconds_total"), performance.now()];
    // Check only that the clock advances in seconds. Measuring its rate would take many scrapes.
    expect((second ?? 0) - (first ?? 0)).toBeGreaterThan(0);
    expect((second ?? 0) - (first ?? 0)).toBeLessThanOrEqual((secondAt - firstAt) / 1_000);
  });

  it("report a silent application, although the sidecar watches its own tenure for the leader Service", async () => {
    const env = { TENURE_APPLICATION_TIMEOUT: "2s", TENURE_LEADER_SERVICE: "app-leader" };
    const holder = (await startGroup({ size: 1, env })).member("app-0");
    await expect.poll(() => holder.metric("tenure_application_silent_seconds")).toBeGreaterThan(2);
    expect((await holder.cluster()).trouble).toMatch(
      /^this pod's application has not requested the lock for \d+ s\. Is it running\? This pod keeps/u,
    );
  });

  it("report a pause even if it caused a scrape to time out", async () => {
    const group = await startGroup({ size: 1, leaseDuration: "10s", heartbeatInterval: "1s" });
    const holder = await group.untilAgreed();
    await group.until("the event loop monitor to start", async () =>
      ((await holder.metric("tenure_event_loop_delay_max_seconds")) ?? 0) > 0 ? true : null,
    );
    await holder.pause();
    const timeout = AbortSignal.timeout(1_800);
    await expect(holder.ops("/metrics", { signal: timeout })).rejects.toThrow();
    holder.resume();
    expect(await holder.metric("tenure_event_loop_delay_max_seconds")).toBeGreaterThan(0.5);
    expect(await holder.metric("tenure_event_loop_delay_max_seconds")).toBeGreaterThan(0.5);
  });
});

describe("probes", () => {
  it("report live but not ready until a group exists", async () => {
    const group = await startGroup({ size: 1, env: { TENURE_GROUP_LEASE_DURATION: "5s" } });
    await group.member("app-0").crash();
    await group.emptyDirectory("app-0");
    // The group lease of the lost group remains valid for a while.
    const first = await group.startMember("app-0");
    expect([(await first.ops("/readyz")).status, (await first.ops("/healthz")).status]).toStrictEqual([503, 200]);
    await group.untilAgreed();
    expect([(await first.ops("/readyz")).status, (await first.ops("/healthz")).status]).toStrictEqual([200, 200]);
  });

  it("stay ready without a quorum", async () => {
    const group = await startGroup({ size: 3 });
    const holder = await group.untilAgreed();
    await Promise.all(group.othersThan(holder).map((other) => other.crash()));
    await group.until("no-quorum", async () => ((await holder.leader()).reason === "no-quorum" ? true : null));
    expect([(await holder.ops("/readyz")).status, (await holder.ops("/healthz")).status]).toStrictEqual([200, 200]);
    expect(await holder.metric("tenure_ready")).toBe(1);
  });
});

describe("the log", () => {
  const ISO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/u;
  const LIFECYCLE = [
    "started",
    "listening",
    "founded",
    "holding",
    "stopping",
    "draining",
    "drained",
    "released",
    "stopped",
  ];

  it("consists of JSON lines that trace a tenure with its term and token", async () => {
    const group = await startGroup({ size: 1 });
    const holder = await group.untilAgreed();
    const { token, term } = await holder.leader();
    holder.kill("SIGTERM");
    await holder.logged(({ event }) => event === "draining");
    await holder.request("POST", "/resign");
    expect((await holder.exited).code).toBe(0);
    expect(holder.stderr).toBe("");
    for (const line of holder.log) {
      expect(line).toMatchObject({ time: expect.stringMatching(ISO_TIME) as string, level: "info" });
      expect(line["message"]).toMatch(/^(?:[a-z]|Raft ).{5,}/u);
    }
    // Sort by time, because the last line is written synchronously and may overtake a pending write.
    const byTime = holder.log.toSorted((a, b) => (String(a["time"]) < String(b["time"]) ? -1 : 0));
    const lifecycle = byTime.filter(({ event = "" }) => LIFECYCLE.includes(event));
    expect(lifecycle.map(({ event }) => event)).toStrictEqual(LIFECYCLE);
    for (const event of ["holding", "released"]) {
      expect(lifecycle.find((line) => line.event === event)).toMatchObject({ term, token });
    }
  });

  it("collapses repeated faults into a few lines", async () => {
    const group = await startGroup({ size: 3 });
    const holder = await group.untilAgreed();
    const isFault = ({ event }: LogLine): boolean => event === "fault";
    const before = holder.log.filter(isFault).length;
    // The leader repeatedly redials a crashed peer, and receives a hundred invalid connections.
    const [gone] = group.othersThan(holder);
    await gone?.crash();
    for (let round = 0; round < 100; round += 1) {
      await RawPeer.dial(holder.ports.peers).bytes(`${round % 10}: GET / HTTP/1.1\r\n\r\n`).closed;
      await sendRequest({ port: holder.ports.api, path: "/leader", headers: { host: "evil.example" } });
    }
    await holder.logged(({ event, where }) => event === "fault" && where === gone?.name);
    await group.until("many failed connection attempts", async () =>
      (await holder.faults("peer_unreachable")) > 20 ? true : null,
    );
    expect(await holder.faults("frame_too_large")).toBeGreaterThanOrEqual(1);
    expect(holder.log.filter(isFault).length - before).toBeLessThan(20);
    expect((await holder.leader()).isLeader).toBe(true);
  });
});
