/**
 * Tests the recipe in docs/guides/scheduled-jobs.md. Three pods repeatedly start the same job against a real
 * PostgreSQL server. One is paused between checking the lock and writing, the next is killed during a transaction, and
 * another is paused during one. Each invoice must be written once. Without the fence, the first pause
 * causes a duplicate.
 */
import { expect, it, onTestFailed, onTestFinished, type TestContext } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import type { LocalGroup } from "../support/local-group.ts";
import { startGroup } from "../support/process-test.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import { InvoicePod, SCHEMA } from "./support/invoice-pod.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";
import { installPython, pythonWith } from "../../scripts/python.ts";
import { DATABASE_PACKAGES } from "./support/python-packages.ts";

const CUSTOMERS = ["a", "b", "c"];

class Jobs {
  readonly #group: LocalGroup;
  readonly #postgres: Postgres;
  readonly #env: Readonly<Record<string, string>>;
  readonly #pods: InvoicePod[] = [];

  private constructor(group: LocalGroup, postgres: Postgres, env: Readonly<Record<string, string>>) {
    this.#group = group;
    this.#postgres = postgres;
    this.#env = env;
    onTestFinished(() => this.#pods.forEach((pod) => pod.signal("SIGKILL")));
    onTestFailed(() => console.error(this.#pods.map(({ output }) => output).join("\n---\n")));
  }

  /** Starts a database and three pods. */
  static async start({ skip, task }: TestContext, env: Readonly<Record<string, string>> = {}): Promise<Jobs> {
    const missing = missingPostgres() ?? missingProgram(["python3"]) ?? (await installPython(DATABASE_PACKAGES));
    if (missing !== null) return skip(missing);
    const postgres = await Postgres.start();
    onTestFinished(() => postgres.stop());
    const group = await startGroup({ size: 3, env: { TENURE_APPLICATION_TIMEOUT: "1s" } });
    const customers = `INSERT INTO customer VALUES ${CUSTOMERS.map((name) => `('${name}')`).join()}`;
    await postgres.query(`${SCHEMA} ${customers}`);
    const jobs = new Jobs(group, postgres, { LOCK: task.name, DATABASE: postgres.connectionString, ...env });
    for (const name of group.names) jobs.startPod(name);
    return jobs;
  }

  startPod(name: string): void {
    const url = `http://127.0.0.1:${this.#group.member(name).ports.api}`;
    this.#pods.push(new InvoicePod(pythonWith(DATABASE_PACKAGES), { ...this.#env, TENURE_URL: url }));
  }

  /** Waits for the pod that is about to write this invoice. */
  pendingInvoice(invoice: string, not: InvoicePod | null = null): Promise<InvoicePod> {
    const find = (): InvoicePod | null =>
      this.#pods.find((pod) => pod !== not && pod.pendingInvoice === invoice) ?? null;
    return this.#group.until(`a pod to write ${invoice}`, find);
  }

  /**
   * Pauses a pod just before this write, lets another pod write the invoice, then resumes the first until its job ends.
   */
  async pauseBefore(invoice: string): Promise<void> {
    const late = await this.pendingInvoice(invoice);
    late.signal("SIGSTOP");
    (await this.pendingInvoice(invoice, late)).proceed();
    await this.#waitForRow("the invoice", "SELECT 1 FROM invoice");
    late.proceed();
    await this.resume(late);
  }

  /** Sends the signal to a pod that has issued this write but has not committed it. */
  async signalDuringWrite(invoice: string, signal: "SIGKILL" | "SIGSTOP"): Promise<InvoicePod> {
    const pod = await this.pendingInvoice(invoice);
    const unblock = await this.#postgres.block("invoice");
    pod.proceed();
    await this.#waitForRow("the write to block", "SELECT 1 FROM pg_locks WHERE NOT granted");
    pod.signal(signal);
    unblock();
    return pod;
  }

  async resume(pod: InvoicePod): Promise<void> {
    const { ended } = pod;
    pod.signal("SIGCONT");
    await this.#group.until("the job to end", () => (pod.ended > ended ? true : null));
  }

  /** Returns each invoice with the number of times that it was written. */
  async written(): Promise<readonly string[]> {
    const counted = "SELECT month, customer, count(*) FROM invoice GROUP BY 1, 2 ORDER BY 1, 2";
    return (await this.#postgres.query(counted)).split("\n");
  }

  async #waitForRow(what: string, query: string): Promise<void> {
    await this.#group.until(what, async () => (await this.#postgres.query(query)) || null);
  }
}

it("a fenced job writes each invoice once", async (context) => {
  const jobs = await Jobs.start(context);
  checkSafetyAtEnd(async () => {
    const repeated = (await jobs.written()).filter((row) => row !== "" && !row.endsWith("|1"));
    return repeated.map((row) => `an invoice was written more than once: ${row}`);
  });
  await jobs.pauseBefore("a 2026-01");
  await jobs.signalDuringWrite("b 2026-01", "SIGKILL");
  jobs.startPod("app-0");
  const paused = await jobs.signalDuringWrite("b 2026-01", "SIGSTOP");
  for (const invoice of ["b 2026-01", "c 2026-01", "a 2026-02", "b 2026-02", "c 2026-02"]) {
    (await jobs.pendingInvoice(invoice, paused)).proceed();
  }
  await jobs.resume(paused);
  const all = ["2026-01", "2026-02"].flatMap((month) => CUSTOMERS.map((name) => `${month}|${name}|1`));
  expect(await jobs.written()).toEqual(all);
});

it("a paused job without the fence writes a duplicate invoice", async (context) => {
  const jobs = await Jobs.start(context, { WITHOUT_FENCE: "true" });
  await jobs.pauseBefore("a 2026-01");
  expect(await jobs.written()).toEqual(["2026-01|a|2"]);
});
