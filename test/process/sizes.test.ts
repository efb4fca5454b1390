/**
 * Groups of different sizes, groups with mixed settings during a rollout, and log compaction. Sizes 3, 5 and 7 are also
 * covered by membership.test.ts, and 50 replicas by the benchmarks.
 */
import { describe, expect, it } from "vitest";
import { journalOf, startGroup } from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import { expectNoViolation } from "../support/violation.ts";

describe.each([
  { size: 1, tolerated: 0 },
  { size: 2, tolerated: 0 },
  { size: 4, tolerated: 1 },
  { size: 5, tolerated: 2 },
])("a group of $size", ({ size, tolerated }) => {
  it(`has one holder, and survives ${tolerated} crash(es)`, async () => {
    const group = await startGroup({ size });
    const holder = await group.untilAgreed();
    const { token } = await holder.leader();
    const journal = journalOf(group);
    await journal.tenure(token);
    const lost = [holder, ...group.othersThan(holder)].slice(0, Math.max(tolerated, 1));
    await Promise.all(lost.map((member) => member.crash()));
    if (tolerated === 0) await group.startMember(holder.name);
    const next = await group.untilAgreed();
    expect((await next.leader()).token).toBeGreaterThan(token ?? Number.NaN);
    await journal.stop();
    expectNoViolation(journal.violations());
  });
});

describe("a group with mixed settings, as in a rollout", () => {
  it("keeps mutual exclusion across failovers, because messages carry the lease duration", async () => {
    const settings: Readonly<Record<string, Readonly<Record<string, string>>>> = {
      "app-0": { TENURE_LEASE_DURATION: "3s", TENURE_HEARTBEAT_INTERVAL: "300ms", TENURE_CLOCK_DRIFT: "0.05" },
      "app-1": { TENURE_LEASE_DURATION: "1s", TENURE_HEARTBEAT_INTERVAL: "100ms" },
      "app-2": { TENURE_LEASE_DURATION: "500ms", TENURE_HEARTBEAT_INTERVAL: "50ms", TENURE_CLOCK_DRIFT: "0.2" },
    };
    const group = await startGroup({ size: 3, env: (name) => settings[name] ?? {} });
    const journal = journalOf(group);
    for (let turn = 0; turn < 4; turn += 1) {
      const holder = await group.untilAgreed();
      const { token } = await holder.leader();
      await journal.tenure(token);
      await holder.crash();
      const next = await group.holder(holder.name);
      expect((await next.leader()).token).toBeGreaterThan(token ?? Number.NaN);
      await group.startMember(holder.name);
    }
    await journal.stop();
    expectNoViolation(journal.violations());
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
    expect((await next.leader()).token).toBeGreaterThan(token);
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
