/**
 * Owns everything that the demo runs (the DNS server, the network proxies, the ledger and three pods) and implements
 * the faults. `close` stops all of them, even if `start` is in progress or has failed.
 */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { usableLeaseMs } from "../src/core/lease/timing.ts";
import { LocalGroup } from "../test/support/local-group.ts";
import { ProxyNetwork } from "./network.ts";
import { type Entry, TenureHistory } from "./history.ts";
import type { Journal } from "./journal.ts";
import { Ledger } from "./ledger.ts";
import { machineMs } from "./machine-clock.ts";
import { Pod } from "./pod.ts";

export const MEMBERS: readonly string[] = ["app-0", "app-1", "app-2"];
/** The group-lease duration, which bounds how soon the surviving pod can bootstrap a new group after quorum loss. */
export const GROUP_LEASE_MS = 5_000;
/** The sidecar's default drift bound. It is used only to scale the lease bars. */
const CLOCK_DRIFT = 0.1;
const POLL_INTERVAL_MS = 5;
/** A worker counts as writing if its last write is more recent than this. */
export const WRITING_MS = 200;
/** Node.js usually starts in a fraction of a second, but takes much longer on a busy machine. */
const START_TIMEOUT_MS = 60_000;
/** Covers the handover and the full drain timeout, which elapses if the worker is paused. */
const STOP_TIMEOUT_MS = 15_000;

export interface Timing {
  readonly leaseDurationMs: number;
  readonly heartbeatIntervalMs: number;
}

export interface DemoClusterOptions extends Timing {
  readonly journal: Journal;
  readonly keepDirectory: boolean;
  /** In scripted mode, any unexpected exit of a sidecar fails the demo. */
  readonly isScripted: boolean;
  /** Aborts all waits. */
  readonly signal: AbortSignal;
}

/** The ledger's statistics for one worker. */
export interface WriteCounts {
  readonly writes: number;
  readonly rejected: number;
  readonly lastWriteMs: number;
  readonly lastRejectionMs: number;
}

const NO_WRITES: WriteCounts = { writes: 0, rejected: 0, lastWriteMs: 0, lastRejectionMs: 0 };

export class DemoCluster {
  readonly options: DemoClusterOptions;
  readonly group: LocalGroup;
  readonly history = new TenureHistory();
  readonly pods: readonly Pod[];
  /** The action that ended each tenure, by token. */
  readonly endReasons = new Map<number, string>();
  /** The most recent accepted write. */
  lastWrite: Entry | null = null;
  readonly #links: ProxyNetwork;
  readonly #writeCounts = new Map<string, WriteCounts>();
  #ledger: Ledger | null = null;
  #failure: Error | null = null;
  #closing = false;

  private constructor(options: DemoClusterOptions, group: LocalGroup, links: ProxyNetwork) {
    this.options = options;
    this.group = group;
    this.#links = links;
    this.pods = MEMBERS.map(
      (name) =>
        new Pod({
          name,
          journal: options.journal,
          ledgerUrl: () => this.ledger.url,
          startSidecar: async () => {
            const sidecar = await group.startMember(name);
            links.setPeerPort(name, sidecar.ports.peers);
            return sidecar;
          },
          onUnexpectedExit: (cause, isFailure) => this.#onUnexpectedExit(name, cause, isFailure),
        }),
    );
  }

  /** Starts everything except the pods. */
  static async create(options: DemoClusterOptions): Promise<DemoCluster> {
    const group = await LocalGroup.create({
      size: MEMBERS.length,
      leaseDuration: `${options.leaseDurationMs}ms`,
      heartbeatInterval: `${options.heartbeatIntervalMs}ms`,
      env: (name) => ({
        TENURE_GROUP_LEASE_DURATION: `${GROUP_LEASE_MS}ms`,
        // The display and the script assume one lease duration, however often a pod has been frozen.
        TENURE_MAX_LEASE_STRETCH: "1",
        ...links.environment(name),
      }),
    });
    const links = await ProxyNetwork.create(MEMBERS, group.directory);
    const cluster = new DemoCluster(options, group, links);
    try {
      cluster.#ledger = await Ledger.open(join(group.directory, "ledger.jsonl"), {
        written: (entry) => cluster.#onWrite(entry),
        stopped: (stop) => cluster.history.stop(stop),
      });
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  get usableLeaseMs(): number {
    return usableLeaseMs(this.options.leaseDurationMs, CLOCK_DRIFT);
  }

