/** Evaluates the critical alerts on what simulated groups have really reported, as several kinds of ruler see it. */
import { describe, expect, it } from "vitest";
import { UNPROMOTED } from "../../src/ports/rights.ts";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import type { Ending } from "./support/container.ts";
import { missingPromtool } from "./support/monitoring.ts";
import { RecordedGroup } from "./support/recorded-group.ts";
import { checkInput, type Expectation, inputOf, type Setup } from "./support/recorded-series.ts";

const skipReason = missingPromtool();
/** Each history begins with a steady period. An incident must page within five minutes of its start. */
const [CHANGE_S, PAGE_S] = [120, 420];
const END_S = 600;
const HOUR_S = 3_600;

const DIRECT: Setup = { scrapeS: 15, evaluationS: 30 };
const FEDERATED: Setup = { scrapeS: 60, evaluationS: 60, isFederated: true };
const SETUPS = Object.entries({ "scraped directly": DIRECT, "federated once a minute": FEDERATED });

interface History {
  readonly size: number;
  /** Runs after the first pods have been created. */
  readonly prepare?: (group: RecordedGroup) => Promise<void>;
  readonly change: (group: RecordedGroup) => Promise<void> | void;
  readonly endS?: number;
}

const recordings = new Map<History, Promise<RecordedGroup>>();

/** Simulates each history once. */
function record(history: History): Promise<RecordedGroup> {
  const play = async ({ size, prepare, change, endS = END_S }: History): Promise<RecordedGroup> => {
    const group = new RecordedGroup();
    for (let count = 0; count < size; count += 1) await group.add();
    await prepare?.(group);
    await group.run(CHANGE_S - group.nowS);
    await change(group);
    await group.run(endS - group.nowS);
    return group;
  };
  const recording = recordings.get(history) ?? play(history);
  recordings.set(history, recording);
  return recording;
}

function everyTerm(size: number, ending: Ending, endS = END_S): History {
  return { size, endS, change: ({ behavior }) => void (behavior.ending = ending) };
}

const CALLBACK_FAILS: Ending = { afterS: 0.5, reportedBy: "library" };
const CRASHES: Ending = { afterS: 0.5, status: 137 };

const CRASH_LOOP = everyTerm(3, CRASHES);
const ALL_DOWN: History = {
  size: 3,
  async change({ world }) {
    for (const pod of world.ordinals()) await world.kill(pod);
  },
};
const QUORUM_LOST: History = {
  size: 3,
  async change({ world }) {
    const survivor = world.follower();
    world.setApiTiming(survivor, UNREACHABLE);
    for (const pod of world.ordinals()) if (pod !== survivor) await world.kill(pod, "lost");
  },
};

const HEALTHY: Readonly<Record<string, History>> = {
  "a Deployment's rollout": {
    size: 3,
    async change(group) {
      for (const old of [0, 1, 2]) {
        await group.add();
        await group.run(20);
        await group.delete(old);
      }
    },
  },
  "a StatefulSet's rollout": {
    size: 3,
    async change(group) {
      for (const old of [2, 1, 0]) {
        await group.delete(old);
        await group.add({ name: `app-${old}` });
        await group.run(20);
      }
    },
  },
  "scaling from three pods to five, and then to two": {
    size: 3,
    async change(group) {
      await group.add();
      await group.add();
      await group.run(60);
      for (const pod of [0, 1, 2]) await group.delete(pod);
    },
  },
  "scaling to zero": {
    size: 3,
    async change(group) {
      for (const pod of [2, 1, 0]) await group.delete(pod);
    },
  },
  "a single failover": {
    size: 3,
    endS: 720,
    async change(group) {
      await group.world.kill(group.world.leader(), "lost");
      // Kubernetes replaces the pod of a dead node after this time.
      await group.run(340);
      await group.add();
    },
  },
  "a canary": { size: 2, change: (group) => group.add({ excludedBy: UNPROMOTED }) },
  "a drain of four minutes": {
    size: 0,
    async prepare(group) {
      for (let count = 0; count < 3; count += 1) await group.add({ drainTimeoutMs: 300_000 });
    },
    change({ world, behavior }) {
      behavior.drainS = 240;
      void world.machine(world.leader()).sidecar?.application.transfer(null);
    },
  },
  "a server that recycles its workers without resigning": everyTerm(2, { afterS: 20, respawnS: 1 }),
  "a short script that exits with 0 without close()": everyTerm(2, { afterS: 1, respawnS: 24 }),
  "the same script as the container's command": everyTerm(2, { afterS: 1, status: 0 }),
  "occasional errors between long terms": everyTerm(2, { ...CALLBACK_FAILS, afterS: 90 }),
  "a dependency that is down for a minute": {
    size: 3,
    async change(group) {
      // The streak then begins just before an evaluation, which is the worst time.
      await group.run(20);
      group.behavior.ending = CALLBACK_FAILS;
      await group.run(60);
      group.behavior.ending = null;
    },
  },
};

