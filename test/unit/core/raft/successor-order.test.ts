import { expect, it } from "vitest";
import { revisionInName } from "../../../../src/node/pod-name.ts";
import type { CoreState, Progress } from "../../../../src/core/raft/state.ts";
import { Ranking } from "../../../../src/core/raft/succession.ts";
import { nowOf } from "../../../support/entries.ts";
import { TIMING } from "../../../support/timing.ts";

const NOW_MS = 1_000_000;

/** @param pods In the order in which they joined, with how long each has been a voter, or null for a learner. */
function successorOf(leader: string, pods: Readonly<Record<string, number | null>>): string | undefined {
  const members = Object.entries(pods).map(([name, votingMs], joinOrder) => ({
    member: { id: name, name },
    promotedAt: votingMs === null ? null : NOW_MS - votingMs,
    revision: revisionInName(name),
    lastContactAt: NOW_MS,
    eligible: true,
    wantsLock: !name.startsWith("idle"),
    hasClientId: true,
    priority: 0,
    joinOrder,
  })) as unknown as Progress[];
  const state = {
    revision: revisionInName(leader),
    timing: TIMING,
    standings: new Map(),
    prefersOwnRevision: false,
    log: { configuration: { learners: members.filter(({ promotedAt }) => promotedAt === null) } },
    isVoter: (id: string) => pods[id] !== null,
    leadership: { progress: new Map(members.map((progress) => [progress.member.id, progress])) },
  } as unknown as CoreState;
  const ranking = new Ranking(state, nowOf(NOW_MS));
  return members.toSorted((a, b) => ranking.compare(a, b))[0]?.member.name;
}

const [OLD, NEW] = ["web-657cdd9d", "web-8696df4559"];
const LEADER = `${OLD}-aaaaa`;

it("a connected voter of the new ReplicaSet precedes a voter that was just promoted, and a newer learner", () => {
  const pods = { [`${OLD}-bbbbb`]: 50_000, [`${NEW}-ccccc`]: 5_000, [`${NEW}-ddddd`]: 10, [`${NEW}-fffff`]: null };
  expect(successorOf(LEADER, pods)).toBe(`${NEW}-ccccc`);
});

it("the ReplicaSet is recognized in a truncated pod name", () => {
  const pod = (replicaSet: string, suffix: string): string => `${"a".repeat(48)}${replicaSet}`.slice(0, 58) + suffix;
  const pods = { [pod(OLD, "bbbbb")]: 50_000, [pod(NEW, "ccccc")]: 5_000, [pod(NEW, "ddddd")]: null };
  expect(successorOf(pod(OLD, "aaaaa"), pods)).toBe(pod(NEW, "ccccc"));
});

it("a learner of the new ReplicaSet precedes the voters that the rollout has yet to stop", () => {
  expect(successorOf(LEADER, { [`${OLD}-bbbbb`]: 50_000, [`${NEW}-ccccc`]: null })).toBe(`${NEW}-ccccc`);
});

it("a newer pod that does not request leadership does not determine the ReplicaSet", () => {
  const pods = { [`${NEW}-ccccc`]: 5_000, [`${NEW}-ddddd`]: null, "idle-5948bb7464-ggggg": null };
  expect(successorOf(LEADER, pods)).toBe(`${NEW}-ccccc`);
});

it.each(["db-0", LEADER])("the newest pod of a StatefulSet precedes its voters if %s leads", (leader) => {
  expect(successorOf(leader, { "db-1": 50_000, "db-2": null })).toBe("db-2");
});
