/**
 * Runs one campaign: creates a test bed, runs the rounds of a schedule, checks the history and prints a report. The
 * campaign stops at the first safety violation, and always cleans up.
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { machineMs } from "../../demo/machine-clock.ts";
import { messageOf } from "../../src/base/errors.ts";
import { type CampaignRequest, replayOf } from "./arguments.ts";
import { ResourceMonitor } from "./resource-monitor.ts";
import { saveArtifacts, type ReportInput, renderReport, skippedKinds } from "./report.ts";
import { Runner } from "./runner.ts";
import { provokeWrites } from "./executor.ts";
import { within } from "./wait.ts";
import { extraFaults, undecidedKinds } from "./effects.ts";
import { describe, type Round, roundsOf } from "./schedule.ts";
import { Testbed } from "./testbed.ts";
import { namedLockUsableMs, neverHadEffect, safetyOf, type Verdict, verdictOf } from "./verdict.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";

export interface CampaignResult {
  readonly passed: boolean;
  readonly interrupted: boolean;
  readonly verdict: Verdict;
}

const MS_PER_MINUTE = 60_000;
/** The subject of a campaign is expiry, so its leases are short and the heartbeat interval scales with them. */
const HEARTBEATS_PER_LEASE = 10;
const PROGRESS_MS = 10_000;
const RATE_TIMEOUT_MS = 15_000;
/** Far more than named locks need after any fault, so that only a lock that is stuck exceeds it. */
const WORKLOAD_TIMEOUT_LEASES = 30;
const WORKLOAD_POLL_MS = 100;

export async function runCampaign(
  request: CampaignRequest,
  bundle: string,
  signal: AbortSignal,
  print: (text: string) => void,
): Promise<CampaignResult> {
  const { seed, nodes, leaseMs, kinds, loopback, namedLocks, slowRate } = request;
  const testbed = await Testbed.create({
    seed,
    nodes,
    leaseMs,
    heartbeatMs: Math.round(leaseMs / HEARTBEATS_PER_LEASE),
    kinds,
    loopback,
    namedLocks,
    slowRate,
    bundle,
    print,
  });
  const monitor = new ResourceMonitor(testbed.pods);
  try {
    const formed = await within(WAIT_TIMEOUT_MS, () => signal.aborted || testbed.holder !== null);
    if (!formed) testbed.timeouts.push("no leader was elected after startup");
    monitor.start();
    return await new Campaign(request, testbed, monitor, signal, print).run();
  } finally {
    monitor.stop();
    await testbed.close();
  }
}

class Campaign {
  readonly #request: CampaignRequest;
  readonly #testbed: Testbed;
  readonly #monitor: ResourceMonitor;
  readonly #signal: AbortSignal;
  readonly #print: (text: string) => void;
  readonly #notes: string[] = [];
  readonly #runner: Runner;
  readonly #fromMs = machineMs();
  #lastProgressMs = 0;

  constructor(
    request: CampaignRequest,
    testbed: Testbed,
    monitor: ResourceMonitor,
    signal: AbortSignal,
    print: (text: string) => void,
  ) {
    this.#request = request;
    this.#testbed = testbed;
    this.#monitor = monitor;
    this.#signal = signal;
    this.#print = print;
    this.#runner = new Runner(testbed, (text) => void this.#notes.push(text));
  }

