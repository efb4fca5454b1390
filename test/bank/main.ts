/** The entry point of `npm run verify -- bank`, which runs the bank test at length and prints a Markdown table. */
import { parseArgs } from "node:util";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { type Audit, Bank, type BankOptions, IDLE_SECONDS, LEASE_MS, REDIS_TTL_MS } from "./bank.ts";
import { type Fault, faultAt, inject } from "./faults.ts";
import { buildPrograms } from "./programs.ts";
import { DATABASES, startDatabase, startRedis } from "./servers.ts";

const USAGE = `Usage: npm run verify -- bank [--faults N] [--banks N]

  --faults N  the number of faults under each lock (default: 1000)
  --banks N   the number of concurrent banks for each lock and database (default: 2)`;
const KINDS = ["pause", "partition", "kill", "roll"] as const;
const PROGRESS_MS = 30_000;

interface Result extends Audit {
  readonly faults: readonly Fault[];
  readonly hasFailed: boolean;
}

const { values } = parseArgs({
  options: {
    faults: { type: "string", default: "1000" },
    banks: { type: "string", default: "2" },
    help: { type: "boolean", default: false },
  },
});
const [faultCount, bankCount] = [Number(values.faults), Number(values.banks)];
if (values.help || ![faultCount, bankCount].every((count) => Number.isInteger(count) && count > 0)) {
  console.log(USAGE);
  process.exit(values.help ? 0 : 2);
}
// The exit handlers stop the child processes.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

const faultsPerBank = Math.ceil(faultCount / bankCount / DATABASES.length);
const injected = { fence: 0, redis: 0 };
/** Banks start one at a time, because starting all their processes at once would starve the first sidecars. */
let opening: Promise<unknown> = Promise.resolve();

async function run(options: BankOptions, ordinal: number): Promise<Result> {
  const bank = new Bank(options);
  const faults: Fault[] = [];
  let hasFailed = false;
  try {
    const opened = opening.then(() => bank.open());
    opening = opened.catch(() => undefined);
    await opened;
    while (faults.length < faultsPerBank) {
      const fault = faultAt(ordinal * faultsPerBank + faults.length, options.programs.length);
      await inject(bank, fault);
      faults.push(fault);
      injected[options.design === "redis" ? "redis" : "fence"] += 1;
    }
  } catch (error) {
    console.error(error);
    hasFailed = true;
  }
  await bank.close();
  return { faults, hasFailed, ...(await bank.audit()) };
}

function rowOf(lock: string, database: string, results: readonly Result[]): string {
  const faults = results.flatMap((result) => result.faults);
  const sum = (field: keyof Audit): number => results.reduce((total, result) => total + result[field], 0);
  const counts = [
    faults.length,
    ...KINDS.map((kind) => faults.filter((fault) => fault.kind === kind).length),
    results.filter(({ hasFailed }) => hasFailed).length,
    sum("acknowledged"),
    sum("lost"),
  ];
  return `| ${[lock, database, ...counts.map((count) => count.toLocaleString("en-US"))].join(" | ")} |`;
}

const directory = await createTemporaryDirectory();
const { all, python } = await buildPrograms(directory.path);
const databases = await Promise.all(DATABASES.map((name) => startDatabase(name)));
const redis = await startRedis();
const locks = [
  { title: "tenure with the fence", design: "fence", programs: all },
  { title: "Redis without a fence", design: "redis", programs: all.map(() => python), redisPort: redis.port },
] as const;
console.log(`Each row has ${bankCount} banks of ${all.length} pods, at REPEATABLE READ.
tenure: a lease of ${LEASE_MS} ms, an idle timeout of ${IDLE_SECONDS} s, and one worker in each language.
Redis: SET NX with an expiry of ${REDIS_TTL_MS} ms, and Python workers.\n`);

const startedMs = performance.now();
const progress = setInterval(() => console.error(`faults so far: ${JSON.stringify(injected)}`), PROGRESS_MS);
const rows = await Promise.all(
  locks.flatMap(({ title, ...lock }) =>
    databases.map(async (database) => {
      const runs = Array.from({ length: bankCount }, (_, ordinal) =>
        run({ ...lock, database, name: `${lock.design}_${database.name.toLowerCase()}_${ordinal}` }, ordinal),
      );
      const results = await Promise.all(runs);
      const isCorrect = results.every(({ hasFailed, lost }) => !hasFailed && (lost === 0 || lock.design === "redis"));
      if (!isCorrect) process.exitCode = 1;
      return rowOf(title, database.name, results);
    }),
  ),
);
clearInterval(progress);
console.log(`| Lock | Database | Faults | Pauses | Partitions | Kills | Rolls | Failed banks | Deposits | Lost |
| --- | --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |
${rows.join("\n")}

The run took ${Math.round((performance.now() - startedMs) / 1_000)} s.`);
await Promise.all([redis.stop(), directory.remove(), ...databases.map(({ server }) => server.stop())]);