  get ledger(): Ledger {
    if (this.#ledger === null) throw new Error("the ledger is not open");
    return this.#ledger;
  }

  pod(name: string): Pod {
    const pod = this.pods.find((candidate) => candidate.name === name);
    if (pod === undefined) throw new Error(`unknown pod: ${name}`);
    return pod;
  }

  writeCounts(name: string): WriteCounts {
    return this.#writeCounts.get(name) ?? NO_WRITES;
  }

  isIsolated(name: string): boolean {
    return this.#links.isIsolated(name);
  }

  async start(): Promise<void> {
    await this.within(
      "three sidecars are listening",
      START_TIMEOUT_MS,
      Promise.all(this.pods.map((pod) => pod.start())),
    );
  }

  /** Resolves once all processes and servers have stopped. */
  async close(): Promise<void> {
    this.#closing = true;
    await Promise.all(this.pods.map((pod) => pod.kill()));
    this.#links.close();
    await this.#ledger?.close();
    await this.group.stop({ keepDirectory: this.options.keepDirectory });
  }

  /** The error of a sidecar that failed. It fails the demo even if the write history is clean. */
  get failure(): Error | null {
    return this.#failure;
  }

  async kill(name: string): Promise<void> {
    this.#logAction(name, `SIGKILL to ${name}'s sidecar and worker`, "killed");
    await this.pod(name).kill();
    this.group.publish();
  }

  /** Kills the other pods and deletes their data, so that they restart as new members. */
  async destroyAllExcept(name: string): Promise<void> {
    const others = MEMBERS.filter((other) => other !== name);
    this.#logAction(
      this.lastWrite?.worker ?? name,
      `killing ${others.join(" and ")} and deleting their data`,
      "quorum lost",
    );
    await Promise.all(others.map((other) => this.pod(other).kill()));
    this.group.publish();
    await Promise.all(others.map((other) => this.group.emptyDirectory(other)));
  }

  async terminate(name: string): Promise<number | null> {
    this.#logAction(name, `SIGTERM to ${name}'s sidecar`, "SIGTERM, drained");
    const status = await this.within(`${name}'s sidecar exits`, STOP_TIMEOUT_MS, this.pod(name).terminate());
    this.group.publish();
    return status;
  }

