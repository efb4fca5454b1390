/**
 * Measures schedules beside pg-boss on PostgreSQL: the delay of a run, its restart after a kill, the cost of waiting,
 * and a thousand jobs that are due together. Run it with `npm run build && node bench/schedules/main.ts`.
 * `--single-job` and `--pod-deaths` each select a shorter measurement instead.
 */
import { execFileSync } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { present } from "../../src/base/assert.ts";
import { Postgres } from "../../test/process/support/postgres.ts";
import type { LocalGroup } from "../../test/support/local-group.ts";
import { MAIN, type Sidecar } from "../../test/support/sidecar.ts";
import { Singleton } from "../../test/support/singletons.ts";
import { createTemporaryDirectory } from "../../test/support/temporary-directory.ts";
import { cpuMs } from "../footprint.ts";
import { withGroup } from "../group.ts";
import { renderTable, type Row, rowOf, scalarRow } from "../statistics.ts";
import type { Start, Workload } from "./worker.ts";

const MINUTE_MS = 60_000;
const MINUTELY = "* * * * *";
const TIMED_JOBS = 10;
/** The waits of a new schedule grow to their full length within this time. */
const WARM_UP_MS = 2 * MINUTE_MS;

const { values: flags } = parseArgs({
  options: {
    minutes: { type: "string", default: "5" },
    "single-job": { type: "boolean", default: false },
    "pod-deaths": { type: "boolean", default: false },
    kills: { type: "string", default: "6" },
    // These two apply to the single job. The baseline is the dist/main.js of another version.
    runs: { type: "string", default: "100" },
    baseline: { type: "string" },
  },
});
const minutes = Number(flags.minutes);
const kills = Number(flags.kills);

class Replica extends Singleton {
  readonly sidecar: Sidecar | null;

  constructor(workload: Workload, sidecar: Sidecar | null, env: Readonly<Record<string, string>> = {}) {
    const command = [process.execPath, join(import.meta.dirname, "worker.ts"), JSON.stringify(workload)];
    super(command, sidecar === null ? "" : `http://127.0.0.1:${sidecar.ports.api}`, env);
    this.sidecar = sidecar;
  }

  get starts(): readonly Start[] {
    return (this.output.match(/^\{"job".*\}$/gmu) ?? []).map((line) => JSON.parse(line) as Start);
  }
}

async function until<T>(what: string, find: () => T | undefined): Promise<T> {
  for (const endMs = performance.now() + 3 * MINUTE_MS; performance.now() < endMs; await delay(100)) {
    const found = find();
    if (found !== undefined) return found;
  }
  throw new Error(`timed out waiting for ${what}`);
}

async function startReplica(workload: Workload, sidecar: Sidecar | null): Promise<Replica> {
  const replica = new Replica(workload, sidecar);
  await until(`a replica of ${workload.name}`, () => (replica.output.includes("ready") ? true : undefined));
  return replica;
}

/** They start one after another, because the first one creates pg-boss's tables. */
async function startReplicas(workload: Workload, group: LocalGroup | null): Promise<Replica[]> {
  const replicas: Replica[] = [];
  for (const sidecar of group?.members ?? [null, null, null]) replicas.push(await startReplica(workload, sidecar));
  return replicas;
}

function stop(replicas: readonly Replica[]): void {
  for (const replica of replicas) replica.kill("SIGKILL");
}

const nextMinute = (marginMs: number): number => Math.ceil((Date.now() + marginMs) / MINUTE_MS) * MINUTE_MS;
const cronAt = (timeMs: number): string =>
  `${new Date(timeMs).getUTCMinutes()} ${new Date(timeMs).getUTCHours()} * * *`;

async function measureDelays(label: string, workload: Workload, group: LocalGroup | null): Promise<Row> {
  const replicas = await startReplicas(workload, group);
  const firstAt = nextMinute(0);
  await delay(firstAt + minutes * MINUTE_MS - 1_000 - Date.now());
  stop(replicas);

  const starts = replicas.flatMap((replica) => replica.starts).filter(({ atMs }) => atMs >= firstAt);
  const delays = starts.map(({ atMs }) => atMs % MINUTE_MS);
  return rowOf(`${label}: due time to start, ten jobs`, delays, "ms", "");
}

