/** Every pod knows the state of the leader's program, and tells a crash from a handover. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { fencingToken } from "../../src/base/types.ts";
import { diagnose } from "../../src/cli/diagnose.ts";
import { renderStatus } from "../../src/cli/status.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import type { ProgramExit, ProgramState } from "../../src/features/programs/api.ts";
import { nameOf, FeatureWorld } from "../simulation/engine/node-world.ts";
import { Candidate } from "./support/candidates.ts";
import { DEFAULTS } from "./support/lock-clients.ts";
import { featuresOf } from "../simulation/engine/features.ts";

const CRASH: ProgramExit = { status: 1, cause: "self" };
const SETTLE_MS = 5_000;

async function startGroup() {
  const world = await FeatureWorld.formed(3, DEFAULTS);
  const candidates = world.ordinals().map((pod) => new Candidate(world, pod));
  await world.run(SETTLE_MS);
  const candidate = (pod: number): Candidate => present(candidates[pod], "the pod has an application");
  const overview = (pod: number) => new NodeOverview(world.node(pod), new NodeApplication(world.node(pod)));
  const report = (state: ProgramState, exit: ProgramExit | null = null): void => {
    const { api, programs } = candidate(world.leader());
    programs.reportProgram({ token: present(api.status().token, "the leader has a token"), state, exit });
  };
  return {
    world,
    candidate,
    overview,
    sample: (pod: number) => featuresOf(world.node(pod)).programs.sample(overview(pod).sample().token),
    report,
    status: (pod: number) => renderStatus(overview(pod).cluster(), overview(pod).history(), undefined),
    problems: (pod: number) => diagnose(overview(pod).cluster()).map(({ text }) => text),
    failures: () => world.events.filter(({ event }) => event.kind === "programChanged" && event.failed).length,
    /** Ends the leader's application. Without `exit`, it reports nothing, like a tenure-run that is killed. */
    async endLeader(exit: ProgramExit | null, settleMs = SETTLE_MS): Promise<number> {
      const leader = world.leader();
      if (exit !== null) report("exited", exit);
      candidate(leader).stop();
      await world.run(settleMs);
      return leader;
    },
  };
}

describe("the workloads of a group's programs", () => {
  it("are a problem in every pod if two differ, but not if one is unknown", async () => {
    const { world, candidate, problems } = await startGroup();
    for (const pod of [0, 1]) candidate(pod).programs.reportWorkload("billing");
    await world.run(1_000);
    for (const pod of world.ordinals()) expect(problems(pod)).toEqual([]);
    candidate(2).programs.reportWorkload("wiki");
    await world.run(1_000);
    for (const pod of world.ordinals()) {
      expect(problems(pod)).toEqual([expect.stringContaining(`wiki in ${nameOf(2)}`)]);
    }
  });
});

