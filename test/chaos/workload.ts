/**
 * The named-lock part of the witness: contenders for the locks of workload-plan.ts, and one share of the partitioned
 * set. Each holder reports its claim and writes to the fenced store. Durations scale with the lease duration.
 */
import { setTimeout as delay } from "node:timers/promises";
import { machineMs } from "../../demo/machine-clock.ts";
import { ClientDriver } from "./client-driver.ts";
import { type DeadlineOf, HttpDriver } from "./http-driver.ts";
import type { GiveUp, Grant, LockDriver } from "./lock-driver.ts";
import { recordStop, scheduleStaleWrite, sendReport, sendWrite } from "./witness-channel.ts";
import { CLOCK_DRIFT, NAMED_LOCKS, type Outcome, SHARED_SET } from "./workload-plan.ts";

const WRITE_MS = 100;

export interface WorkloadOptions {
  /** A loopback port that leads to the sidecar, also after the sidecar has restarted. */
  readonly port: number;
  readonly leaseMs: number;
  readonly partitions: number;
  /** Whether the sidecar runs on the same monotonic clock as this process, which the TypeScript client requires. */
  readonly sharesClock: boolean;
  readonly deadlineOf: DeadlineOf;
}

export class Workload {
  readonly #options: WorkloadOptions;
  #clients = 0;

  constructor(options: WorkloadOptions) {
    this.#options = options;
  }

  /** Never resolves. An unexpected error ends the witness, which fails the run. */
  async run(): Promise<void> {
    const { queue, long, impatient } = NAMED_LOCKS;
    // The client allows one `run` per lock and process, so a second contender for the same lock uses HTTP.
    await Promise.all([
      this.#repeat(0.1, 0.5, () => this.#acquire(this.#preferredDriver(), queue, 0, 0.3)),
      this.#repeat(0.1, 0.5, () => this.#acquire(this.#httpDriver(), queue, 0, 0.3)),
      this.#repeat(0, 0.1, () => this.#acquire(this.#preferredDriver(), long, 1, 4)),
      this.#repeat(0.1, 0.5, () => this.#acquire(this.#httpDriver(), impatient, 0.2, 0.6)),
      this.#repeat(1, 3, () => this.#waitImpatiently()),
      this.#repeat(0.2, 0.8, () => this.#tryJob()),
      this.#preferredDriver().share(SHARED_SET, this.#options.partitions, (grant) => this.#use(grant, 1, 20)),
    ]);
  }

  async #repeat(minPause: number, maxPause: number, attempt: () => Promise<void>): Promise<never> {
    for (;;) {
      await attempt();
      await delay(this.#randomMs(minPause, maxPause));
    }
  }

  async #acquire(driver: LockDriver, lock: string, minHold: number, maxHold: number, giveUp?: GiveUp): Promise<void> {
    const outcome = await driver.acquire(lock, (grant) => this.#use(grant, minHold, maxHold), giveUp);
    if (outcome !== null) reportOutcome(outcome);
  }

  async #waitImpatiently(): Promise<void> {
    for (const outcome of ["timed-out", "disconnected"] as const) {
      const driver = outcome === "timed-out" ? this.#httpDriver() : this.#preferredDriver();
      await this.#acquire(driver, NAMED_LOCKS.impatient, 0, 0.1, { afterMs: this.#randomMs(0.02, 0.3), outcome });
      await delay(this.#randomMs(0, 2));
    }
  }

  async #tryJob(): Promise<void> {
    const keepMs = Math.round(this.#randomMs(0.4, 1));
    const keepUntilMs = machineMs() + keepMs;
    const work = (grant: Grant): Promise<void> => this.#use(grant, 0, 0.2, keepUntilMs);
    const result = await this.#preferredDriver().tryAcquire(NAMED_LOCKS.job, keepMs, work);
    if (result === "refused") reportOutcome("try-refused");
  }

  /** Writes under a grant for a random time, or until the grant ends. Resolves once the stop is on record. */
  async #use(grant: Grant, minHold: number, maxHold: number, keepUntilMs = 0): Promise<void> {
    const { lock, client, token } = grant;
    const holder = { lock, client, token };
    const endMs = machineMs() + this.#randomMs(minHold, maxHold);
    let claim: { readonly fromMs: number; readonly untilMs: number } | null = null;
    let outcome: Outcome = "lost";
    for (;;) {
      const { untilMs, wanted } = await grant.status();
      const nowMs = machineMs();
      if (nowMs >= untilMs) break;
      const fromMs: number = claim?.fromMs ?? nowMs;
      claim = { fromMs, untilMs };
      sendReport({ report: "claim", ...holder, ...claim });
      sendWrite({ ...holder, untilMs });
      if (wanted || nowMs >= endMs) {
        outcome = wanted ? "requested-back" : "released";
        break;
      }
      await delay(Math.min(WRITE_MS, endMs - nowMs));
    }
    if (claim === null) return;
    const atMs = machineMs();
    // The keep time is measured on the clocks of sidecars, which may run fast.
    const keptUntilMs = atMs + Math.max(0, keepUntilMs - atMs) / (1 + CLOCK_DRIFT);
    await recordStop({ ...holder, atMs, keptUntilMs });
    reportOutcome(outcome === "released" && keptUntilMs > atMs ? "kept" : outcome);
    scheduleStaleWrite({ ...holder, untilMs: claim.untilMs });
  }

  #preferredDriver(): LockDriver {
    const { sharesClock, port } = this.#options;
    return sharesClock ? new ClientDriver(port, this.#nextClient("client")) : this.#httpDriver();
  }

  #httpDriver(): LockDriver {
    return new HttpDriver(this.#options.port, this.#nextClient("http"), this.#options.deadlineOf);
  }

  /** Every attempt is a new client, so the oracle also detects two holders within one pod. */
  #nextClient(driver: string): string {
    this.#clients += 1;
    return `${driver}-${process.pid}-${this.#clients}`;
  }

  /** Between `min` and `max` lease durations. */
  #randomMs(min: number, max: number): number {
    return (min + Math.random() * (max - min)) * this.#options.leaseMs;
  }
}

function reportOutcome(outcome: Outcome): void {
  sendReport({ report: "outcome", outcome });
}
