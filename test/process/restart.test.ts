/**
 * Restarts real sidecars: the whole group, one member with its data directory, and one without. A restarted member
 * waits until any promise that it may have made has expired. A compacted log survives a restart.
 */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { LEGACY_TOKEN_RANGE } from "../../src/base/limits.ts";
import { logIndex, term } from "../../src/base/types.ts";
import { openDiskStorage } from "../../src/adapters/storage/disk-storage.ts";
import { deadlineMs, respondedAtMs } from "../support/holder-journal.ts";
import {
  expectHigherToken,
  incarnationOf,
  LEASE_MS,
  monotonicMs,
  startGroup,
  tokenOf,
  USABLE_MS,
} from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { assertSafety } from "../support/violation.ts";

/**
 * Returns when the process logged its start, on CLOCK_MONOTONIC. This precedes the clock reading for its first promise.
 */
async function startedAtMs(member: Sidecar): Promise<number> {
  const line = await member.logged(({ event }) => event === "started");
  // In this order, a pause between the two clock readings makes the result earlier, and never later.
  return monotonicMs() - Date.now() + Date.parse(String(line["time"]));
}

describe("a group whose pods are all killed", () => {
  it("restarts as the same group, waits for earlier promises to expire, and issues a higher token", async () => {
    const group = await startGroup({ size: 3 });
    const first = await group.untilAgreed();
    const token = await tokenOf(first);
    const before = await first.cluster();
    await Promise.all(group.members.map((member) => member.crash()));

    await Promise.all(group.names.map((name) => group.startMember(name)));
    const second = await group.holder();
    const response = await second.leader();
    const after = await second.cluster();
    expectHigherToken(response.token, token);
    expect(after.groupId).toBe(before.groupId);
    expect(after.members.map(({ id }) => id)).toStrictEqual(before.members.map(({ id }) => id));
    // A quorum of two waited out its promises, and the later of any two starts is no earlier than the second of three.
    const starts = (await Promise.all(group.members.map(startedAtMs))).toSorted((a, b) => a - b);
    const CLOCK_STEP_MS = 2;
    const ledAtMs = respondedAtMs(response);
    assertSafety(() => expect(ledAtMs).toBeGreaterThan((starts[1] ?? Infinity) + LEASE_MS - CLOCK_STEP_MS));
  });
});

describe("a group that has exhausted the fixed token range of versions before 0.6.0", () => {
  it("starts, and issues larger tokens", async () => {
    const group = await startGroup({ size: 1 });
    const member = await group.holder();
    const token = await tokenOf(member);
    await member.crash();

    const observer = { synced: () => {}, tornWriteTruncated: () => {} };
    const storage = await openDiskStorage({ directory: group.dataDir(member.name), observer });
    const snapshot = present((await storage.load()).snapshot, "a member has a snapshot");
    await storage.saveSnapshot({ ...snapshot, index: logIndex(LEGACY_TOKEN_RANGE), term: term(1) });
    await storage.close();

    await group.startMember(member.name);
    const next = await tokenOf(await group.holder());
    expectHigherToken(next, snapshot.tokenBase + LEGACY_TOKEN_RANGE);
    expectHigherToken(next, token);
  });
});

describe("a member that restarts with its data directory", () => {
  it("keeps its incarnation, and the leader keeps its tenure", async () => {
    const group = await startGroup({ size: 3 });
    const holder = await group.untilAgreed();
    const token = await tokenOf(holder);
    const [follower] = group.othersThan(holder);
    if (follower === undefined) throw new Error("expected three members");
    const before = await incarnationOf(follower);
    await follower.crash();
    const back = await group.startMember(follower.name);
    await group.until("the member to become a follower", async () =>
      (await back.leader()).reason === "follower" ? true : null,
    );
    expect(await incarnationOf(back)).toBe(before);
    await group.until("no trouble", async () => ((await holder.cluster()).trouble === null ? true : null));
    expect(await tokenOf(holder)).toBe(token);
    const rejoined = await back.logged(({ event }) => event === "rejoined");
    expect(rejoined["groupId"]).toBe((await holder.cluster()).groupId);
  });
});

