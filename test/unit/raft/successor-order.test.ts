import { expect, it } from "vitest";
import type { CoreState, Progress } from "../../../src/raft/state.ts";
import { successorOrder } from "../../../src/raft/successor-order.ts";
import { nowOf } from "../../support/entries.ts";

const NOW_MS = 1_000_000;

/** @param pods In the order in which they joined, with how long each has been a voter, or null for a learner. */
function successorOf(leader: string, pods: Readonly<Record<string, number | null>>): string | undefined {
  const members = Object.entries(pods).map(([name, votingMs], joinOrder) => ({
    member: { id: name, name },
    promotedAt: votingMs === null ? null : NOW_MS - votingMs,
    addedAt: NOW_MS - 60_000,
    eligible: true,
    wantsLock: true,
    hasClientId: true,
    priority: 0,
    joinOrder,
  })) as unknown as Progress[];
  const state = {
    self: { name: leader },
    log: { configuration: { learners: members.filter(({ promotedAt }) => promotedAt === null) } },
    isVoter: (id: string) => pods[id] !== null,
    leadership: { progress: new Map(members.map((progress) => [progress.member.id, progress])) },
  } as unknown as CoreState;
  return members.toSorted(successorOrder(state, nowOf(NOW_MS)))[0]?.member.name;
}

it("a connected voter of the new ReplicaSet precedes a voter that was just promoted, and a newer learner", () => {
  const pods = { "web-old-b": 50_000, "web-new-a": 5_000, "web-new-b": 10, "web-new-c": null };
  expect(successorOf("web-old-a", pods)).toBe("web-new-a");
});

it("a learner of the new ReplicaSet precedes the voters that the rollout has yet to stop", () => {
  expect(successorOf("web-old-a", { "web-old-b": 50_000, "web-new-a": null })).toBe("web-new-a");
});

it("the newest pod of a StatefulSet precedes a voter, whose revision is unknown", () => {
  expect(successorOf("db-0", { "db-1": 50_000, "db-2": null })).toBe("db-2");
});