/** The callers ask again a second after each run. By then, the wall clocks are just before the next minute. */
async function measureSingleJob(label: string, main: string, file: string): Promise<Row> {
  const env = { NODE_OPTIONS: `--import=${import.meta.resolve("./advanced-clock.ts")}`, CLOCK_OFFSET_FILE: file };
  let offsetMs = 0;
  const advance = (leftMs: number): void => {
    offsetMs += (2 * MINUTE_MS - leftMs - ((Date.now() + offsetMs) % MINUTE_MS)) % MINUTE_MS;
    writeFileSync(file, String(offsetMs));
  };
  writeFileSync(file, "0");

  const measure = async (group: LocalGroup): Promise<Row> => {
    const replicas = group.members.map(
      (sidecar) => new Replica({ name: "single", jobs: 1, cron: MINUTELY }, sidecar, env),
    );
    const starts = (): readonly Start[] => replicas.flatMap((replica) => replica.starts);
    for (let run = 1; run <= Number(flags.runs); run += 1) {
      await until("a run", () => starts().length >= run || undefined);
      await delay(200);
      advance(1_500);
    }
    stop(replicas);
    const delays = starts().map(({ atMs }) => atMs % MINUTE_MS);
    return rowOf(`${label}: due time to start, one job`, delays, "ms", "p99 100 ms");
  };
  return withGroup(measure, { env, main });
}

/** Three replicas of an endless job. */
class Restarts {
  readonly #workload: Workload;
  readonly #group: LocalGroup | null;
  #replicas: readonly Replica[];

  constructor(workload: Workload, group: LocalGroup | null, replicas: readonly Replica[]) {
    this.#workload = workload;
    this.#group = group;
    this.#replicas = replicas;
  }

  static async start(workload: Workload, group: LocalGroup | null): Promise<Restarts> {
    return new Restarts(workload, group, await startReplicas(workload, group));
  }

  /** Resolves at a random time in the current run. */
  async untilRunning(): Promise<Replica> {
    const runner = await this.findRunner();
    await delay(3_000 + 4_000 * Math.random());
    return runner;
  }

  /** Returns the seconds until another replica starts the job, and replaces whatever it has killed. */
  async kill(runner: Replica, withSidecar: boolean): Promise<number> {
    const victim = withSidecar ? runner.sidecar : null;
    const killedAt = Date.now();
    runner.kill("SIGKILL");
    await victim?.crash();
    this.#replicas = this.#replicas.filter((replica) => replica !== runner);
    const { atMs } = present((await this.findRunner()).starts[0], "the runner has started the job");

    const sidecar =
      victim === null || this.#group === null ? runner.sidecar : await this.#group.startMember(victim.name);
    this.#replicas = [...this.#replicas, await startReplica(this.#workload, sidecar)];
    return (atMs - killedAt) / 1_000;
  }

