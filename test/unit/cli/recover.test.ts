/** Which survivors make `recover` refuse, given a sequence of `/cluster` responses. */
import { describe, expect, it } from "vitest";
import { memberId, term } from "../../../src/base/types.ts";
import { recover, type RecoverResult } from "../../../src/cli/recover.ts";
import type { BootstrapWait, ClusterMember, ClusterResponse, Survivor } from "../../../src/ports/application.ts";
import type { GroupRecord } from "../../../src/ports/group-lease.ts";

const GROUP_ID = "a".repeat(32);
const NO_GROUP_LEASE = { leftMs: null, trouble: null, wholeMs: null, recoveryTickets: [], expectedRecoveryTickets: 0 };
/** Pod 0 was the last leader. */
const RECORD: GroupRecord = {
  groupId: GROUP_ID,
  tokenBase: 100,
  isReleased: false,
  durationMs: 300_000,
  leader: "10.0.0.0:7400",
  holder: { name: "app-0", token: 101 },
};

function survivor(pod: number): Survivor {
  return { name: `app-${pod}`, id: memberId(String(pod).repeat(32)), address: `10.0.0.${pod}:7400` };
}

/** The view of pod 1 as a replacement pod, after the given pods have responded to its probes. */
function replacement(responding: readonly number[], changes: Partial<BootstrapWait> = {}): ClusterResponse {
  const wait = { leftMs: 100_000, overdueInMs: 0, version: "7", survivors: responding.map(survivor), probedAgoMs: 500 };
  const identity = { group: "app", self: "app-1", term: term(0) };
  const noLock = { isLeader: false, name: null, token: null, remainingMs: 0, deadlineMonotonicNs: null, client: null };
  const noGroup = { groupId: null, leader: null, holder: null, holderForMs: null, tokenBase: null, members: [] };
  return {
    ...identity,
    ...noGroup,
    commitIndex: 0,
    lastIndex: 0,
    leaseDurationMs: 2_000,
    currentLeaseDurationMs: 2_000,
    maxLeaseDurationMs: 2_000,
    groupLease: { ...NO_GROUP_LEASE, bootstrap: { ...wait, ...changes } },
    trouble: null,
    wait: null,
    faults: [],
    standing: { ...identity, ...noLock, reason: "joining", index: 0, leaseMs: 1_636, address: null },
  };
}

/** The view of pod 1 as a member of pods 0 to 4. */
function member(voters: readonly number[], connected: readonly number[] = []): ClusterResponse {
  const members = [0, 1, 2, 3, 4].map((pod): ClusterMember => {
    const state = { voter: voters.includes(pod), self: pod === 1, connected: pod === 1 || connected.includes(pod) };
    const unknown = { lastContactMs: null, version: null, matchIndex: null, eligible: null };
    const details = { wantsLeadership: null, locksOnly: null, priority: null, node: null, zone: null };
    return { ...survivor(pod), ...state, ...unknown, ...details, role: "unknown" };
  });
  return { ...replacement(connected), groupId: GROUP_ID, members };
}

/** Runs the command, which receives one view per second and then keeps receiving the last. */
async function run(
  views: readonly ClusterResponse[],
  { record = RECORD, confirmation = GROUP_ID.slice(0, 8) } = {},
): Promise<RecoverResult & { readonly releasedAtMs: number | null }> {
  let nowMs = 0;
  let releasedAtMs: number | null = null;
  const result = await recover({
    store: {
      read: () => Promise.resolve({ version: "7", record }),
      write: () => {
        releasedAtMs = nowMs;
        return Promise.resolve("8");
      },
      close: () => undefined,
    },
    cluster: () => Promise.resolve(views[nowMs / 1_000] ?? views.at(-1) ?? expect.fail("a view is required")),
    confirmation,
    sleep: (durationMs) => {
      nowMs += durationMs;
      return Promise.resolve();
    },
    onProgress: () => undefined,
  });
  return { ...result, releasedAtMs };
}