describe("the state of the leader's program", () => {
  it("counts a crash once, as an error of the application, and leaves the log line to the program", async () => {
    const { world, overview, endLeader } = await startGroup();
    const leader = await endLeader(CRASH);
    expect(overview(leader).sample().failures.totals).toEqual({ error: 1, disconnect: 0 });
    expect(world.events.filter(({ event }) => event.kind === "applicationFailed")).toEqual([]);
  });

  it("reaches every pod, and is a problem only while the program is not ready", async () => {
    const { world, report, status, problems } = await startGroup();
    const name = nameOf(world.leader());
    expect(status(world.follower())).not.toContain("program");
    for (const state of ["starting", "ready", "not-ready", "ready"] as const) {
      report(state);
      await world.run(2_500);
      for (const pod of world.ordinals()) {
        expect(status(pod)).toContain(`program   ${state.replace("-", " ")} in ${name} for 2 s`);
        expect(problems(pod)).toEqual(state === "not-ready" ? [expect.stringContaining(`${name} is not ready`)] : []);
      }
    }
  });

  it("shows a crash loop in every pod, including one that joins later", async () => {
    const { world, sample, status, problems, endLeader, failures } = await startGroup();
    const crashed = [await endLeader(CRASH), await endLeader(CRASH), await endLeader(CRASH)];
    expect(new Set(crashed).size).toBe(3);
    expect(crashed.map((pod) => sample(pod).program)).toEqual(["exited", "exited", "exited"]);
    expect(failures()).toBe(3);
    await world.add(3, DEFAULTS);
    await world.until("the new pod has joined", () => world.isMember(3));
    await world.run(SETTLE_MS);
    for (const pod of world.ordinals()) {
      expect(problems(pod).join()).toMatch(/no pod is running the program.*status 1. It has failed 3 times/u);
      expect(status(pod).match(/crashed \(status 1\)/gu)).toHaveLength(3);
    }
  });

  it("shows a crash loop without a gap while the lock passes to a pod whose application has just exited", async () => {
    const { world, problems, endLeader } = await startGroup();
    await endLeader(CRASH);
    await endLeader(CRASH);
    await endLeader(CRASH, 100);
    for (let step = 0; step < 20; step += 1) {
      for (const pod of world.ordinals()) expect(problems(pod).join()).toContain("no pod is running the program");
      await world.run(250);
    }
  });

  it("does not count a planned stop as a failure, whatever the exit status", async () => {
    const { world, report, status, problems, endLeader, failures } = await startGroup();
    report("ready");
    await endLeader({ status: 143, cause: "stop" });
    expect(failures()).toBe(0);
    expect(problems(world.follower())).toEqual([]);
    expect(status(world.follower())).not.toContain("crashed");
  });

  it("is not an outage after a one-off task, unless the task completes again in the same pod", async () => {
    const { world, sample, problems, endLeader, failures } = await startGroup();
    const done: ProgramExit = { status: 0, cause: "self" };
    for (const _ of world.ordinals()) await endLeader(done);
    await world.run(15_000);
    const leader = world.leader();
    expect([sample(leader).program, problems(leader), failures()]).toEqual([null, [], 0]);
    const token = present(world.status(leader).token, "the leader has a token");
    featuresOf(world.node(leader)).programs.reportProgram({ token, state: "exited", exit: done });
    expect(sample(leader).program).toBe("exited");
  });

  it("counts a release without a report of the exit as a crash, until that report arrives", async () => {
    const { world, candidate, report, status, endLeader, failures } = await startGroup();
    const token = present(world.status(world.leader()).token, "the leader has a token");
    report("ready");
    const former = await endLeader(null);
    expect(failures()).toBe(1);
    expect(status(world.leader())).toMatch(new RegExp(`${token} +${nameOf(former)} +crashed`, "u"));
    candidate(former).programs.reportProgram({ token, state: "ready", exit: null });
    expect(featuresOf(world.node(former)).programs.runs.own?.state).toBe("exited");
    candidate(former).programs.reportProgram({ token, state: "exited", exit: CRASH });
    await world.run(100);
    expect(failures()).toBe(1);
    expect(status(world.leader())).toContain("crashed (status 1)");
  });

  it("is unknown while an application leads that does not report it", async () => {
    const { world, candidate, overview, sample, endLeader } = await startGroup();
    const former = await endLeader(CRASH);
    expect(world.ordinals().map((pod) => overview(pod).cluster().program)).toEqual([null, null, null]);
    const library = new Candidate(world, former);
    await world.run(SETTLE_MS);
    void candidate(world.leader()).api.transfer(nameOf(former));
    await world.until("the library leads", () => library.api.status().isLeader);
    expect(sample(former).program).toBeNull();
  });

  it("is accepted only from the pod that has held the token", async () => {
    const { world, candidate } = await startGroup();
    const token = present(world.status(world.leader()).token, "the leader has a token");
    const ready = { token, state: "ready", exit: null } as const;
    expect(() => candidate(world.follower()).programs.reportProgram(ready)).toThrow("has not been the leader");
    const unknown = { ...ready, token: fencingToken(token + 1_000) };
    expect(() => candidate(world.leader()).programs.reportProgram(unknown)).toThrow("has not been the leader");
  });
});

it("a relay that has stopped reporting holds no connections", async () => {
  const { world, candidate, sample } = await startGroup();
  candidate(0).programs.reportRelay({ held: 4, rejected: 9 });
  expect([sample(0).relay, sample(1).relay]).toEqual([{ held: 4, rejected: 9 }, null]);
  await world.run(11_000);
  expect(sample(0).relay).toEqual({ held: 0, rejected: 9 });
});