describe("a member that restarts with an empty data directory", () => {
  it("cannot vote as its old incarnation, so a second failure leaves no leader until that pod returns", async () => {
    // On a busy machine, a stretched lease would outlast the bound below.
    const group = await startGroup({ size: 3, env: { TENURE_MAX_LEASE_STRETCH: "1" } });
    const holder = await group.untilAgreed();
    const token = await tokenOf(holder);
    const [follower, survivor] = group.othersThan(holder);
    if (follower === undefined || survivor === undefined) throw new Error("expected three members");
    const { groupId } = await holder.cluster();
    await Promise.all([holder.crash(), follower.crash()]);
    const lostAtMs = monotonicMs();
    await group.emptyDirectory(follower.name);
    const replacement = await group.startMember(follower.name);
    const refusals = (): Promise<number | null> => survivor.metric('tenure_elections_total{outcome="refused"}');
    const alone = (await refusals()) ?? 0;
    await group.until("several elections without a majority", async () => {
      const leaders = (await group.leaderResponses()).filter(({ isLeader }) => isLeader);
      // After about 10 s, the survivor may bootstrap a new group with its recovery ticket.
      expect((await survivor.cluster()).groupId, "the survivor's group").toBe(groupId);
      // Only a round that started before the crashes can have reached a majority.
      assertSafety(() => expect(leaders.filter((leader) => deadlineMs(leader) > lostAtMs + USABLE_MS)).toEqual([]));
      return ((await refusals()) ?? 0) > alone + 5 ? true : null;
    });
    expect(await survivor.leader()).toMatchObject({ isLeader: false, name: null, reason: "no-quorum" });
    expect(await replacement.leader()).toMatchObject({ isLeader: false, term: 0, name: null, reason: "joining" });
    expect((await replacement.ops("/readyz")).status, "the pod is not in a committed configuration").toBe(503);

    await group.startMember(holder.name);
    const next = await group.holder();
    expectHigherToken(await tokenOf(next), token);
    expect(next.name).not.toBe(replacement.name);
  });
});

describe("a long Raft log", () => {
  it("is compacted, reaches a lagging follower as a snapshot, and survives a restart of all pods", async () => {
    const group = await startGroup({ size: 3, env: { TENURE_LOG_LEVEL: "debug" } });
    const [absent] = group.othersThan(await group.untilAgreed());
    if (absent === undefined) throw new Error("expected a follower");
    await absent.crash();
    let token = 0;
    const hasSnapshot = (from: string) => (member: Sidecar) => member.log.some((line) => line["from"] === from);
    // Check every member: any of them may lead when the absent one returns, and their logs start at different entries.
    const areCompacted = (): boolean => group.members.every(hasSnapshot("self"));
    for (let turn = 0; turn < 150 && !areCompacted(); turn += 1) {
      const holder = await group.holder();
      const response = await holder.leader();
      // There is no token during a handover, so keep the previous one.
      token = response.token ?? token;
      await holder.request("POST", "/resign", { body: {} });
    }
    expect(areCompacted()).toBe(true);
    await group.startMember(absent.name);
    await group.until("the snapshot to arrive", () => (group.members.some(hasSnapshot("leader")) ? true : null));
    const holder = await group.untilAgreed();
    const before = await historyOf(holder);
    expect(before.length).toBeGreaterThan(70);
    token = (await holder.leader()).token ?? token;

    await Promise.all(group.members.map((member) => member.crash()));
    await Promise.all(group.names.map((name) => group.startMember(name)));
    const next = await group.untilAgreed();
    expectHigherToken((await next.leader()).token, token);
    const after = await historyOf(next);
    const addedCount = after.indexOf(before[0] ?? 0);
    expect(addedCount).toBeGreaterThan(0);
    expect(after.slice(addedCount)).toStrictEqual(before.slice(0, after.length - addedCount));
  });
});

async function historyOf(member: Sidecar): Promise<readonly number[]> {
  const { tenures } = JSON.parse((await member.request("GET", "/history")).text) as {
    readonly tenures: readonly { readonly token: number }[];
  };
  return tenures.map((tenure) => tenure.token);
}
