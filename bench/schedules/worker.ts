/**
 * One replica of an application with scheduled jobs, on tenure or on pg-boss. Its argument is a `Workload` in JSON. It
 * prints "ready", and then a `Start` in JSON for each run.
 */
import { createRequire } from "node:module";
import { schedule } from "../../clients/typescript/src/index.ts";

export interface Workload {
  readonly name: string;
  readonly jobs: number;
  readonly cron: string;
  /** The run never ends, and is retried after its process has been killed. */
  readonly isEndless?: boolean;
  /** Without it, the jobs run on tenure. */
  readonly boss?: { readonly directory: string; readonly url: string; readonly isFast: boolean };
}

export interface Start {
  readonly job: string;
  readonly atMs: number;
}

/** The part of pg-boss's interface that is used here. The package is installed only for this benchmark. */
interface Boss {
  start(): Promise<unknown>;
  createQueue(name: string, options: object): Promise<unknown>;
  schedule(name: string, cron: string): Promise<unknown>;
  work(name: string, options: object, handler: () => Promise<void>): Promise<unknown>;
}

const ATTEMPTS = 100;
/** The shortest intervals that pg-boss accepts. */
const FAST = {
  boss: {
    useListenNotify: true,
    cronMonitorIntervalSeconds: 1,
    superviseIntervalSeconds: 1,
    monitorIntervalSeconds: 1,
  },
  queue: { notify: true, heartbeatSeconds: 10 },
  work: { pollingIntervalSeconds: 0.5, notifyPollingIntervalSeconds: 0.5 },
};

const { name, jobs, cron, isEndless = false, boss } = JSON.parse(process.argv[2] ?? "") as Workload;
const names = Array.from({ length: jobs }, (_, at) => `${name}-${at}`);

async function work(job: string): Promise<void> {
  const start: Start = { job, atMs: Date.now() };
  console.log(JSON.stringify(start));
  if (isEndless) await new Promise(() => {});
}

if (boss === undefined) {
  for (const job of names) void schedule(job, cron, () => work(job), { attempts: isEndless ? ATTEMPTS : 1 });
} else {
  const { PgBoss } = createRequire(`${boss.directory}/`)("pg-boss") as { PgBoss: new (options: object) => Boss };
  const settings = boss.isFast ? FAST : { boss: {}, queue: {}, work: {} };
  const client = new PgBoss({ connectionString: boss.url, ...settings.boss });
  await client.start();
  for (const job of names) {
    await client.createQueue(job, { ...settings.queue, ...(isEndless && { retryLimit: ATTEMPTS }) });
    await client.schedule(job, cron);
    await client.work(job, settings.work, () => work(job));
  }
}

console.log("ready");
// A process without schedules is the baseline for the idle cost.
setInterval(() => {}, 3_600_000);
