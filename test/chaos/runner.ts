/**
 * Runs the rounds of a schedule on a test bed.
 *
 * Each planned fault is injected (with or without a proven effect), missed (impossible at that moment) or skipped
 * (impossible on this machine). A round ends when its faults are healed and a holder exists. If no holder appears
 * within WAIT_TIMEOUT_MS, the campaign fails with a timeout.
 */
import { setTimeout as delay } from "node:timers/promises";
import { machineMs } from "../../demo/machine-clock.ts";
import { messageOf } from "../../src/base/errors.ts";
import { BURST_FAULTS } from "./burst-faults.ts";
import { DISK_FAULTS } from "./disk-faults.ts";
import { type FaultKind, rowOf } from "./kinds.ts";
import { skipReason } from "./capabilities.ts";
import { MEMBER_FAULTS } from "./member-faults.ts";
import { NETWORK_FAULTS } from "./network-faults.ts";
import { CERTIFICATE_FAULTS } from "./certificate-faults.ts";
import type { Pod } from "./pod.ts";
import { PROCESS_FAULTS } from "./process-faults.ts";
import type { FaultRecord } from "./record.ts";
import { type Executors, type Injection } from "./executor.ts";
import { within } from "./wait.ts";
import type { PlannedFault, Round } from "./schedule.ts";
import type { Testbed } from "./testbed.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";

const EXECUTORS: Executors = {
  ...PROCESS_FAULTS,
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...CERTIFICATE_FAULTS,
  ...MEMBER_FAULTS,
  ...BURST_FAULTS,
};

const EXCLUSIVE_KINDS: ReadonlySet<FaultKind> = new Set(["delay", "wall-step", "directory-emptied"]);

type Mutable<T> = { -readonly [Field in keyof T]: T[Field] };

export class Runner {
  readonly #testbed: Testbed;
  readonly #note: (text: string) => void;
  readonly records: Mutable<FaultRecord>[] = [];
  readonly missed = new Map<FaultKind, string[]>();
  readonly skipped = new Map<FaultKind, string[]>();
  /** The pod facets that active faults have reserved. */
  readonly #reserved = new Set<string>();

  constructor(testbed: Testbed, note: (text: string) => void) {
    this.#testbed = testbed;
    this.#note = note;
  }

