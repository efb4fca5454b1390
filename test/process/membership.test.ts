/**
 * Real sidecars that come and go as pods do: rolled, scaled, lost. A journal of all answers checks that no two tenures
 * overlap and tokens only rise.
 */
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { ClusterResponse } from "../../src/ports/application.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { createGroup, incarnationOf, journalOf, startGroup } from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { TenureGuard } from "./support/tenure-guard.ts";
import { expectNoViolation } from "../support/violation.ts";
import { retryTimeouts } from "../support/safety.ts";

retryTimeouts();

const HANDOVER = { env: { TENURE_SIGTERM: "handover" } };
/** A lost majority heals in seconds. */
const QUICK = { env: { TENURE_GROUP_LEASE_DURATION: "3s" } };

/** Waits until so many voters and learners are committed, and the holder is connected to all. */
async function members(group: LocalGroup, voters: number, learners = 0): Promise<ClusterResponse> {
  return group.until(`${voters} voters and ${learners} learners`, async () => {
    const cluster = await (await group.holder()).cluster();
    const voting = cluster.members.filter(({ voter }) => voter).length;
    const isSo =
      cluster.commitIndex === cluster.lastIndex &&
      cluster.members.length === voters + learners &&
      voting === voters &&
      cluster.members.every(({ connected }) => connected);
    return isSo ? cluster : null;
  });
}

/** SIGTERM, as the kubelet sends it. */
async function terminate(group: LocalGroup, name: string): Promise<void> {
  const member = group.member(name);
  member.kill("SIGTERM");
  expect(await member.exited).toMatchObject({ code: 0 });
}

/** A new pod of that name. */
async function reborn(group: LocalGroup, name: string): Promise<Sidecar> {
  await group.emptyDirectory(name);
  return group.startMember(name);
}

describe("a rolling update", () => {
  it.each([3, 5])("of %i pods keeps a holder but for handovers, and ends with as many new voters", async (size) => {
    const group = await startGroup({ size, ...HANDOVER });
    const journal = journalOf(group);
    const before = await members(group, size);
    for (const name of group.names.toReversed()) {
      await terminate(group, name);
      const id = await incarnationOf(await reborn(group, name));
      await group.until(`${name} to vote again`, async () => {
        const { members: now } = await (await group.holder()).cluster();
        return now.some((member) => member.id === id && member.voter) ? true : null;
      });
    }
    const after = await members(group, size);
    expect(after.groupId).toBe(before.groupId);
    const kept = after.members.filter(({ id }) => before.members.some((member) => member.id === id));
    expect(kept, "every pod is a new incarnation").toStrictEqual([]);
    await journal.stop();
    expectNoViolation(journal.violations());
  });

  it("of a Deployment, whose pods never have the same name twice, does so too", async () => {
    const group = await startGroup({ size: 3, ...HANDOVER });
    const journal = journalOf(group);
    const before = await members(group, 3);
    for (const [at, old] of group.names.entries()) {
      // One more for a moment: maxSurge.
      await group.startMember(`app-7d4b9c-x${at}`);
      await members(group, 3, 1);
      await terminate(group, old);
      await members(group, 3);
    }
    expect((await members(group, 3)).groupId).toBe(before.groupId);
    await journal.stop();
    expectNoViolation(journal.violations());
  });
});