/** The alert must fire without a break until the history ends. */
const BROKEN: Readonly<Record<string, readonly [alert: string, history: History]>> = {
  "the leader and a follower die, and the survivor cannot recover": ["TenureNoHolder", QUORUM_LOST],
  "every sidecar is down": ["TenureNoHolder", ALL_DOWN],
  "the only production pod is cut off from its witness and its canary": [
    "TenureNoHolder",
    {
      size: 1,
      async prepare(group) {
        await group.run(10);
        await group.add({ witness: true });
        await group.run(60);
        await group.add({ excludedBy: UNPROMOTED });
      },
      change: ({ world }) => world.isolate(0),
    },
  ],
  "the only candidate cannot reach the idle leader": [
    "TenureLeaderIdle",
    {
      size: 4,
      change(group) {
        const candidate = group.world.follower();
        group.world.isolate(candidate);
        for (const pod of group.world.ordinals()) if (pod !== candidate) group.stopApplication(pod);
      },
    },
  ],
  "a callback fails in every term": ["TenureProgramDown", everyTerm(3, CALLBACK_FAILS)],
  "every term fails after a timeout of 30 s": ["TenureProgramDown", everyTerm(2, { ...CALLBACK_FAILS, afterS: 30 })],
  "run fails in the only replica for an hour": [
    "TenureProgramDown",
    everyTerm(1, { ...CALLBACK_FAILS, status: 1 }, CHANGE_S + HOUR_S),
  ],
  "the only replica crashes for an hour": ["TenureProgramDown", everyTerm(1, CRASHES, CHANGE_S + HOUR_S)],
  "three replicas crash for an hour": ["TenureProgramDown", everyTerm(3, CRASHES, CHANGE_S + HOUR_S)],
  "the only replica's program crashes 30 s after each start for an hour": [
    "TenureProgramDown",
    everyTerm(1, { afterS: 30, reportedBy: "tenure-run", status: 1 }, CHANGE_S + HOUR_S),
  ],
};

const PAGES = 'ALERTS{severity="critical",alertstate="firing"}';

function silentUntil(endS: number, pages = PAGES): Expectation {
  return [endS, `group by (alertname, cluster) (max_over_time(${pages}[${endS}s]))`];
}

function pagesUntil(endS: number, alert: string, { evaluationS }: Setup, labels = "{}"): readonly Expectation[] {
  const query = `count by (cluster) (${PAGES.replace("{", `{alertname="${alert}",`)})`;
  const times = Array.from({ length: (endS - PAGE_S) / evaluationS }, (_, at) => PAGE_S + at * evaluationS);
  return [silentUntil(CHANGE_S), ...times.map((atS): Expectation => [atS, query, labels])];
}

async function check(history: History, setup: Setup, expectations: readonly Expectation[]): Promise<void> {
  const { pods } = await record(history);
  const { status, output } = checkInput(inputOf(pods, setup, "us"), setup, expectations);
  expect(status, output).toBe(0);
}

describe.for(SETUPS)("a group that is %s", ([, setup]) => {
  it.for(Object.entries(HEALTHY))("never pages for %s", async ([, history], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    await check(history, setup, [silentUntil(history.endS ?? END_S)]);
  });

  it.for(Object.entries(BROKEN))("pages within five minutes if %s", async ([, [alert, history]], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    await check(history, setup, pagesUntil(history.endS ?? END_S, alert, setup));
  });
});

describe("an application that keeps failing", () => {
  it("stops paging soon after its repair", async (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const change = async (group: RecordedGroup): Promise<void> => {
      group.behavior.ending = CALLBACK_FAILS;
      await group.run(PAGE_S - CHANGE_S);
      group.behavior.ending = null;
    };
    const paged = pagesUntil(PAGE_S + 30, "TenureProgramDown", DIRECT);
    await check({ size: 2, change }, DIRECT, [...paged, [PAGE_S + 120, PAGES]]);
  });

  it("does not page for closed connections without kube-state-metrics", async (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    await check(CRASH_LOOP, { ...DIRECT, lacksKubeState: true }, [silentUntil(END_S)]);
  });
});

describe("the label cluster", () => {
  const INCIDENTS = [
    { name: "no leader", alert: "TenureNoHolder", history: QUORUM_LOST },
    { name: "sidecars that are down", alert: "TenureNoHolder", history: ALL_DOWN },
    { name: "a crash loop", alert: "TenureProgramDown", history: CRASH_LOOP },
  ];
  /** Its pods have the same names as those of the incidents, and disconnect as in a crash loop. */
  const NEIGHBOR = everyTerm(3, { afterS: 10, respawnS: 1 });

  it.for(INCIDENTS)("keeps a healthy cluster apart from one with $name", async ({ alert, history }, context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const setup: Setup = { ...DIRECT, labeled: ["sidecar", "up", "kube-state-metrics"] };
    const [broken, healthy] = [await record(history), await record(NEIGHBOR)];
    const input = [...inputOf(broken.pods, setup, "us"), ...inputOf(healthy.pods, setup, "eu")];
    const { status, output } = checkInput(input, setup, [
      ...pagesUntil(END_S, alert, setup, '{cluster="us"}'),
      silentUntil(END_S, PAGES.replace("{", '{cluster!="us",')),
      silentUntil(END_S, 'ALERTS{alertname="TenureTwoHolders"}'),
    ]);
    expect(status, output).toBe(0);
  });

  it.for(INCIDENTS)("need not be on up or kube-state-metrics for $name", async ({ alert, history }, context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    await check(history, { ...DIRECT, labeled: ["sidecar"] }, pagesUntil(END_S, alert, DIRECT, '{cluster="us"}'));
  });

  it.for(INCIDENTS)("may be on kube-state-metrics alone for $name", async ({ alert, history }, context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    await check(history, { ...DIRECT, labeled: ["kube-state-metrics"] }, pagesUntil(END_S, alert, DIRECT));
  });
});