  async run(): Promise<CampaignResult> {
    // Locks must already be held when the first faults are injected.
    await this.#awaitNamedLocks("the start");
    const rounds = await this.#rounds();
    const isSafe = safetyOf(this.#testbed, this.#runner).length === 0;
    if (isSafe) await this.#awaitNamedLocks("the last fault was healed");
    const unexercised = isSafe ? await this.#awaitCoverage() : [];
    await this.#measureRates();
    const verdict = verdictOf(this.#testbed, this.#runner, this.#monitor, this.#fromMs, unexercised);
    const input: ReportInput = {
      testbed: this.#testbed,
      runner: this.#runner,
      monitor: this.#monitor,
      verdict,
      rounds,
      replay: replayOf(this.#request, rounds),
      notes: this.#notes,
    };
    this.#print(renderReport(input));
    for (const { kind, reason } of skippedKinds(this.#runner)) this.#print(`skipped ${kind}: ${reason}`);
    for (const kind of undecidedKinds(this.#runner.records, this.#runner.missed.keys())) {
      this.#print(`undecided ${kind}: it had no effect, but was injected too rarely to be judged`);
    }
    const passed = [verdict.safety, verdict.other, verdict.timeouts].every(({ length }) => length === 0);
    const directory = this.#request.out ?? (passed ? null : mkdtempSync(join(tmpdir(), "tenure-chaos-kept-")));
    if (directory !== null) {
      saveArtifacts(directory, input);
      this.#print(`saved in ${directory}: report.txt, rounds.txt, records.json, timeline.svg, logs`);
    }
    if (!passed) this.#print(`replay: ${input.replay}`);
    return { passed, interrupted: this.#signal.aborted, verdict };
  }

  /** Waits until every named lock has been acquired anew and every partition has a holder. */
  async #awaitNamedLocks(event: string): Promise<void> {
    const testbed = this.#testbed;
    const { workload } = testbed;
    if (workload === null) return;
    const sinceMs = machineMs();
    const usableMs = (pod: string): number => namedLockUsableMs(testbed, pod);
    const unavailable = await this.#awaitNone(() => workload.unavailable(sinceMs, machineMs(), usableMs));
    const tookMs = Math.round(machineMs() - sinceMs);
    if (unavailable.length > 0) testbed.timeouts.push(`${tookMs} ms after ${event}: ${unavailable.join(", ")}`);
    this.#notes.push(`waited ${tookMs} ms after ${event} for all named locks and partitions`);
  }

  /** A short run may need a few more seconds to cover the workload. Resolves with the parts that it did not cover. */
  #awaitCoverage(): Promise<readonly string[]> {
    return this.#awaitNone(() => this.#testbed.workload?.unexercised(this.#runner.records) ?? []);
  }

  /** Resolves with the problems that remain at the timeout. A run that is interrupted or already broken has none. */
  async #awaitNone(findProblems: () => readonly string[]): Promise<readonly string[]> {
    const timeoutMs = Math.max(WAIT_TIMEOUT_MS, WORKLOAD_TIMEOUT_LEASES * this.#request.leaseMs);
    let problems: readonly string[] = [];
    const isSettled = (): boolean => {
      problems = this.#signal.aborted || this.#testbed.hasFailed ? [] : findProblems();
      return problems.length === 0;
    };
    await within(timeoutMs, isSettled, WORKLOAD_POLL_MS);
    return problems;
  }

  /**
   * Measures each faked clock rate from the sidecar's log timestamps. Handovers are forced so that it logs. This fault
   * lasts for the whole campaign, so the measurement is repeated instead of the injection.
   */
  async #measureRates(): Promise<void> {
    const testbed = this.#testbed;
    const faked = testbed.pods.filter(({ rate }) => rate !== 1);
    const isDone = (): boolean => this.#signal.aborted || testbed.hasFailed || faked.every((pod) => pod.isRateProven);
    if (await provokeWrites(testbed, RATE_TIMEOUT_MS, isDone)) return;
    if (!faked.some((pod) => pod.isRateProven)) testbed.timeouts.push(neverHadEffect("clock-rate"));
  }

  /** Resolves with the number of rounds that were run. */
  async #rounds(): Promise<number> {
    const { seed, nodes, leaseMs, kinds, minutes } = this.#request;
    const endMs = machineMs() + minutes * MS_PER_MINUTE;
    const last = this.#request.rounds ?? Number.POSITIVE_INFINITY;
    for (const round of roundsOf({ seed, nodes, leaseMs, kinds })) {
      if (!(await this.#runRound(round))) return round.number;
      if (round.number >= last || machineMs() >= endMs) return this.#injectUndecided(round.number);
    }
    return 0;
  }

  /** Resolves with whether the campaign should continue. */
  async #runRound(round: Round): Promise<boolean> {
    this.#notes.push(describe(round));
    try {
      await this.#runner.run(round, this.#signal);
    } catch (error) {
      this.#testbed.timeouts.push(`round ${round.number}: ${messageOf(error)}`);
    }
    const violations = safetyOf(this.#testbed, this.#runner);
    this.#progress(round.number, violations.length);
    return violations.length === 0 && !this.#testbed.hasFailed && !this.#signal.aborted;
  }

  /** Injects each undecided kind again, in rounds of its own. Resolves with the last round's number. */
  async #injectUndecided(rounds: number): Promise<number> {
    const { records, missed } = this.#runner;
    let number = rounds;
    for (const fault of extraFaults(() => undecidedKinds(records, missed.keys()), this.#request.leaseMs)) {
      number += 1;
      if (!(await this.#runRound({ number, faults: [fault], settles: true }))) break;
    }
    return number;
  }

  #progress(round: number, violations: number): void {
    const nowMs = machineMs();
    if (nowMs - this.#lastProgressMs < PROGRESS_MS) return;
    this.#lastProgressMs = nowMs;
    const seconds = Math.round((nowMs - this.#fromMs) / 1_000);
    const { records } = this.#runner;
    const proven = records.filter(({ proof }) => proof !== null).length;
    const { claims, ledger } = this.#testbed;
    this.#print(
      `${String(seconds).padStart(5)} s  round ${round}, ${proven} faults, ${claims.length} tenures, ` +
        `${ledger.refused} stale writes rejected, ${violations} violations`,
    );
  }
}
