/** Voter seats and locks-only pods beside 0.6.0, which knows neither. */
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { withLock } from "../../clients/typescript/src/index.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { createGroup } from "../support/process-test.ts";
import { unpackProgram } from "../support/released.ts";
import { MAIN, type Sidecar } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { assertSafety } from "../support/violation.ts";

let previous: string;
beforeAll(async () => {
  const temporary = await createTemporaryDirectory();
  previous = await unpackProgram("0.6.0", temporary.path);
  return () => temporary.remove();
});

function createMixed(size: number, older: readonly string[], locksOnly: readonly string[] = []): Promise<LocalGroup> {
  return createGroup({
    size,
    main: (name) => (older.includes(name) ? previous : MAIN),
    env: (name) => ({ TENURE_SIGTERM: "handover", ...(locksOnly.includes(name) && { TENURE_LOCKS_ONLY: "true" }) }),
  });
}

/** Polls for leadership with a client ID until the test ends. Returns whether the last response granted it. */
function startWorker(pod: Sidecar): () => boolean {
  let isLeader = false;
  const poll = async (): Promise<void> => {
    isLeader = (await pod.request("GET", "/leader?client=worker").catch(() => null))?.status === 200;
  };
  const timer = setInterval(() => void poll(), 100);
  onTestFinished(() => clearInterval(timer));
  return () => isLeader;
}

async function untilVoters(group: LocalGroup, pod: Sidecar, matches: (names: string[]) => boolean): Promise<void> {
  await group.until("the voters to change", async () => {
    const voters = (await pod.cluster()).members.filter(({ voter }) => voter);
    return matches(voters.map(({ name }) => name)) ? true : null;
  });
}

it("a leader swaps an idle voter for a worker, although both run 0.6.0", async () => {
  const group = await createMixed(6, ["app-1", "app-2", "app-3", "app-4", "app-5"]);
  const leader = await group.startMember("app-0");
  const isLeader = startWorker(leader);
  await group.until("app-0 to lead", () => isLeader() || null);
  for (const name of group.names.slice(1, 5)) await group.startMember(name);
  await group.untilFormed();
  const standby = await group.startMember("app-5");
  const hasTakenOver = startWorker(standby);
  await untilVoters(group, standby, (names) => names.length === 5 && names.includes("app-5"));
  await leader.crash();
  await group.until("the standby to take over", () => hasTakenOver() || null);
  expect((await standby.cluster()).groupId).toBe(leader.log.find(({ event }) => event === "founded")?.["groupId"]);
});

it("a locks-only pod that a leader of 0.6.0 has promoted never leads, and is demoted later", async () => {
  const group = await createMixed(3, ["app-0"], ["app-1"]);
  const older = await group.startMember("app-0");
  await group.holder();
  const job = await group.startMember("app-1");
  await untilVoters(group, job, (names) => names.length === 2);
  const url = `http://127.0.0.1:${job.ports.api}`;
  expect(await withLock("migration", ({ token }) => token, { url })).toBeGreaterThan(0);
  older.kill("SIGTERM");
  await older.exited;
  await untilVoters(group, job, (names) => names.join() === "app-1");
  const worker = await group.startMember("app-2");
  await untilVoters(group, worker, (names) => names.join() === "app-2");
  await group.holder();
  assertSafety(() => expect(job.log.filter(({ event }) => event === "holding")).toEqual([]));
  expect(await job.leader()).toMatchObject({ isLeader: false, reason: "locks-only" });
});
