/** Tests resignation and eligibility with real sidecars. Both take effect without waiting for a lease to expire. */
import { describe, expect, it } from "vitest";
import { respondedAtMs, deadlineMs } from "../support/holder-journal.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { journalOf, startGroup } from "../support/process-test.ts";
import type { SidecarResponse, Sidecar } from "../support/sidecar.ts";
import { expectNoViolation } from "../support/violation.ts";

function setEligible(member: Sidecar, eligible: boolean): Promise<SidecarResponse> {
  return member.request("PUT", "/eligibility", { body: { eligible } });
}

/** Returns the follower that is not the default successor. Among equal candidates, the smaller ID is preferred. */
async function nonDefaultSuccessor(group: LocalGroup, holder: Sidecar): Promise<Sidecar> {
  const { text } = await holder.request("GET", "/cluster");
  const { members } = JSON.parse(text) as { members: readonly { readonly name: string; readonly id: string }[] };
  const others = members.filter(({ name }) => name !== holder.name).toSorted((a, b) => (a.id < b.id ? 1 : -1));
  return group.member(others[0]?.name ?? "");
}

async function reasonsOf(members: readonly Sidecar[]): Promise<readonly string[]> {
  return Promise.all(members.map(async (member) => (await member.leader()).reason));
}

describe("a resignation", () => {
  it("hands over to the named pod, and the old leader steps down", async () => {
    const group = await startGroup({ size: 3, leaseDuration: "20s", heartbeatInterval: "500ms" });
    const holder = await group.untilAgreed();
    const last = await holder.leader();
    const successor = await nonDefaultSuccessor(group, holder);
    const resigned = await holder.request("POST", "/resign", { body: { to: successor.name } });
    expect(resigned.status).toBe(200);
    expect((await holder.leader()).isLeader).toBe(false);
    const next = await group.untilAgreed();
    expect(next.name).toBe(successor.name);
    const response = await next.leader();
    expect(response.token).toBeGreaterThan(last.token ?? Number.NaN);
    expect(respondedAtMs(response)).toBeLessThan(deadlineMs(last));
    const { text } = await next.request("GET", "/history");
    const { tenures } = JSON.parse(text) as { tenures: readonly unknown[] };
    expect(tenures[0]).toMatchObject({ name: next.name, token: response.token, end: "current" });
    expect(tenures[1]).toMatchObject({ name: holder.name, token: last.token, end: "released" });
  });

  it("is rejected on a follower, and if the successor is unknown", async () => {
    const group = await startGroup({ size: 3, leaseDuration: "2s" });
    const holder = await group.untilAgreed();
    const { token } = await holder.leader();
    const [follower] = group.othersThan(holder);
    const notHolder = await follower?.request("POST", "/resign");
    expect(notHolder?.status).toBe(409);
    expect(JSON.parse(notHolder?.text ?? "")).toMatchObject({ error: { code: "not_holder" } });
    for (const to of ["app-9", holder.name]) {
      const unknown = await holder.request("POST", "/resign", { body: { to } });
      expect(unknown.status).toBe(409);
      expect(JSON.parse(unknown.text)).toMatchObject({ error: { code: "unknown_target" } });
    }
    expect(await holder.leader()).toMatchObject({ isLeader: true, token });
  });

  it("of a single sidecar is followed by a new tenure with a higher token", async () => {
    const group = await startGroup({ size: 1 });
    const holder = await group.untilAgreed();
    const { token, index } = await holder.leader();
    expect((await holder.request("POST", "/resign")).status).toBe(200);
    expect((await holder.leader()).token).not.toBe(token);
    const again = await (await group.untilAgreed()).leader();
    expect(again.token).toBeGreaterThan(token ?? Number.NaN);
    expect(again.index).toBeGreaterThan(index);
  });
});

describe("eligibility", () => {
  it("makes the leader drain and hand over when revoked, and lets it lead again when restored", async () => {
    const group = await startGroup({ size: 3, env: { TENURE_DRAIN_TIMEOUT: "60s" } });
    const holder = await group.untilAgreed();
    const { token } = await holder.leader();
    expect((await setEligible(holder, false)).status).toBe(200);
    expect(await holder.leader()).toMatchObject({ isLeader: false, reason: "draining", name: holder.name });
    expect((await holder.request("POST", "/resign")).status).toBe(200);
    const next = await group.untilAgreed(holder.name);
    expect((await next.leader()).token).toBeGreaterThan(token ?? Number.NaN);
    expect((await holder.leader()).reason).toBe("ineligible");

    // With only ineligible pods left, the crash produces a Raft leader that does not claim the lock.
    const third = group.othersThan(next).find((member) => member !== holder);
    if (third === undefined) throw new Error("expected three members");
    await Promise.all([setEligible(third, false), next.crash()]);
    const term = (await third.leader()).term;
    await group.until("a new Raft leader that does not claim the lock", async () => {
      const answers = await group.leaderResponses();
      expect(answers.filter(({ isLeader }) => isLeader)).toStrictEqual([]);
      return answers.every((response) => response.term > term && response.reason === "ineligible") ? true : null;
    });

    expect((await setEligible(holder, true)).status).toBe(200);
    const back = await group.untilAgreed();
    expect(back.name).toBe(holder.name);
    expect((await third.leader()).reason).toBe("ineligible");
  });

  it("leaves the group without a leader when revoked everywhere, until one pod is eligible again", async () => {
    const group = await startGroup({ size: 3, env: { TENURE_DRAIN_TIMEOUT: "0s" } });
    const journal = journalOf(group);
    const holder = await group.untilAgreed();
    const { token } = await holder.leader();
    await Promise.all(group.members.map((member) => setEligible(member, false)));
    await group.until("all pods to be ineligible", async () =>
      (await reasonsOf(group.members)).every((reason) => reason === "ineligible") ? true : null,
    );
    await withoutHolder(group);
    const [, second] = group.members;
    if (second === undefined) throw new Error("expected three members");
    await setEligible(second, true);
    const next = await group.untilAgreed();
    expect(next.name).toBe(second.name);
    const { token: later } = await next.leader();
    expect(later).toBeGreaterThan(token ?? Number.NaN);
    await journal.tenure(later);
    expectNoViolation(journal.violations());
    expect(group.members).toHaveLength(3);
  });

  it("can be revoked during startup, and stays revoked in the group", async () => {
    const group = await startGroup({ size: 1 });
    await group.untilAgreed();
    await group.member("app-0").crash();
    const late = await group.startMember("app-0");
    expect((await setEligible(late, false)).status).toBe(200);
    await withoutHolder(group);
    expect((await late.leader()).reason).toBe("ineligible");
    await setEligible(late, true);
    expect((await group.untilAgreed()).name).toBe("app-0");
  });

  /** Verifies that there is no leader for two seconds, as measured by the members. */
  async function withoutHolder(group: LocalGroup): Promise<void> {
    const leaderless = (): Promise<readonly (number | null)[]> =>
      Promise.all(group.members.map((member) => member.metric("tenure_leaderless_seconds_total")));
    const before = await leaderless();
    await group.until("two seconds without a holder", async () => {
      for (const response of await group.leaderResponses())
        expect(response).toMatchObject({ isLeader: false, name: null });
      const now = await leaderless();
      return now.every((seconds, at) => (seconds ?? 0) > (before[at] ?? 0) + 2) ? true : null;
    });
  }
});
