/**
 * The gate's end-to-end test: sidecars with TLS and default settings, every client library, and the fence on
 * PostgreSQL. Its verdict does not depend on speed, because each step waits for a condition, a lock may be lost at any
 * time, and only the ledger is judged.
 */
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { missingPostgres } from "../process/support/postgres.ts";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { Bank, type Design } from "./bank.ts";
import { type Fault, inject } from "./faults.ts";
import { buildWorkers, type Program, type Workers } from "./programs.ts";
import { type Database, startDatabase } from "./servers.ts";

/** The holder reads the balance, and stays paused until a successor has changed it. */
const STALE_READ: Fault = { kind: "pause", pod: 0, deposit: 2, point: "read", request: 0, overlaps: false };
/** The holder begins a transaction only after a successor has made a deposit. */
const LATE_START: Fault = { ...STALE_READ, point: "locked" };

/** Each wait has its own limit, and a slow machine may need longer for all of them than a test may usually take. */
const UNLIMITED = { timeout: 0 };

const missing = missingPostgres() ?? missingProgram(["go", "javac", "mvn", "python3"]);

describe.skipIf(missing !== null)(`a bank with default settings${missing === null ? "" : ` (${missing})`}`, () => {
  let database: Database;
  let workers: Workers;

  beforeAll(async () => {
    const directory = await createTemporaryDirectory();
    workers = await buildWorkers(directory.path);
    database = await startDatabase("PostgreSQL");
    return () => Promise.all([database.server.stop(), directory.remove()]);
  });

  async function open(design: Design, programs: readonly Program[]): Promise<Bank> {
    const bank = new Bank({ name: design.replace(" ", "_"), design, database, programs, hasDefaults: true });
    onTestFinished(() => bank.close());
    await bank.open();
    return bank;
  }

  it("keeps every deposit when each library's holder is paused, and when one is killed", UNLIMITED, async () => {
    const bank = await open("fence", workers);
    const pauses = workers.map((_, pod) => ({ ...STALE_READ, pod }));
    for (const fault of [...pauses, LATE_START, { ...STALE_READ, kind: "kill" } as const]) {
      await inject(bank, fault);
      expect((await bank.audit()).lost, `lost deposits after ${JSON.stringify(fault)}`).toBe(0);
    }
  });

  it("loses a deposit in the same pause without the fence", async () => {
    const [python] = workers;
    const bank = await open("no fence", [python, python, python]);
    await inject(bank, STALE_READ);
    expect((await bank.audit()).lost).toBeGreaterThan(0);
  });
});
