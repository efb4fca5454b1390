/**
 * The named-lock part of the application: contenders for the locks of workload-plan.ts, one share of the partitioned
 * set, and bursts on request. Each holder reports its claim and writes to the fenced store. Durations scale with the
 * lease duration.
 */
import { setTimeout as delay } from "node:timers/promises";
import { machineMs } from "../../demo/machine-clock.ts";
import { ClientDriver } from "./client-driver.ts";
import { type DeadlineOf, HttpDriver } from "./http-driver.ts";
import type { GiveUp, Grant, LockDriver } from "./lock-driver.ts";
import { recordStop, scheduleStaleWrite, sendReport, sendWrite } from "./application-channel.ts";
import { burstNames, CLOCK_DRIFT, NAMED_LOCKS, type Outcome, SHARED_SET } from "./workload-plan.ts";

const WRITE_MS = 100;
/** Hundreds of holders that wrote as often as the others would overload the test bed. */
const BURST_WRITE_MS = 500;

export interface WorkloadOptions {
  /** A loopback port that leads to the sidecar, also after the sidecar has restarted. */
  readonly port: number;
  readonly leaseMs: number;
  readonly partitions: number;
  /** The rate of the sidecar's clock, or null if the sidecar uses the same clock as this process. */
  readonly rate: number | null;
  readonly deadlineOf: DeadlineOf;
}

export class Workload {
  readonly #options: WorkloadOptions;
  #clients = 0;

  constructor(options: WorkloadOptions) {
    this.#options = options;
  }

  /** Never resolves. An unexpected error ends the application, which fails the run. */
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
      this.#preferredDriver().share(SHARED_SET, this.#options.partitions, (grant) =>
        this.#use(grant, this.#randomMs(1, 20)),
      ),
    ]);
  }

  /** Always uses the TypeScript client, because only a session delivers hundreds of requests in one read. */
  async burst(size: number, holdMs: number): Promise<void> {
    const { port, rate } = this.#options;
    const driver = new ClientDriver(port, this.#nextClient("burst"));
    const startedMs = machineMs();
    // The client assumes that the sidecar's clock runs at its own rate. A fast sidecar's TTL passes sooner than that.
    // Every TTL counts from a time after the start of the burst, so scaling from the start is conservative.
    const onSidecarClock = (grant: Grant): Grant => ({
      ...grant,
      status: async () => {
        const { untilMs, wanted } = await grant.status();
        return { untilMs: startedMs + (untilMs - startedMs) / Math.max(1, rate ?? 1), wanted };
      },
    });
    const work = (grant: Grant): Promise<void> => this.#use(onSidecarClock(grant), holdMs, { writeMs: BURST_WRITE_MS });
    await Promise.all(burstNames(size).map((lock) => driver.withLock(lock, work)));
  }

  async #repeat(minPause: number, maxPause: number, attempt: () => Promise<void>): Promise<never> {
    for (;;) {
      await attempt();
      await delay(this.#randomMs(minPause, maxPause));
    }
  }

  async #acquire(driver: LockDriver, lock: string, minHold: number, maxHold: number, giveUp?: GiveUp): Promise<void> {
    const outcome = await driver.acquire(lock, (grant) => this.#use(grant, this.#randomMs(minHold, maxHold)), giveUp);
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
    // A call with a shorter keep time than the last run would count as a changed schedule (J12).
    const keepMs = Math.round(0.7 * this.#options.leaseMs);
    const keepUntilMs = machineMs() + keepMs;
    const work = (grant: Grant): Promise<void> => this.#use(grant, this.#randomMs(0, 0.2), { keepUntilMs });
    const result = await this.#preferredDriver().tryAcquire(NAMED_LOCKS.job, keepMs, work);
    if (result === "refused") reportOutcome("try-refused");
  }

  /** Writes under a grant for `holdMs`, or until the grant ends. Resolves once the stop is on record. */
  async #use(grant: Grant, holdMs: number, { keepUntilMs = 0, writeMs = WRITE_MS } = {}): Promise<void> {
    const { lock, client, token } = grant;
    const holder = { lock, client, token };
    const endMs = machineMs() + holdMs;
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
      await delay(Math.min(writeMs, endMs - nowMs));
    }
    if (claim === null) return;
    const atMs = machineMs();
    // The keep time is measured on the clocks of sidecars, which may run fast.
    const keptUntilMs = atMs + Math.max(0, keepUntilMs - atMs) / (1 + CLOCK_DRIFT);
    await recordStop({ ...holder, atMs, keptUntilMs });
    reportOutcome(outcome === "released" && keptUntilMs > atMs ? "kept" : outcome);
    scheduleStaleWrite({ ...holder, untilMs: claim.untilMs });
  }

  /** Beside a faked clock, only the HTTP API gives the exact deadline. */
  #preferredDriver(): LockDriver {
    const { rate, port } = this.#options;
    return rate === null ? new ClientDriver(port, this.#nextClient("client")) : this.#httpDriver();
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
