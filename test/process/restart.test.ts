/**
 * Restarts real sidecars: the whole group, one member with its data directory, and one without. A restarted member
 * waits until any promise that it may have made has expired.
 */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { LEGACY_TOKEN_RANGE } from "../../src/base/limits.ts";
import { logIndex, term } from "../../src/base/types.ts";
import { openDiskStorage } from "../../src/adapters/storage/disk-storage.ts";
import { respondedAtMs } from "../support/holder-journal.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { incarnationOf, LEASE_MS, monotonicMs, startGroup } from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";

/**
 * Returns when the process logged its start, on CLOCK_MONOTONIC. This precedes the clock reading for its first promise.
 */
async function startedAtMs(member: Sidecar): Promise<number> {
  const line = await member.logged(({ event }) => event === "started");
  return Date.parse(String(line["time"])) - Date.now() + monotonicMs();
}

/** Returns the leader's token, or throws if this pod is not the leader. */
async function tokenOf(holder: Sidecar): Promise<number> {
  const { token } = await holder.leader();
  if (token === null) throw new Error(`${holder.name} is not the leader`);
  return token;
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
    expect(after.groupId).toBe(before.groupId);
    expect(after.members.map(({ id }) => id)).toStrictEqual(before.members.map(({ id }) => id));
    expect(response.token).toBeGreaterThan(token);
    // A quorum of two waited out its promises, and the later of any two starts is no earlier than the second of three.
    const starts = (await Promise.all(group.members.map(startedAtMs))).toSorted((a, b) => a - b);
    const CLOCK_STEP_MS = 2;
    expect(respondedAtMs(response)).toBeGreaterThan((starts[1] ?? Infinity) + LEASE_MS - CLOCK_STEP_MS);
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
    expect(next).toBeGreaterThan(snapshot.tokenBase + LEGACY_TOKEN_RANGE);
    expect(next).toBeGreaterThan(token);
  });
});

describe("a member that restarts with its data directory", () => {
  it("keeps its incarnation, and the leader keeps its tenure", async () => {
    const group = await startGroup({ size: 3, leaseDuration: "2s" });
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
  it("is admitted as a new incarnation, and the leader keeps its tenure", async () => {
    const group = await startGroup({ size: 3, leaseDuration: "2s" });
    const holder = await group.untilAgreed();
    const token = await tokenOf(holder);
    const [follower] = group.othersThan(holder);
    if (follower === undefined) throw new Error("expected three members");
    const before = await incarnationOf(follower);
    const replacement = await replace(group, follower);
    const id = await incarnationOf(replacement);
    expect(id).not.toBe(before);
    await group.until("the new incarnation to replace the old one", async () => {
      const { members } = await holder.cluster();
      const isIn = members.length === 3 && members.some((member) => member.id === id && member.voter);
      return isIn && members.every((member) => member.id !== before) ? true : null;
    });
    await group.until("the member to be ready", async () =>
      (await replacement.ops("/readyz")).status === 200 ? true : null,
    );
    expect(await replacement.leader()).toMatchObject({ isLeader: false, name: holder.name, reason: "follower" });
    expect(await tokenOf(holder)).toBe(token);
  });

  it("cannot vote as its old incarnation, so a second failure leaves no leader until that pod returns", async () => {
    const group = await startGroup({ size: 3 });
    const holder = await group.untilAgreed();
    const token = await tokenOf(holder);
    const [follower, survivor] = group.othersThan(holder);
    if (follower === undefined || survivor === undefined) throw new Error("expected three members");
    await holder.crash();
    const replacement = await replace(group, follower);
    const refusals = (): Promise<number | null> => survivor.metric('tenure_elections_total{outcome="refused"}');
    const alone = (await refusals()) ?? 0;
    await group.until("several elections without a majority", async () => {
      const answers = await group.leaderResponses();
      expect(answers.filter(({ isLeader }) => isLeader)).toStrictEqual([]);
      return ((await refusals()) ?? 0) > alone + 5 ? true : null;
    });
    expect(await survivor.leader()).toMatchObject({ isLeader: false, name: null, reason: "no-quorum" });
    expect(await replacement.leader()).toMatchObject({ isLeader: false, term: 0, name: null, reason: "joining" });
    expect((await replacement.ops("/readyz")).status, "the pod is not in a committed configuration").toBe(503);

    await group.startMember(holder.name);
    const next = await group.holder();
    expect(await tokenOf(next)).toBeGreaterThan(token);
    expect(next.name).not.toBe(replacement.name);
  });

  async function replace(group: LocalGroup, member: Sidecar): Promise<Sidecar> {
    if (member.running) await member.crash();
    await group.emptyDirectory(member.name);
    return group.startMember(member.name);
  }
});
