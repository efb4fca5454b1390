/**
 * Tests graceful shutdown: the application stops, then the lease is released, then the sidecar exits. Until the
 * release, no other pod may lead, and the sidecar reports to its application that it is not the leader.
 */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import type { ExtensionResponse, HolderResponse } from "../../src/ports/application.ts";
import { respondedAtMs, deadlineMs } from "../support/holder-journal.ts";
import {
  expectAfterDeadline,
  expectHigherToken,
  HEARTBEAT_MS,
  journalOf,
  LEASE_MS,
  monotonicMs,
  startGroup,
} from "../support/process-test.ts";
import type { Leader, LogLine, Sidecar } from "../support/sidecar.ts";
import { assertSafety } from "../support/violation.ts";

/** Signals the leader and waits for the drain to start. Resolves with the last response before the signal. */
async function drain(holder: Sidecar, signal: NodeJS.Signals = "SIGTERM"): Promise<Leader> {
  const last = await holder.leader();
  expect(last.isLeader).toBe(true);
  holder.kill(signal);
  await holder.logged(({ event }) => event === "draining");
  return last;
}

describe("SIGTERM to the leader, with a long drain timeout", () => {
  const LONG_DRAIN = { TENURE_DRAIN_TIMEOUT: "60s" };

  it("returns 503, keeps the lease until the application confirms, then hands over and exits with 0", async () => {
    const group = await startGroup({ size: 3, env: LONG_DRAIN });
    const holder = await group.untilAgreed();
    const last = await drain(holder);
    const draining = await holder.request("GET", "/leader");
    assertSafety(() => expect([draining.status, draining.headers["fencing-token"]]).toEqual([503, undefined]));
    expect(JSON.parse(draining.text)).toMatchObject({ isLeader: false, token: null, reason: "draining" });

    const renewals = (): Promise<number | null> => holder.metric("tenure_lease_renewals_total");
    const before = (await renewals()) ?? 0;
    const longerThanALease = LEASE_MS / HEARTBEAT_MS + 1;
    await group.until("renewals beyond the original lease", async () => {
      const responses = await group.leaderResponses();
      for (const response of responses.filter(({ isLeader }) => isLeader)) expectAfterDeadline(response, last);
      for (const response of responses) expect(response).toMatchObject({ isLeader: false, name: holder.name });
      return ((await renewals()) ?? 0) > before + longerThanALease ? true : null;
    });
    expect(await holder.metric("tenure_draining")).toBe(1);

    const confirmed = await holder.request("POST", "/resign");
    expect(confirmed.status).toBe(200);
    expect(JSON.parse(confirmed.text)).toStrictEqual({ released: true });
    expect(await holder.exited).toStrictEqual({ code: 0, signal: null });
    const next = await group.untilAgreed(holder.name);
    expectHigherToken((await next.leader()).token, last.token);
    expect(holder.stderr).toBe("");
  });

  it("extends deadlines over new connections, and notifies a follower's long poll of the successor", async () => {
    const group = await startGroup({ size: 3, leaseDuration: "10s", env: LONG_DRAIN });
    const holder = await group.untilAgreed();
    const follower = present(group.othersThan(holder)[0], "the group must have a follower");
    const holderSeen = async (query = ""): Promise<HolderResponse> =>
      JSON.parse((await follower.request("GET", `/holder${query}`)).text) as HolderResponse;
    const { token, deadlineMonotonicNs } = await drain(holder);
    const before = await holderSeen();
    expect(before).toMatchObject({ name: holder.name, address: "127.0.0.1", token, self: follower.name });
    const changed = holderSeen(`?index=${before.index}&wait=5m`);
    // If the test fails first, the long poll ends with an error when the sidecar is stopped.
    changed.catch(() => undefined);

    await group.until("a deadline beyond the last poll's", async () => {
      const response = await holder.request("POST", "/extend", { body: { token } });
      expect(response.status).toBe(200);
      const extension = JSON.parse(response.text) as ExtensionResponse;
      const gainedNs = BigInt(extension.deadlineMonotonicNs) - BigInt(deadlineMonotonicNs ?? "");
      return gainedNs > 100_000_000n ? true : null;
    });
    await holder.request("POST", "/resign", { body: { token } });
    expect((await changed).index).toBeGreaterThan(before.index);
    const next = await group.untilAgreed(holder.name);
    expect(await holderSeen()).toMatchObject({ name: next.name, address: "127.0.0.1" });
  });

  it("hands over to the pod that the confirmation names", async () => {
    const group = await startGroup({ size: 3, env: LONG_DRAIN });
    await group.untilFormed();
    const holder = await group.untilAgreed();
    const [, successor] = group.othersThan(holder);
    await drain(holder, "SIGINT");
    const refused = await holder.request("POST", "/resign", { body: { to: "app-9" } });
    expect(refused.status).toBe(409);
    const confirmed = await holder.request("POST", "/resign", { body: { to: successor?.name } });
    expect(confirmed.status).toBe(200);
    expect((await holder.exited).code).toBe(0);
    expect((await group.untilAgreed()).name).toBe(successor?.name);
  });

  it("exits immediately on a second signal, leaving the lease to expire", async () => {
    const group = await startGroup({ size: 3, env: LONG_DRAIN });
    const journal = journalOf(group);
    const holder = await group.untilAgreed();
    await drain(holder);
    holder.kill("SIGTERM");
    expect(await holder.exited).toStrictEqual({ code: 1, signal: null });
    const next = await group.untilAgreed();
    await journal.tenure((await next.leader()).token);
  });
});

