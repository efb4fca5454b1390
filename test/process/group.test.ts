/**
 * A group of real sidecars elects one leader, and replaces a leader that is killed or paused. A journal of all
 * responses verifies that no two tenures overlap in real time.
 */
import { describe, expect, it } from "vitest";
import type { HolderJournal } from "../support/holder-journal.ts";
import type { LocalGroup } from "../support/local-group.ts";
import {
  expectAfterDeadline,
  expectHigherToken,
  journalOf,
  LEASE_MS,
  monotonicMs,
  startGroup,
  USABLE_MS,
} from "../support/process-test.ts";
import type { Leader, Sidecar } from "../support/sidecar.ts";
import { assertSafety } from "../support/violation.ts";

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
    expectHigherToken(response.token, last.token);
    expectAfterDeadline(response, last);

    await group.startMember(first.name);
    await group.untilAgreed();
    await second.crash();
    const third = await group.holder(second.name);
    expectHigherToken((await journaled(journal, third)).token, response.token);
  });

  it("replace a paused leader, which then returns 503 even to requests sent during the pause", async () => {
    const group = await startGroup({ size: 3 });
    const journal = journalOf(group);
    const paused = await group.untilAgreed();
    const last = await journaled(journal, paused);
    await paused.pause();
    const pausedAtMs = monotonicMs();
    const pendingRequests = Promise.all([
      paused.request("GET", "/leader"),
      paused.request("GET", "/leader"),
      paused.request("GET", "/"),
    ]);
    // If the test fails first, the requests end with an error when the sidecar is stopped.
    pendingRequests.catch(() => undefined);
    const next = await group.holder(paused.name);
    const endMs = pausedAtMs + 2 * LEASE_MS;
    await group.until("the pause to last for two leases", () => (monotonicMs() > endMs ? true : null));
    expectHigherToken((await journaled(journal, next)).token, last.token);

    paused.resume();
    // The sidecar reads these requests before it can complete the round trips of an election.
    const [first, second, old] = await pendingRequests;
    assertSafety(() => {
      for (const { status, text } of [first, second]) {
        expect([status, parse(text)]).toMatchObject([503, { isLeader: false, token: null, remainingMs: 0 }]);
      }
      expect(JSON.parse(old.text)).not.toStrictEqual({ name: paused.name });
    });
    await group.untilAgreed();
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

    // No round that started after the pause can have been acknowledged, so no deadline can be more than one usable
    // lease after the pause.
    const alone = await group.until("a 503", async () => {
      const response = await holder.leader();
      const { untilMs } = await journal.tenure(token);
      assertSafety(() => expect(untilMs).toBeLessThan(stoppedAtMs + USABLE_MS));
      return response.isLeader ? null : response;
    });
    expect(alone).toMatchObject({ token: null, deadlineMonotonicNs: null, remainingMs: 0, name: null });
    await group.until("no-quorum", async () => ((await holder.leader()).reason === "no-quorum" ? true : null));
    const { text } = await holder.request("GET", "/cluster");
    const trouble = expect.stringMatching(/no quorum|no Raft leader/) as string;
    expect(JSON.parse(text)).toMatchObject({ holder: null, trouble });

    for (const other of others) other.resume();
    const back = await group.untilAgreed();
    expectHigherToken((await journaled(journal, back)).token, token);
  });
});

describe("members with different lease durations and drift bounds", () => {
  const TIMINGS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
    "app-0": { TENURE_LEASE_DURATION: "600ms", TENURE_HEARTBEAT_INTERVAL: "100ms", TENURE_CLOCK_DRIFT: "0.2" },
    "app-1": { TENURE_LEASE_DURATION: "4s", TENURE_CLOCK_DRIFT: "0.05" },
    "app-2": { TENURE_LEASE_DURATION: "1s", TENURE_HEARTBEAT_INTERVAL: "100ms" },
  };

  it("keep mutual exclusion: members with a short lease wait out a long one, even after a restart", async () => {
    const group = await startGroup({ size: 3, env: (name) => TIMINGS[name] ?? {} });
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
    expectHigherToken((await journaled(journal, last)).token, token);
  });

  /** Retries the handover, because a short lease may expire on a busy machine. */
  async function handOverTo(group: LocalGroup, name: string, journal: HolderJournal): Promise<Sidecar> {
    return group.until(`${name} to lead`, async () => {
      const holder = await group.untilAgreed();
      const { token } = await holder.leader();
      if (token === null) return null;
      if (holder.name === name) {
        await journal.tenure(token);
        return holder;
      }
      journal.confirmed(token);
      await holder.request("POST", "/resign", { body: { to: name, token } });
      return null;
    });
  }
});
