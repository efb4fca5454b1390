/**
 * A group of real sidecars elects one leader, and replaces a leader that is killed or paused. A journal of all
 * responses verifies that no two tenures overlap in real time.
 */
import { describe, expect, it } from "vitest";
import { respondedAtMs, deadlineMs, type HolderJournal } from "../support/holder-journal.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { journalOf, LEASE_MS, monotonicMs, startGroup, USABLE_MS } from "../support/process-test.ts";
import type { Leader, Sidecar } from "../support/sidecar.ts";
import { expectNoViolation } from "../support/violation.ts";

/** Returns the leader's response, once the journal has also recorded this tenure. */
async function journaled(journal: HolderJournal, holder: Sidecar): Promise<Leader> {
  const response = await holder.leader();
  await journal.tenure(response.token);
  return response;
}

function parse(text: string): Leader {
  return JSON.parse(text) as Leader;
}

describe("three sidecars", () => {
  it("elect one leader, whose token is above 2^47", async () => {
    const group = await startGroup({ size: 3 });
    const holder = await group.untilAgreed();
    const [answers, { headers, status }] = await Promise.all([
      group.leaderResponses(),
      holder.request("GET", "/leader"),
    ]);
    expect(status).toBe(200);
    const own = answers.find(({ isLeader }) => isLeader);
    expect(answers.filter(({ isLeader }) => isLeader)).toHaveLength(1);
    expect(own).toMatchObject({ name: holder.name, self: holder.name, group: "app-peers", reason: "holder" });
    expect(own?.token).toBeGreaterThan(2 ** 47);
    expect(own?.token).toBeLessThan(2 ** 53);
    expect(headers["fencing-token"]).toBe(String(own?.token));
    for (const response of answers.filter(({ isLeader }) => !isLeader)) {
      expect(response).toMatchObject({ token: null, deadlineMonotonicNs: null, remainingMs: 0, reason: "follower" });
    }
    const old = await Promise.all(group.members.map((member) => member.request("GET", "/")));
    for (const { text } of old) expect(JSON.parse(text)).toStrictEqual({ name: holder.name });
  });

  it("replace a killed leader only after its deadline, and with a higher token", async () => {
    const group = await startGroup({ size: 3 });
    const journal = journalOf(group);
    const first = await group.untilAgreed();
    const last = await journaled(journal, first);
    await first.crash();
    const second = await group.holder(first.name);
    const response = await journaled(journal, second);
    expect(response.token).toBeGreaterThan(last.token ?? Number.NaN);
    expect(respondedAtMs(response)).toBeGreaterThan(deadlineMs(last));

    await group.startMember(first.name);
    await group.untilAgreed();
    await second.crash();
    const third = await group.holder(second.name);
    expect((await journaled(journal, third)).token).toBeGreaterThan(response.token ?? Number.NaN);
    expectNoViolation(journal.violations());
  });

  it("replace a paused leader, which then returns 503 even to requests sent during the pause", async () => {
    const group = await startGroup({ size: 3 });
    const journal = journalOf(group);
    const paused = await group.untilAgreed();
    const last = await journaled(journal, paused);
    await paused.pause();
    const pausedAtMs = monotonicMs();
    const pendingRequests = [
      paused.request("GET", "/leader"),
      paused.request("GET", "/leader"),
      paused.request("GET", "/"),
    ];
    const next = await group.holder(paused.name);
    const endMs = pausedAtMs + 2 * LEASE_MS;
    await group.until("the pause to last for two leases", () => (monotonicMs() > endMs ? true : null));
    expect((await journaled(journal, next)).token).toBeGreaterThan(last.token ?? Number.NaN);

    paused.resume();
    const [first, second, old] = await Promise.all(pendingRequests);
    for (const response of [first, second]) {
      expect(response?.status).toBe(503);
      expect(parse(response?.text ?? "")).toMatchObject({ isLeader: false, token: null, remainingMs: 0 });
    }
    expect(JSON.parse(old?.text ?? "")).not.toStrictEqual({ name: paused.name });
    await group.untilAgreed();
    expectNoViolation(journal.violations());
  });

  it("have no leader while two are paused, and elect one when they resume", async () => {
    // On a busy machine, a stretched lease would outlast the bound below.
    const group = await startGroup({ size: 3, env: { TENURE_MAX_LEASE_STRETCH: "1" } });
    const journal = journalOf(group);
    const holder = await group.untilAgreed();
    const { token } = await journaled(journal, holder);
    const others = group.othersThan(holder);
    await Promise.all(others.map((other) => other.pause()));
    const stoppedAtMs = monotonicMs();

    const alone = await group.until("a 503", async () => {
      const response = await holder.leader();
      return response.isLeader ? null : response;
    });
    // No round that started after the pause can have been acknowledged, so no deadline can be more than one usable
    // lease after the pause.
    expect((await journal.tenure(token)).untilMs).toBeLessThan(stoppedAtMs + USABLE_MS);
    expect(alone).toMatchObject({ token: null, deadlineMonotonicNs: null, remainingMs: 0, name: null });
    await group.until("no-quorum", async () => ((await holder.leader()).reason === "no-quorum" ? true : null));
    const { text } = await holder.request("GET", "/cluster");
    const trouble = expect.stringMatching(/no quorum|no Raft leader/) as string;
    expect(JSON.parse(text)).toMatchObject({ holder: null, trouble });

    for (const other of others) other.resume();
    const back = await group.untilAgreed();
    expect((await journaled(journal, back)).token).toBeGreaterThan(token ?? Number.NaN);
    expectNoViolation(journal.violations());
  });
});

describe("members with different lease durations", () => {
  const DURATIONS: Readonly<Record<string, string>> = { "app-0": "600ms", "app-1": "4s", "app-2": "1s" };

  it("keep mutual exclusion: members with a short lease wait out a long one, even after a restart", async () => {
    const group = await startGroup({
      size: 3,
      env: (name) => ({ TENURE_LEASE_DURATION: DURATIONS[name] ?? "1s" }),
    });
    const journal = journalOf(group);
    const paused = await handOverTo(group, "app-1", journal);
    await journaled(journal, paused);
    const others = group.othersThan(paused);
    await paused.pause();
    await Promise.all(others.map((other) => other.crash()));
    await Promise.all(others.map((other) => group.startMember(other.name)));
    const next = await group.holder("app-1");
    const { token } = await journaled(journal, next);
    await next.crash();
    paused.resume();
    const last = await group.holder(next.name);
    expect((await journaled(journal, last)).token).toBeGreaterThan(token ?? Number.NaN);
    expectNoViolation(journal.violations());
  });

  /** Retries the handover, because a short lease may expire on a busy machine. */
  async function handOverTo(group: LocalGroup, name: string, journal: HolderJournal): Promise<Sidecar> {
    return group.until(`${name} to lead`, async () => {
      const holder = await group.untilAgreed();
      const { isLeader, token } = await holder.leader();
      if (holder.name === name && isLeader) {
        await journal.tenure(token);
        return holder;
      }
      journal.confirmed(token);
      await holder.request("POST", "/resign", { body: { to: name } });
      return null;
    });
  }
});