function refusal(text: string): object {
  const message: unknown = expect.stringContaining(text);
  return { kind: "refused", message, releasedAtMs: null };
}

describe("recover", () => {
  it("explains that a pod that waits outside needs an overdue renewal", async () => {
    const groupLease = { ...NO_GROUP_LEASE, bootstrap: null };
    expect(await run([{ ...replacement([]), groupLease, waitingOutside: true }])).toEqual(refusal("is overdue"));
  });

  it.each([
    ["no pod has survived", replacement([])],
    ["another pod, which did not lead, is the only survivor", replacement([2])],
    ["this pod is the only survivor of two voters", member([0, 1])],
    ["this pod is a learner and the only survivor", member([0])],
  ])("releases the group after a leader lease and 3 s if %s", async (_situation, view) => {
    expect(await run([view])).toMatchObject({ kind: "released", releasedAtMs: 5_000 });
  });

  it.each([
    ["two pods respond to a replacement", [replacement([2, 3])], "stop app-3 and repeat"],
    ["every voter is connected", [member([0, 1, 2], [0, 2])], "stop app-0, app-2 and repeat"],
    ["another pod may know of fewer voters", [member([0, 1, 2, 3, 4], [4])], "stop app-4 and repeat"],
    ["a learner may have been promoted", [member([0, 1, 2], [3])], "stop app-3 and repeat"],
    [
      "a pod responds that joined after this pod's configuration",
      [{ ...member([0, 1, 2]), groupLease: replacement([7]).groupLease }],
      "stop app-7 and repeat",
    ],
    ["two pods respond in turn", [replacement([2]), replacement([]), replacement([3])], "(app-2, app-3)"],
    ["this pod is the only voter", [member([1])], "the only voter"],
    ["this pod is still the Raft leader", [{ ...member([0, 1]), leader: "app-1" }], "is the Raft leader"],
    ["this pod is in another group", [{ ...member([0, 1, 2]), groupId: "b".repeat(32) }], "another group"],
    ["this pod is not in its own configuration", [{ ...replacement([2]), groupId: GROUP_ID }], "joining or leaving"],
    ["the addresses cannot be probed", [replacement([], { probedAgoMs: null })], "could not probe"],
    ["the last probes are stale", [replacement([], { probedAgoMs: 60_000 })], "could not probe"],
  ])("refuses if %s", async (_situation, views, text) => {
    expect(await run(views)).toMatchObject(refusal(text));
  });

  it.each([
    ["address", { ...RECORD, holder: null }],
    ["name", { ...RECORD, leader: null }],
  ])("refers to the only survivor if the Lease has its %s as the leader's", async (_field, record) => {
    expect(await run([replacement([0])], { record })).toMatchObject(refusal("kubectl exec app-0 -c tenure"));
  });

  it("waits for the longest stretched lease only if a pod has survived", async () => {
    const stretching = { maxLeaseDurationMs: 8_000 };
    expect(await run([{ ...replacement([]), ...stretching }])).toMatchObject({ releasedAtMs: 5_000 });
    expect(await run([{ ...replacement([2]), ...stretching }])).toMatchObject({ releasedAtMs: 11_000 });
  });

  it("restarts the quiet period when a survivor appears", async () => {
    const none = replacement([]);
    expect(await run([none, none, none, replacement([2])])).toMatchObject({ kind: "released", releasedAtMs: 8_000 });
  });

  it("names the survivor in the warning, and offers no confirmation next to two", async () => {
    const unconfirmed = { confirmation: "bbbbbbbb" };
    expect((await run([replacement([])], unconfirmed)).message).toMatch(/^"bbbbbbbb" is not the lost group's ID/u);
    expect((await run([replacement([2])], unconfirmed)).message).toContain("except for app-2, which may keep running");
    expect(await run([replacement([2, 3])], unconfirmed)).toMatchObject(refusal("2 pods of the lost group"));
  });
});