  async restart(name: string): Promise<void> {
    if (this.#closing) return;
    this.#logAction(name, `restarting ${name}`, null);
    await this.within(`${name}'s sidecar is listening`, START_TIMEOUT_MS, this.pod(name).start());
  }

  pause(name: string): void {
    this.#logAction(name, `SIGSTOP to ${name}'s sidecar; its worker keeps running`, "sidecar paused");
    this.pod(name).pause();
  }

  resume(name: string): void {
    const pod = this.pod(name);
    this.#logAction(name, `SIGCONT to ${name}'s sidecar${pod.frozen ? " and worker" : ""}`, null);
    pod.resume();
  }

  isolate(name: string): void {
    this.#logAction(name, `partitioning ${name} from its peers in both directions`, "partitioned");
    this.#links.isolate(name);
  }

  heal(name: string): void {
    this.#logAction(name, `reconnecting ${name} to its peers`, null);
    this.#links.heal(name);
  }

  killWorker(name: string): void {
    this.#logAction(name, `SIGKILL to ${name}'s worker only`, null);
    this.pod(name).worker?.kill("SIGKILL");
  }

  /** Commands the worker of `from` to stop writing and resign. */
  handOver(from: string, to: string | null): void {
    this.#logAction(from, `requesting a handover from ${from}${to === null ? "" : ` to ${to}`}`, "handed over");
    this.pod(from).worker?.command({ command: "resign", to });
  }

  /** Freezes the worker between its deadline check and its write, and then pauses its sidecar too. */
  async freeze(name: string, limitMs: number): Promise<void> {
    const pod = this.pod(name);
    this.#logAction(name, `freezing ${name}'s pod`, "pod frozen");
    pod.worker?.command({ command: "freeze" });
    await this.until(`${name}'s worker freezes`, limitMs, () => (pod.frozen ? true : null));
    pod.pause();
  }

  /**
   * Polls until `probe` returns a value other than null. Rejects after `limitMs`, when the demo is aborted, or in
   * scripted mode when a sidecar exits unexpectedly.
   */
  async until<T>(description: string, limitMs: number, probe: () => Promise<T | null> | T | null): Promise<T> {
    const endMs = machineMs() + limitMs;
    for (;;) {
      const found = await probe();
      if (found !== null) return found;
      if (this.#failure !== null && this.options.isScripted) throw this.#failure;
      this.options.signal.throwIfAborted();
      if (machineMs() > endMs) throw new Error(`timed out after ${limitMs} ms waiting until ${description}`);
      await delay(POLL_INTERVAL_MS);
    }
  }

  /** Awaits a promise, with the same failure conditions as `until`. */
  async within<T>(description: string, limitMs: number, promise: Promise<T>): Promise<T> {
    let settled: { readonly read: () => T } | null = null;
    promise.then(
      (value) => (settled = { read: () => value }),
      (error: unknown) => {
        settled = {
          read: () => {
            throw error;
          },
        };
      },
    );
    const { read } = await this.until(description, limitMs, () => settled);
    return read();
  }

  #onWrite(entry: Entry): void {
    this.history.add(entry);
    const { writes, rejected, lastWriteMs, lastRejectionMs } = this.writeCounts(entry.worker);
    if (entry.rejection === null) {
      const { lastWrite } = this;
      if (lastWrite !== null && lastWrite.token < entry.token) {
        const after = `${Math.round(entry.atMs - lastWrite.atMs)} ms after ${lastWrite.worker}'s last write`;
        this.options.journal.log(`ledger: ${entry.worker} wrote ${after}`);
      }
      this.lastWrite = entry;
      this.#writeCounts.set(entry.worker, { writes: writes + 1, rejected, lastWriteMs: entry.atMs, lastRejectionMs });
      return;
    }
    this.#writeCounts.set(entry.worker, { writes, rejected: rejected + 1, lastWriteMs, lastRejectionMs: entry.atMs });
    const { highestToken } = this.ledger;
    this.options.journal.log(`ledger rejected ${entry.worker}: ${entry.token} is below ${highestToken}`, "rejection");
  }

  /** @param endReason Recorded as the reason why the tenure ended, if this pod made the most recent write. */
  #logAction(name: string, text: string, endReason: string | null): void {
    this.options.journal.log(text, "action");
    const { lastWrite } = this;
    if (endReason === null || lastWrite?.worker !== name) return;
    // Keep the first reason, unless the worker continued to write after that action.
    const isStillWriting = machineMs() - lastWrite.atMs < WRITING_MS;
    if (isStillWriting || !this.endReasons.has(lastWrite.token)) this.endReasons.set(lastWrite.token, endReason);
  }

  #onUnexpectedExit(name: string, cause: string, isFailure: boolean): void {
    if (this.#closing) return;
    const text = `${name}'s sidecar exited unexpectedly with ${cause}`;
    this.options.journal.log(text, "error");
    if (this.lastWrite?.worker === name) this.endReasons.set(this.lastWrite.token, cause);
    if (isFailure || this.options.isScripted) this.#failure = new Error(text);
    this.group.publish();
  }
}