describe("SIGTERM to the leader, without a confirmation", () => {
  it.for(["0s", "100ms"])(
    "keeps the lease until the last issued deadline with a drain timeout of %s",
    async (timeout) => {
      const group = await startGroup({ size: 3, env: { TENURE_DRAIN_TIMEOUT: timeout } });
      const journal = journalOf(group);
      const holder = await group.untilAgreed();
      const last = await drain(holder);
      expect((await holder.exited).code).toBe(0);
      const next = await (await group.untilAgreed()).leader();
      expectAfterDeadline(next, last);
      await journal.tenure(next.token);
      // This must be a handover, not a failover: the successor was chosen and did not wait for the lease to expire.
      const isOfNext = ({ event, token }: LogLine): boolean => event === "tenureSeen" && token === next.token;
      expect(await group.member(next.self).logged(isOfNext)).toMatchObject({ handover: true });
    },
  );

  it("keeps the lease for the drain timeout when that is longer than the lease", async () => {
    const group = await startGroup({ size: 3, env: { TENURE_DRAIN_TIMEOUT: `${2 * LEASE_MS}ms` } });
    const holder = await group.untilAgreed();
    const signalledAtMs = monotonicMs();
    await drain(holder);
    expect((await holder.exited).code).toBe(0);
    expect(respondedAtMs(await (await group.untilAgreed()).leader())).toBeGreaterThan(signalledAtMs + 2 * LEASE_MS);
  });
});

describe("SIGTERM to the leader with TENURE_SIGTERM=handover", () => {
  const HANDOVER = { TENURE_SIGTERM: "handover", TENURE_DRAIN_TIMEOUT: "60s" };

  it("hands over once the application confirms, long before the lease would expire", async () => {
    const group = await startGroup({ size: 3, leaseDuration: "20s", heartbeatInterval: "500ms", env: HANDOVER });
    const holder = await group.untilAgreed();
    const last = await drain(holder);
    expect((await holder.request("POST", "/resign", { body: { token: last.token } })).status).toBe(200);
    expect(await holder.exited).toStrictEqual({ code: 0, signal: null });
    const next = await (await group.untilAgreed(holder.name)).leader();
    expectHigherToken(next.token, last.token);
    expect(respondedAtMs(next)).toBeLessThan(deadlineMs(last));
  });

  it("waits for the last issued deadline, because the signal does not prove that the application stopped", async () => {
    const group = await startGroup({ size: 3, env: HANDOVER });
    const journal = journalOf(group);
    const holder = await group.untilAgreed();
    const last = await drain(holder);
    expect(await holder.exited).toStrictEqual({ code: 0, signal: null });
    const next = await (await group.untilAgreed(holder.name)).leader();
    expectAfterDeadline(next, last);
    await journal.tenure(next.token);
  });
});

describe("a signal to a sidecar that is not the leader", () => {
  it.for(["SIGTERM", "SIGINT"] as const)(
    "makes a follower exit with 0 on %s, without affecting the tenure",
    async (signal) => {
      const group = await startGroup({ size: 3, env: { TENURE_DRAIN_TIMEOUT: "60s" } });
      const holder = await group.untilAgreed();
      const { token, index } = await holder.leader();
      const [follower] = group.othersThan(holder);
      follower?.kill(signal);
      expect(await follower?.exited).toStrictEqual({ code: 0, signal: null });
      const events = follower?.log.map(({ event }) => event) ?? [];
      expect(events).toContain("stopping");
      expect(events.at(-1)).toBe("stopped");
      expect(await holder.leader()).toMatchObject({ isLeader: true, token, index });
    },
  );

  it("makes a sidecar that is waiting for a group exit with 0", async () => {
    const group = await startGroup({ size: 1 });
    await group.member("app-0").crash();
    await group.emptyDirectory("app-0");
    // The group lease of the lost group remains valid for a minute.
    const lonely = await group.startMember("app-0");
    expect(await lonely.leader()).toMatchObject({ isLeader: false, name: null, term: 0 });
    lonely.kill("SIGTERM");
    expect(await lonely.exited).toStrictEqual({ code: 0, signal: null });
  });
});

it("lets a holder that has reported a failure extend for 30 s by default", async () => {
  const group = await startGroup({ size: 1, leaseDuration: "10s" });
  const holder = await group.untilAgreed();
  const body = { token: (await holder.leader()).token };

  expect((await holder.request("POST", "/fail", { body })).status).toBe(200);
  const { drainRemainingMs } = JSON.parse(
    (await holder.request("POST", "/extend", { body })).text,
  ) as ExtensionResponse;

  expect(drainRemainingMs).toBeGreaterThan(10_000);
  expect(drainRemainingMs).toBeLessThanOrEqual(30_000);
  expect(await holder.metric('tenure_application_failure_streak{cause="error"}')).toBe(1);
  await holder.request("POST", "/resign?failed=true", { body });
  expect(await holder.metric('tenure_application_failure_streak{cause="error"}')).toBe(1);
});