  stop(): void {
    stop(this.#replicas);
  }

  findRunner(): Promise<Replica> {
    return until("a run", () => this.#replicas.find(({ starts }) => starts.length > 0));
  }
}

/** On tenure, every second kill also takes the sidecar. pg-boss has no sidecar, so both cases are the same. */
async function measureRestarts(label: string, workload: Workload, group: LocalGroup | null): Promise<Row[]> {
  const restarts = await Restarts.start(workload, group);
  const seconds = { process: [] as number[], pod: [] as number[] };

  for (let kill = 0; kill < (group === null ? 1 : 2) * kills; kill += 1) {
    const runner = await restarts.untilRunning();
    // The replacement's start must not compete with the runs whose delay is being measured.
    while ((Date.now() + 18_000) % MINUTE_MS < 20_000) await delay(700);

    const withSidecar = group !== null && kill % 2 === 1;
    seconds[withSidecar ? "pod" : "process"].push(await restarts.kill(runner, withSidecar));
  }

  restarts.stop();
  const killed = rowOf(`${label}: process killed`, seconds.process, "s", group === null ? "" : "7 s");
  return group === null ? [killed] : [killed, rowOf(`${label}: pod killed`, seconds.pod, "s", "13 s")];
}

/** The death of the leader's pod adds a failover. That pod starts most runs, so the benchmark assigns the roles. */
async function measurePodDeaths(label: string, workload: Workload, group: LocalGroup | null): Promise<Row[]> {
  const restarts = await Restarts.start(workload, group);
  const rows: Row[] = [];

  for (const role of group === null ? ["pod"] : ["follower's pod", "leader's pod"]) {
    const seconds: number[] = [];
    for (let kill = 0; kill < kills; kill += 1) {
      const { sidecar } = await restarts.findRunner();
      if (group !== null && sidecar !== null) await assignRole(group, sidecar, role === "leader's pod");
      seconds.push(await restarts.kill(await restarts.untilRunning(), true));
    }
    rows.push(rowOf(`${label}: ${role} killed`, seconds, "s", ""));
  }

  restarts.stop();
  return rows;
}

async function assignRole(group: LocalGroup, sidecar: Sidecar, leads: boolean): Promise<void> {
  await group.untilFormed();
  if (((await group.holder()) === sidecar) === leads) return;
  const { status, text } = await sidecar.request("POST", "/cluster/transfer", {
    body: leads ? { to: sidecar.name } : {},
  });
  if (status !== 200) throw new Error(`the transfer has failed: ${text}`);
}

/** Returns the mean CPU usage of a pod's sidecar and application, in millicores. */
async function measureIdle(jobs: number, group: LocalGroup): Promise<number> {
  const replicas = await startReplicas({ name: "waiting", jobs, cron: "0 0 29 2 *" }, group);
  const pids = replicas.flatMap(({ pid = 0, sidecar }) => [pid, sidecar?.child.pid ?? 0]);
  const totalMs = (): number => pids.reduce((sum, pid) => sum + cpuMs(pid), 0);

  await delay(WARM_UP_MS);
  const beforeMs = totalMs();
  await delay(2 * MINUTE_MS);
  const usedMs = totalMs() - beforeMs;
  stop(replicas);
  return (1_000 * usedMs) / (2 * MINUTE_MS) / replicas.length;
}

async function measureBurst(group: LocalGroup): Promise<Row[]> {
  const jobs = 1_000;
  const dueAt = nextMinute(15_000);
  const { token } = await (await group.holder()).leader();
  const replicas = await startReplicas({ name: "burst", jobs, cron: cronAt(dueAt) }, group);
  await delay(dueAt + 15_000 - Date.now());
  stop(replicas);

  const starts = replicas.flatMap((replica) => replica.starts);
  const isKept = (await (await group.holder()).leader()).token === token;
  const result = `${new Set(starts.map(({ job }) => job)).size} jobs, lease ${isKept ? "kept" : "lost"}`;
  const delays = starts.map(({ atMs }) => atMs - dueAt);
  return [rowOf("tenure: 1,000 due together", delays, "ms", ""), scalarRow("", result, "lease kept")];
}

type BossOf = (database: string, isFast: boolean) => Promise<Pick<Workload, "boss">>;

function endlessJob(): Workload {
  return { name: "endless", jobs: 1, cron: cronAt(nextMinute(30_000)), isEndless: true };
}

async function comparePodDeaths(bossOf: BossOf): Promise<Row[]> {
  const boss = await bossOf("endless", true);
  const endless = endlessJob();
  const rows = await Promise.all([
    withGroup((group) => measurePodDeaths("tenure, default lease", endless, group)),
    withGroup((group) => measurePodDeaths("tenure, lease of 5 s", endless, group), {
      env: { TENURE_LEASE_DURATION: "5s" },
    }),
    measurePodDeaths("pg-boss, fast", { ...endless, ...boss }, null),
  ]);
  return rows.flat();
}

async function measureSideBySide(bossOf: BossOf): Promise<Row[]> {
  const timed = { name: "timed", jobs: TIMED_JOBS, cron: MINUTELY };
  const endless = endlessJob();
  const fast = await bossOf("fast", true);
  const usual = await bossOf("usual", false);
  const restarting = await bossOf("endless", true);
  const idle = Promise.all([0, 100].map((jobs) => withGroup((group) => measureIdle(jobs, group))));

  const rows = await Promise.all([
    withGroup((group) => measureDelays("tenure", timed, group)),
    measureDelays("pg-boss, fast", { ...timed, ...fast }, null),
    measureDelays("pg-boss, default", { ...timed, ...usual }, null),
    withGroup((group) => measureRestarts("tenure", endless, group)),
    measureRestarts("pg-boss, fast", { ...endless, ...restarting }, null),
  ]);
  const [without = 0, waiting = 0] = await idle;
  const cost = `${without.toFixed(1)} to ${waiting.toFixed(1)} millicores`;
  return [...rows.flat(), scalarRow("tenure: a pod with 0 and 100 schedules", cost, "5 more")];
}

async function besidePgBoss(directory: string, measure: (bossOf: BossOf) => Promise<Row[]>): Promise<void> {
  cpSync(join(import.meta.dirname, "package.json"), join(directory, "package.json"));
  execFileSync("npm", ["install", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"], {
    cwd: directory,
  });
  const postgres = await Postgres.start("fsync=on", "max_connections=200");
  const bossOf: BossOf = async (database, isFast) => {
    await postgres.query(`CREATE DATABASE ${database}`);
    return { boss: { directory, url: postgres.url.replace(/\/\w*$/u, `/${database}`), isFast } };
  };

  try {
    console.log(renderTable(await measure(bossOf)));
  } finally {
    await postgres.stop();
  }
}

async function compareSingleJob(file: string): Promise<void> {
  const rows = [await measureSingleJob("tenure", MAIN, file)];
  if (flags.baseline !== undefined) rows.push(await measureSingleJob("baseline", flags.baseline, file));
  console.log(renderTable(rows));
}

const directory = await createTemporaryDirectory();
try {
  if (flags["single-job"]) await compareSingleJob(join(directory.path, "offset"));
  else if (flags["pod-deaths"]) await besidePgBoss(directory.path, comparePodDeaths);
  else {
    await besidePgBoss(directory.path, measureSideBySide);
    console.log(renderTable(await withGroup(measureBurst)));
  }
} finally {
  await directory.remove();
}
