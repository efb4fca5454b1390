/** A sample of the bank test: the fence loses no deposit, and each flawed design does. */
import { afterAll, beforeAll, describe, expect, it, type TestContext } from "vitest";
import { missingMariaDb } from "../process/support/mariadb.ts";
import { missingPostgres } from "../process/support/postgres.ts";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { assertSafety } from "../support/violation.ts";
import { Bank, type BankOptions } from "./bank.ts";
import { type Fault, faultAt, inject } from "./faults.ts";
import { buildPrograms, buildSpringBoot, type Programs } from "./programs.ts";
import { type Database, DATABASES, startDatabase, startRedis } from "./servers.ts";
import { POINTS } from "./worker-process.ts";

/** The two databases continue one schedule, so that each language is paused at every point. */
const FAULTS_PER_DATABASE = 16;
/** On a busy machine, a successor may start its transaction too late to overlap. */
const MAX_OVERLAPS = 10;
const OVERLAP: Fault = { kind: "pause", pod: 0, deposit: 2, point: "read", request: 0, overlaps: true };
/** The former holder begins a transaction after its successor has made a deposit. */
const LATE: Fault = { ...OVERLAP, point: "locked", overlaps: false };

const missing =
  missingPostgres() ?? missingMariaDb() ?? missingProgram(["go", "javac", "mvn", "python3", "redis-server"]);

it("schedules every variant of a pause at every point, and every other fault, for every pod", () => {
  const faults = Array.from({ length: 250 }, (_, index) => faultAt(index, 4));
  const pauses = faults.filter(({ kind, request }) => kind === "pause" && request === 0);
  expect(new Set(pauses.map((fault) => JSON.stringify(fault))).size).toBe(4 * POINTS.length * 2 * 2);
  expect(new Set(faults.map(({ pod, kind }) => `${pod} ${kind}`)).size).toBe(4 * 4);
  expect(new Set(faults.map(({ pod, request }) => `${pod} ${request}`)).size).toBe(4 * 7);
});

describe.skipIf(missing !== null)(`the bank${missing === null ? "" : ` (${missing})`}`, () => {
  const databases = new Map<string, Database>();
  let programs: Programs;

  beforeAll(async () => {
    const directory = await createTemporaryDirectory();
    programs = await buildPrograms(directory.path);
    await Promise.all(DATABASES.map(async (name) => databases.set(name, await startDatabase(name))));
    return () => directory.remove();
  });
  afterAll(() => Promise.all([...databases.values()].map(({ server }) => server.stop())));

  /** A fenced bank is audited when its test ends, even if a wait has timed out. */
  async function open(context: TestContext, on: string, options: Omit<BankOptions, "database">): Promise<Bank> {
    const database = databases.get(on);
    if (database === undefined) throw new Error(`${on} is not running`);
    const bank = new Bank({ ...options, database });
    context.onTestFinished(() => bank.close());
    await bank.open();
    if (options.design === "fence") {
      context.onTestFinished(async () => {
        const { lost } = await bank.audit();
        assertSafety(() => expect(lost, "lost deposits").toBe(0));
      });
    }
    return bank;
  }

  it.concurrent.for(DATABASES)("keeps every deposit with the fence on %s", async (database, context) => {
    const bank = await open(context, database, { name: "fenced", design: "fence", programs: programs.all });
    // Each language also gets the fault under which the flawed designs lose a deposit.
    const first = DATABASES.indexOf(database) * FAULTS_PER_DATABASE;
    const scheduled = Array.from({ length: FAULTS_PER_DATABASE }, (_, index) => faultAt(first + index, 4));
    const overlaps = bank.pods.map((_, pod) => ({ ...OVERLAP, pod }));
    for (const fault of [...overlaps, ...scheduled]) await inject(bank, fault);
    expect(bank.journal.acknowledged.length).toBeGreaterThan(4 * FAULTS_PER_DATABASE);
  });

  it.for(["no fence", "check at the write", "claim in the first transaction", "redis"] as const)(
    "loses a deposit with the design: %s",
    async (design, context) => {
      const redis = design === "redis" ? await startRedis() : null;
      context.onTestFinished(() => redis?.stop());
      const bank = await open(context, "PostgreSQL", {
        name: design.replaceAll(" ", "_"),
        design,
        programs: [programs.python, programs.python, programs.python],
        ...(redis === null ? {} : { redisPort: redis.port }),
      });
      let lost = 0;
      for (let count = 0; count < MAX_OVERLAPS && lost === 0; count += 1) {
        await inject(bank, OVERLAP);
        ({ lost } = await bank.audit());
      }
      expect(lost).toBeGreaterThan(0);
    },
  );

  it.concurrent("keeps every deposit and transfer of frameworks that call the function", async (context) => {
    const bank = await open(context, "PostgreSQL", {
      name: "billing",
      design: "fence",
      workers: "frameworks",
      programs: [...programs.frameworks, programs.python],
    });
    for (const pod of bank.pods.keys()) await inject(bank, { ...OVERLAP, pod });
    for (const pod of programs.frameworks.keys()) await inject(bank, { ...LATE, pod });
    for (const { language } of programs.frameworks) {
      expect(bank.journal.errors).toContainEqual(expect.stringMatching(`^${language}: .* is superseded by`));
    }
  });

  it.concurrent("keeps every deposit of the last release's libraries beside the current ones", async (context) => {
    const bank = await open(context, "PostgreSQL", {
      name: "mixed",
      design: "fence",
      programs: [...programs.released, programs.python],
    });
    for (const fault of [OVERLAP, LATE]) {
      for (const pod of bank.pods.keys()) await inject(bank, { ...fault, pod });
    }
    expect(bank.journal.acknowledged.length).toBeGreaterThan(2 * bank.pods.length);
  });

  it.concurrent("keeps every deposit of pollers that call the function", async (context) => {
    const bank = await open(context, "PostgreSQL", {
      name: "polled",
      design: "fence",
      workers: "pollers",
      programs: [programs.poller, programs.poller, programs.poller],
    });
    for (const fault of [OVERLAP, LATE, { ...OVERLAP, kind: "partition" } as const]) {
      await inject(bank, { ...fault, pod: "first" });
    }
    expect(bank.journal.errors).toContainEqual(expect.stringContaining("is superseded by"));
  });

  it("keeps every deposit of a Spring Boot application", async (context) => {
    const workers = [await buildSpringBoot(["--spring.jpa.open-in-view=false"]), programs.python, programs.python];
    const bank = await open(context, "PostgreSQL", { name: "boot", design: "fence", programs: workers });
    for (const point of ["begun", "read", "written"] as const) await inject(bank, { ...OVERLAP, point });
    for (const fault of [{ ...OVERLAP, pod: 1 }, { ...OVERLAP, kind: "partition" } as const, LATE]) {
      await inject(bank, fault);
    }
    expect(bank.journal.errors).toContainEqual(expect.stringMatching(/^Spring Boot: .*SupersededException/u));
  });

  it("refuses a Spring Boot application with the default open-in-view", async (context) => {
    const workers = [await buildSpringBoot([]), programs.python, programs.python];
    const opening = open(context, "PostgreSQL", { name: "in_view", design: "fence", programs: workers });
    await expect(opening).rejects.toThrow("Set spring.jpa.open-in-view=false");
  });
});