describe("scaling", () => {
  it("1 to 7 to 1 to 3: five vote, the others stand by and step in, and leaving needs no hand", async () => {
    const group = await createGroup({ size: 7, ...HANDOVER });
    await group.startMember("app-0");
    const { token } = await (await group.agreed()).leader();
    const journal = journalOf(group);
    for (const name of group.names.slice(1)) await group.startMember(name);
    const seven = await members(group, 5, 2);
    expect((await (await group.agreed()).leader()).token, "the first one keeps its tenure").toBe(token);

    await terminate(group, "app-2");
    await members(group, 5, 1);
    for (const name of ["app-6", "app-5", "app-4", "app-3", "app-1"]) await terminate(group, name);
    await members(group, 1);
    for (const name of ["app-1", "app-2"]) await reborn(group, name);
    expect((await members(group, 3)).groupId).toBe(seven.groupId);
    await journal.stop();
    expectNoViolation(journal.violations());
  });

  it("3 to 12 at once: the holder keeps the lock, with the lease and the certificates of the chart", async () => {
    const group = await createGroup({ size: 12, secure: true, leaseDuration: "2s", heartbeatInterval: "400ms" });
    await Promise.all(group.names.slice(0, 3).map((name) => group.startMember(name)));
    await members(group, 3);
    const guard = await TenureGuard.of(group);
    onTestFinished(() => guard.stop());
    await Promise.all(group.names.slice(3).map((name) => group.startMember(name)));
    await members(group, 5, 7);
    expect(await guard.complaints()).toStrictEqual([]);
  });

  it("to nothing and back: the next pod founds a group at once, with larger tokens", async () => {
    const group = await startGroup({ size: 3, ...HANDOVER });
    const journal = journalOf(group);
    const { token } = await (await group.agreed()).leader();
    for (const name of group.names) await terminate(group, name);
    await reborn(group, "app-0");
    expect((await (await group.agreed()).leader()).token).toBeGreaterThan(token ?? Infinity);
    await journal.stop();
    expectNoViolation(journal.violations());
  });
});

describe("a removed incarnation", () => {
  it("that comes back on its old disk learns that it is out, and joins as a new one", async () => {
    const group = await startGroup({ size: 3, ...HANDOVER });
    const [follower] = group.othersThan(await group.agreed());
    if (follower === undefined) throw new Error("there are three");
    const old = await incarnationOf(follower);
    follower.kill("SIGTERM");
    await follower.exited;
    const back = await group.startMember(follower.name);
    expect(await incarnationOf(back), "its disk still says who it was").toBe(old);
    const { members: now } = await members(group, 3);
    expect(now.every(({ id }) => id !== old)).toBe(true);
    await back.logged(({ event }) => event === "removed");
  });
});

describe("a loss", () => {
  it.each([
    ["a majority", 2],
    ["everybody", 3],
  ])("of %s: the pods of today found a new group by themselves, with larger tokens", async (_whom, lost) => {
    const group = await startGroup({ size: 3, ...QUICK });
    const journal = journalOf(group);
    const holder = await group.agreed();
    const { token } = await holder.leader();
    await journal.tenure(token);
    const { groupId } = await holder.cluster();
    const gone = [...group.othersThan(holder), holder].slice(0, lost);
    await Promise.all(gone.map((member) => member.crash()));
    const [pod] = await Promise.all(gone.map(({ name }) => reborn(group, name)));
    // Where somebody is left, pods ask that one instead.
    if (lost === 3) await pod?.logged(({ event, why }) => event === "waitingForGroup" && String(why).includes("3 s"));
    const after = await members(group, 3);
    expect(after.groupId).not.toBe(groupId);
    expect((await (await group.agreed()).leader()).token).toBeGreaterThan(token ?? Infinity);
    await journal.stop();
    expectNoViolation(journal.violations());
  });

  it("of the group lease's store: the lock goes on, ends with the group lease, and comes back by itself", async () => {
    const group = await startGroup({ size: 3, ...QUICK });
    const journal = journalOf(group);
    const holder = await group.agreed();
    const { token } = await holder.leader();
    const path = join(group.directory, "group");
    // A pod may write into it meanwhile.
    await rm(path, { recursive: true, maxRetries: 10 });
    await writeFile(path, "");
    const { trouble } = await group.until("words of what is wrong", async () => {
      const { groupLease } = await holder.cluster();
      return groupLease.trouble === null ? null : groupLease;
    });
    expect(trouble).toContain(path);
    expect((await holder.leader()).token).toBe(token);
    await group.until("the end of the group lease", async () => {
      const answers = await group.answers();
      return answers.some(({ isLeader }) => isLeader)
        ? null
        : answers.some(({ reason }) => reason === "no-group-lease");
    });
    expect(await holder.metric("tenure_group_lease_remaining_seconds")).toBe(0);
    await rm(path);
    expect((await (await group.agreed()).leader()).token).toBeGreaterThan(token ?? Infinity);
    await journal.stop();
    expectNoViolation(journal.violations());
  });
});