  async run(round: Round, signal: AbortSignal): Promise<void> {
    const started = machineMs();
    await Promise.all(round.faults.map((fault) => this.#inject(round.number, fault, signal)));
    if (signal.aborted) return;
    await this.#recover(round.settles);
    const tookMs = Math.round(machineMs() - started);
    this.#note(`round ${round.number}: finished after ${tookMs} ms, holder ${this.#testbed.holder?.name ?? "none"}`);
  }

  /** Waits for a holder. If `settles` is set, also waits until all pods report that holder. */
  async #recover(settles: boolean): Promise<void> {
    const { pods, timeouts } = this.#testbed;
    const hasRecovered = await within(WAIT_TIMEOUT_MS, () => {
      if (this.#testbed.hasFailed) return true;
      const { holder } = this.#testbed;
      if (holder === null) return false;
      return !settles || pods.every(({ lastResponse }) => lastResponse.holder === holder.name);
    });
    if (hasRecovered) return;
    const responses = pods.map(({ name, lastResponse }) => `${name}: ${JSON.stringify(lastResponse)}`);
    timeouts.push(`no holder was agreed on ${WAIT_TIMEOUT_MS} ms after the last fault; ${responses.join("; ")}`);
  }

  async #inject(round: number, fault: PlannedFault, signal: AbortSignal): Promise<void> {
    const { kind } = fault;
    const reason = skipReason(kind, this.#testbed.missing);
    if (reason !== null) return put(this.skipped, kind, reason);
    await delay(fault.atMs, undefined, { signal }).catch(() => undefined);
    const pods = this.#reserve(fault);
    const [pod] = pods;
    if (signal.aborted) return this.#release(kind, pods);
    if (pod === undefined) return put(this.missed, kind, "every pod is reserved by another fault");
    try {
      await this.#execute(round, fault, pod, pods, signal);
    } finally {
      this.#release(kind, pods);
    }
  }

  async #execute(
    round: number,
    fault: PlannedFault,
    pod: Pod,
    all: readonly Pod[],
    signal: AbortSignal,
  ): Promise<void> {
    const { kind } = fault;
    const execute = EXECUTORS[kind];
    if (execute === undefined) throw new Error(`no executor for the fault ${kind}`);
    const fromMs = machineMs();
    // Record the fault before injecting it, because it explains anything that happens during the injection.
    const record: Mutable<FaultRecord> = {
      round,
      kind,
      targets: [pod.name],
      impaired: all.map(({ name }) => name),
      blind: rowOf(kind).facet === "application",
      injected: { fromMs, toMs: fromMs },
      healed: null,
      proof: null,
    };
    this.records.push(record);
    let injection: Injection;
    try {
      injection = await execute({ testbed: this.#testbed, fault, pod, all });
    } catch (error) {
      this.records.splice(this.records.indexOf(record), 1);
      this.#note(`  ${kind} of ${pod.name} missed: ${messageOf(error)}`);
      return put(this.missed, kind, messageOf(error));
    }
    record.injected = { fromMs, toMs: machineMs() };
    record.targets = (injection.targets ?? [pod]).map(({ name }) => name);
    record.blind = injection.blind ?? false;
    record.impaired = (injection.impaired ?? []).map(({ name }) => name);
    await delay(fault.forMs, undefined, { signal }).catch(() => undefined);
    const healFromMs = machineMs();
    try {
      record.proof = await injection.heal();
    } catch (error) {
      this.#testbed.timeouts.push(`${record.targets.join(", ")} did not recover from ${kind}: ${messageOf(error)}`);
    }
    record.healed = { fromMs: healFromMs, toMs: machineMs() };
    const beganMs = Math.round(fromMs - this.#testbed.startedMs);
    const lastedMs = Math.round(machineMs() - fromMs);
    const proof = record.proof ?? "NO EFFECT SEEN";
    this.#note(`  ${beganMs} ms: ${kind} of ${record.targets.join(", ")} for ${lastedMs} ms: ${proof}`);
  }

  /** Reserves the fault's facet on its target pods, and returns them with the preferred target first. */
  #reserve({ kind, target }: PlannedFault): readonly Pod[] {
    const { pods, holder } = this.#testbed;
    const others = pods.filter((pod) => pod !== holder);
    const first = target === "holder" ? holder : others[target % Math.max(1, others.length)];
    const candidates = first === null || first === undefined ? pods : [first, ...pods.filter((pod) => pod !== first)];
    const free = candidates.filter(({ name }) => !keysOf(kind, name).some((key) => this.#reserved.has(key)));
    const victims = kind.endsWith("-all") ? free : free.slice(0, 1);
    for (const { name } of victims) for (const key of keysOf(kind, name)) this.#reserved.add(key);
    return victims;
  }

  #release(kind: FaultKind, pods: readonly Pod[]): void {
    for (const { name } of pods) for (const key of keysOf(kind, name)) this.#reserved.delete(key);
  }
}

/** Returns the resources that a fault reserves: one facet of a pod and, for exclusive kinds, the kind itself. */
function keysOf(kind: FaultKind, name: string): readonly string[] {
  const { facet } = rowOf(kind);
  const own = facet === null ? [] : [`${facet} ${name}`];
  return EXCLUSIVE_KINDS.has(kind) ? [...own, kind] : own;
}

function put(map: Map<FaultKind, string[]>, kind: FaultKind, reason: string): void {
  map.set(kind, [...(map.get(kind) ?? []), reason]);
}
