/**
 * Tests rolling updates, scaling and pod loss with real sidecars. A journal of all responses verifies that no two
 * tenures overlap and that tokens increase.
 */
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { ClusterResponse } from "../../src/ports/application.ts";
import { deadlineMs } from "../support/holder-journal.ts";
import type { LocalGroup } from "../support/local-group.ts";
import {
  createGroup,
  expectHigherToken,
  incarnationOf,
  journalOf,
  LEASE_MS,
  monotonicMs,
  startGroup,
} from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { TenureGuard } from "./support/tenure-guard.ts";

const HANDOVER = { env: { TENURE_SIGTERM: "handover" } };
/** The shortest group lease, so that the group recovers from a lost quorum within seconds. */
const GROUP_LEASE_MS = 2 * LEASE_MS;
const QUICK = { env: { TENURE_GROUP_LEASE_DURATION: `${GROUP_LEASE_MS}ms` } };

/** Waits until a configuration of this size is committed and the leader is connected to every member. */
async function members(group: LocalGroup, voters: number, learners = 0): Promise<ClusterResponse> {
  return group.until(`${voters} voters and ${learners} learners`, async () => {
    const cluster = await (await group.holder()).cluster();
    const voting = cluster.members.filter(({ voter }) => voter).length;
    const matches =
      cluster.commitIndex === cluster.lastIndex &&
      cluster.members.length === voters + learners &&
      voting === voters &&
      cluster.members.every(({ connected }) => connected);
    return matches ? cluster : null;
  });
}

/** Sends SIGTERM as the kubelet does, and expects a clean exit. */
async function terminate(group: LocalGroup, name: string): Promise<void> {
  const member = group.member(name);
  member.kill("SIGTERM");
  expect(await member.exited).toMatchObject({ code: 0 });
}

/** Starts a replacement pod with the same name and an empty data directory. */
async function startReplacement(group: LocalGroup, name: string): Promise<Sidecar> {
  await group.emptyDirectory(name);
  return group.startMember(name);
}

describe("a rolling update", () => {
  it("preserves the group, and replaces every voter", async () => {
    const group = await startGroup({ size: 3, ...HANDOVER });
    journalOf(group);
    const before = await members(group, 3);
    for (const name of group.names.toReversed()) {
      await terminate(group, name);
      const id = await incarnationOf(await startReplacement(group, name));
      await group.until(`${name} to vote again`, async () => {
        const { members: now } = await (await group.holder()).cluster();
        return now.some((member) => member.id === id && member.voter) ? true : null;
      });
    }
    const after = await members(group, 3);
    expect(after.groupId).toBe(before.groupId);
    const kept = after.members.filter(({ id }) => before.members.some((member) => member.id === id));
    expect(kept, "every pod is a new incarnation").toStrictEqual([]);
  });
});

describe("scaling", () => {
  it("from 3 to 12 in one step keeps the leader, with the chart's lease duration and TLS", async () => {
    const group = await createGroup({ size: 12, secure: true });
    await Promise.all(group.names.slice(0, 3).map((name) => group.startMember(name)));
    await members(group, 3);
    const guard = await TenureGuard.of(group);
    onTestFinished(() => guard.stop());
    await Promise.all(group.names.slice(3).map((name) => group.startMember(name)));
    await members(group, 5, 7);
    expect(await guard.problems()).toStrictEqual([]);
  });
});

describe("a removed incarnation", () => {
  it("that restarts with its old data learns of its removal, and joins as a new member", async () => {
    const group = await startGroup({ size: 3, ...HANDOVER });
    const [follower] = group.othersThan(await group.untilAgreed());
    if (follower === undefined) throw new Error("expected three members");
    const old = await incarnationOf(follower);
    const wal = join(group.dataDir(follower.name), "wal");
    const contents = await readFile(wal);
    follower.kill("SIGTERM");
    await follower.exited;
    // The exclusive write shows that the pod has erased its log. One that is killed before that still has it.
    await writeFile(wal, contents, { flag: "wx" });
    const back = await group.startMember(follower.name);
    expect(await incarnationOf(back), "the data directory still has the old incarnation").toBe(old);
    const { members: now } = await members(group, 3);
    expect(now.every(({ id }) => id !== old)).toBe(true);
    await back.logged(({ event }) => event === "removed");
  });
});

describe("losing", () => {
  it("all pods makes the new pods bootstrap a group automatically, with higher tokens", async () => {
    const group = await startGroup({ size: 3, ...QUICK });
    const journal = journalOf(group);
    const holder = await group.untilAgreed();
    const { token } = await holder.leader();
    await journal.tenure(token);
    const { groupId } = await holder.cluster();
    await Promise.all(group.members.map((member) => member.crash()));
    const [pod] = await Promise.all(group.names.map((name) => startReplacement(group, name)));
    await pod?.logged(
      ({ event, why }) => event === "waitingForGroup" && String(why).includes(`${GROUP_LEASE_MS / 1_000} s`),
    );
    const after = await members(group, 3);
    expect(after.groupId).not.toBe(groupId);
    expectHigherToken((await (await group.untilAgreed()).leader()).token, token);
  });

  it("the group lease store ends leadership only when that lease expires, until the store returns", async () => {
    const group = await startGroup({ size: 3, ...QUICK });
    journalOf(group);
    const holder = await group.untilAgreed();
    const { token } = await holder.leader();
    const path = join(group.directory, "group");
    // A pod may write to the directory, or create it again, between the two steps.
    await waitFor(async () => {
      await rm(path, { recursive: true, force: true });
      await writeFile(path, "");
    });
    const lostAtMs = monotonicMs();
    const { trouble } = await group.until("the error to be reported", async () => {
      const { groupLease } = await holder.cluster();
      return groupLease.trouble === null ? null : groupLease;
    });
    expect(trouble).toContain(path);
    expect((await holder.leader()).token).toBe(token);
    await group.until("the group lease to expire", async () => {
      const answers = await group.leaderResponses();
      const leaders = answers.filter(({ isLeader }) => isLeader);
      // Only a renewal that started before the loss can have succeeded.
      const late = leaders.filter((leader) => deadlineMs(leader) > lostAtMs + GROUP_LEASE_MS);
      assertSafety(() => expect(late).toEqual([]));
      return (leaders.length === 0 && answers.some(({ reason }) => reason === "no-group-lease")) || null;
    });
    expect(await holder.metric("tenure_group_lease_remaining_seconds")).toBe(0);
    await rm(path);
    expectHigherToken((await (await group.untilAgreed()).leader()).token, token);
  });
});
