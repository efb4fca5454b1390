/** Evaluates the alerts and the dashboard's overview on what simulated groups report to several kinds of ruler. */
import { describe, expect, it } from "vitest";
import { UNPROMOTED } from "../../src/ports/rights.ts";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import type { Ending } from "./support/container.ts";
import { fillIn, missingPromtool, overviewOf, queriesOf, readDashboard, tilesIn } from "./support/monitoring.ts";
import { RecordedGroup, STEP_S } from "./support/recorded-group.ts";
import { checkInput, type Expectation, inputOf, type Setup } from "./support/recorded-series.ts";

const skipReason = missingPromtool();
/** Each history begins with a steady period. An incident must page within five minutes of its start. */
const [CHANGE_S, PAGE_S] = [120, 420];
const END_S = 600;
/** A window of 15 minutes that ends here includes the change, but not the first election. */
const LATE_END_S = CHANGE_S + 840;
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
  /** The group has no pods after the change. */
  readonly endsEmpty?: boolean;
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

const ROLLOUT: History = {
  size: 3,
  endS: LATE_END_S,
  async change(group) {
    for (const old of [0, 1, 2]) {
      await group.add();
      await group.run(20);
      await group.delete(old);
    }
  },
};

const REPLACED_LEADERS: History = {
  size: 1,
  endS: LATE_END_S,
  async change(group) {
    // Prometheus 3 excludes the first instant of a range, and a count of changes needs a sample of the first leader.
    await group.run(60);
    for (let old = 0; old < 8; old += 1) {
      await group.delete(old);
      await group.add();
      await group.run(70);
    }
  },
};

/** With a neighbor in a crash loop, TenureProgramDown would count any streak of disconnections. */
function scripts(size: number, ...scriptPausesS: readonly number[]): History {
  return {
    size: 0,
    async prepare(group) {
      for (let count = 0; count < size; count += 1) await group.add({ scriptPausesS, hasCrashingNeighbor: true });
    },
    change: () => undefined,
    endS: LATE_END_S,
  };
}

const SLOW_POLLERS: Readonly<Record<string, History>> = {
  "a script that polls every 5 s in each pod": scripts(3, 5),
  "a script that polls every 45 s": scripts(1, 45),
  "two slow scripts in one pod": scripts(1, 10, 13),
};

const HEALTHY: Readonly<Record<string, History>> = {
  ...SLOW_POLLERS,
  "a Deployment's rollout": ROLLOUT,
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
    endsEmpty: true,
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

const OVERVIEW = overviewOf(readDashboard());
const RED = tilesIn("red", OVERVIEW);
const FAILING = isIn("Application failures", "orange");

function isIn(tile: string, color: string): string {
  const tiles = OVERVIEW.filter(({ title }) => title === tile);
  return tilesIn(color, tiles);
}

/** The query has no result from the first minute, in which the group forms, until the last scrapes. */
function neverUntil(endS: number, query: string): Expectation {
  return [endS - 30, `max_over_time(${query}[${endS - 90}s:${STEP_S}s])`];
}

/** The query has a result at every step from the time by which an incident must page, until the last scrapes. */
function alwaysUntil(endS: number, query: string): Expectation {
  return [endS - 30, `min_over_time((group(${query}) or vector(0))[${endS - 30 - PAGE_S}s:30s])`, "{}"];
}

async function check(history: History, setup: Setup, expectations: readonly Expectation[]): Promise<void> {
  const { pods } = await record(history);
  const { status, output } = checkInput(inputOf(pods, setup, "us"), setup, expectations);
  expect(status, output).toBe(0);
}

describe.for(SETUPS)("a group that is %s", ([, setup]) => {
  it.for(Object.entries(HEALTHY))("never pages or shows a red tile for %s", async ([, history], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const { endS = END_S, endsEmpty = false } = history;
    await check(history, setup, [silentUntil(endS), neverUntil(endsEmpty ? CHANGE_S : endS, RED)]);
  });

  it.for(Object.entries(BROKEN))("pages and shows a red tile if %s", async ([, [alert, history]], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const { endS = END_S } = history;
    const failing = alert === "TenureProgramDown" ? alwaysUntil(endS, FAILING) : neverUntil(endS, FAILING);
    await check(history, setup, [...pagesUntil(endS, alert, setup), alwaysUntil(endS, RED), failing]);
  });
});

describe.for(SETUPS)("the changes of leader in a group that is %s", ([, setup]) => {
  const panel = queriesOf(readDashboard()).find(({ where }) => where === "Leadership changes")?.expr ?? "";
  /** The rule and the panel both count this many changes. */
  const counts = (least: number, most = least): readonly Expectation[] =>
    ["group:tenure_tenures:increase15m", fillIn(panel, 900)].map((query) => [
      LATE_END_S,
      `group(round(${query}) >= ${least} <= ${most})`,
      "{}",
    ]);

  it("are one in a rollout", async (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    await check(ROLLOUT, setup, counts(1));
  });

  it.for(Object.entries(SLOW_POLLERS))("are none for %s, which has not failed", async ([, history], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    await check(history, setup, [...counts(0), neverUntil(LATE_END_S, FAILING)]);
  });

  it("include pods that lead before their first scrape", async (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    // With one scrape a minute, two leaders can first appear in the same evaluation.
    const counted = counts(setup === FEDERATED ? 7 : 8, 8);
    await check(REPLACED_LEADERS, setup, [...counted, [LATE_END_S, 'group(ALERTS{alertname="TenureFlapping"})', "{}"]]);
  });
});

describe("a group without a leader", () => {
  it("turns the tile Leader red within three scrapes", async (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    await check(QUORUM_LOST, DIRECT, [[CHANGE_S + 45, `group(${isIn("Leader", "red")})`, "{}"]]);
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

  it("only shows an orange tile for closed connections without kube-state-metrics", async (context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    await check(CRASH_LOOP, { ...DIRECT, lacksKubeState: true }, [silentUntil(END_S), alwaysUntil(END_S, FAILING)]);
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
