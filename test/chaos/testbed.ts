/**
 * The test bed: the pods, their network, and the history of each lock. `close` removes everything. If this process is
 * killed, cleanup.ts does so instead.
 */
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { machineMs } from "../../demo/machine-clock.ts";
import { Certificates } from "./certificates.ts";
import { clocksOf, stepWallClock, TRUE_CLOCK } from "./clock.ts";
import type { FaultKind } from "./kinds.ts";
import type { Ledger } from "./ledger.ts";
import { LockHistory } from "./lock-history.ts";
import { type MissingCapabilities, missingCapabilities } from "./capabilities.ts";
import { type Host, Network } from "./network.ts";
import { Pod } from "./pod.ts";
import type { Claim } from "../support/oracle.ts";
import { Sandbox } from "./sandbox.ts";
import { run, tryRun } from "./shell.ts";
import { within } from "./wait.ts";
import { Volume } from "./volume.ts";
import type { Report } from "./application-protocol.ts";
import { WorkloadHistory } from "./workload-history.ts";
import { partitionNames } from "./workload-plan.ts";

/** A connected pod sends a packet within this time. A pod that sends none has no connection to reset. */
const BREAK_TIMEOUT_MS = 1_000;

export interface TestbedOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly leaseMs: number;
  readonly heartbeatMs: number;
  readonly kinds: readonly FaultKind[];
  readonly loopback: boolean;
  /** Whether the applications also use named locks and a share. */
  readonly namedLocks: boolean;
  /** The rate of the slow pod's clock. */
  readonly slowRate: number;
  /** The bundle under test. The pods run a private copy. */
  readonly bundle: string;
  readonly print: (text: string) => void;
}

export class Testbed {
  readonly options: TestbedOptions;
  readonly #sandbox = new Sandbox();
  readonly missing: MissingCapabilities;
  readonly startedMs = machineMs();
  readonly defaultLock = new LockHistory();
  /** Null if the applications use the default lock only. */
  readonly workload: WorkloadHistory | null;
  readonly certificates: Certificates;
  network: Network | null = null;
  pods: readonly Pod[] = [];
  /** Violations of safety that were detected directly, rather than by checking the history. */
  readonly violations: string[] = [];
  /** Waits and steps that failed. They end a campaign as violations do, but an overloaded machine can cause them. */
  readonly timeouts: string[] = [];
  /** The pods whose connections are currently proxied. Without network namespaces, all pods always are. */
  readonly #proxied = new Set<string>();
  #closed: Promise<void> | null = null;

  private constructor(options: TestbedOptions) {
    this.options = options;
    this.workload = options.namedLocks ? new WorkloadHistory(this.names) : null;
    this.missing = missingCapabilities(this.runName, options.loopback);
    this.certificates = new Certificates(join(this.directory, "tls"));
  }

  /** Resolves once all processes have started. */
  static async create(options: TestbedOptions): Promise<Testbed> {
    const testbed = new Testbed(options);
    try {
      await testbed.#build();
      return testbed;
    } catch (error) {
      await testbed.close();
      throw error;
    }
  }

  get hasFailed(): boolean {
    return this.violations.length > 0 || this.timeouts.length > 0;
  }

  get runName(): string {
    return this.#sandbox.runName;
  }

  get directory(): string {
    return this.#sandbox.directory;
  }

  get names(): readonly string[] {
    return Array.from({ length: this.options.nodes }, (_, ordinal) => `app-${ordinal}`);
  }

  get logDirectory(): string {
    return join(this.directory, "logs");
  }

  /** The claims on the default lock, in the order in which they were first reported. */
  get claims(): readonly Claim[] {
    return this.defaultLock.claims.all;
  }

  get ledger(): Ledger {
    return this.defaultLock.ledger;
  }

  /** The pod with a current claim. */
  get holder(): Pod | null {
    const nowMs = machineMs();
    const current = this.claims.findLast(({ untilMs }) => untilMs > nowMs);
    return this.pods.find(({ name }) => name === current?.name) ?? null;
  }

  othersThan(pod: Pod): readonly Pod[] {
    return this.pods.filter((other) => other !== pod);
  }

  /** Sends the current peer addresses to every agent. */
  async publish(): Promise<void> {
    await Promise.all(this.pods.map((pod) => this.#publishTo(pod)));
  }

  async #publishTo(pod: Pod): Promise<void> {
    const peers = this.pods.flatMap(({ peerAddress }) => (peerAddress === null ? [] : [peerAddress]));
    const proxied = this.names.filter(
      (name) => name !== pod.name && (this.#proxied.has(name) || this.#proxied.has(pod.name)),
    );
    await pod.agent.command({
      do: "peers",
      peers,
      proxied,
      cablesFile: pod.options.cablesFile,
      isStrict: this.everythingIsProxied,
    });
  }

  /** Turns proxying of a pod's connections on or off, in both directions. Existing connections are unaffected. */
  async proxy(pod: Pod, proxied: boolean): Promise<void> {
    if (this.network === null) return;
    if (proxied) this.#proxied.add(pod.name);
    else this.#proxied.delete(pod.name);
    await this.publish();
  }

  get everythingIsProxied(): boolean {
    return this.network === null;
  }

  /** Resets the connections of a pod, which forces it to reconnect to its peers. */
  async breakConnections(pod: Pod, forMs: number): Promise<number> {
    if (this.network === null) {
      await Promise.all(this.pods.map((other) => other.agent.command({ do: "drop" })));
      return 1;
    }
    const cut = await this.network.reset(pod.options.host);
    await delay(forMs);
    await within(BREAK_TIMEOUT_MS, async () => (await cut.packets()) > 0);
    return cut.heal();
  }

  async startPod(pod: Pod): Promise<void> {
    await pod.start();
    if (this.network === null) await this.publish();
  }

  async close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  get mark(): Readonly<Record<string, string>> {
    return this.#sandbox.mark;
  }

  async #build(): Promise<void> {
    const { kinds, seed, bundle, leaseMs, heartbeatMs } = this.options;
    for (const folder of ["logs", "clocks", "cables"]) mkdirSync(join(this.directory, folder));
    const main = join(this.directory, "main.js");
    copyFileSync(bundle, main);
    const frozenUptimeFile = join(this.directory, "clocks", "still");
    writeFileSync(frozenUptimeFile, "1.00 1.00\n");
    const frozenUptime = tryRun(["unshare", "--mount", "true"]) ? frozenUptimeFile : null;
    const hosts = await this.#hosts();
    const fileOf = (name: string): string => join(this.directory, "clocks", name);
    const clocks = clocksOf(this.names, seed, kinds, this.missing, fileOf, this.options.slowRate);
    for (const clock of clocks.values()) if (clock.kind === "stepped") stepWallClock(clock.file, 0);
    await this.certificates.create(this.names);
    const volumes = await this.#volumes();
    this.pods = this.names.flatMap((name, ordinal) => {
      const [host, volume] = [hosts[ordinal], volumes[ordinal]];
      if (host === undefined || volume === undefined) return [];
      return new Pod({
        name,
        host,
        isIsolated: this.network !== null,
        volume,
        clock: clocks.get(name) ?? TRUE_CLOCK,
        frozenUptime,
        tlsDirectory: this.certificates.directoryOf(name),
        main,
        groupLeasePath: join(this.directory, "group"),
        cablesFile: join(this.directory, "cables", name),
        leaseMs,
        heartbeatMs,
        partitions: this.workload === null ? 0 : partitionNames(this.names.length).length,
        mark: this.mark,
        logFile: join(this.logDirectory, `${name}.log`),
        reported: (pod, report) => this.#onReport(pod, report),
        ended: (pod, exit, last) => {
          if (pod.expectsExit || this.#closed !== null) return;
          // A slow sidecar can react to a disk fault after the wait for its exit has ended.
          const isLate = last?.event === "fatal" && /EIO|ENOSPC/u.test(String(last["message"]));
          const failures = isLate ? this.timeouts : this.violations;
          failures.push(`${pod.name} exited unexpectedly: ${JSON.stringify(exit)} ${JSON.stringify(last)}`);
        },
      });
    });
    if (this.network === null) for (const name of this.names) this.#proxied.add(name);
    await Promise.all(this.pods.map((pod) => pod.open()));
    // Publish the addresses first, because sidecars resolve their peers during startup.
    await this.publish();
    await Promise.all(this.pods.map((pod) => this.startPod(pod)));
    await this.publish();
  }

  async #hosts(): Promise<readonly Host[]> {
    if (this.missing.has("namespaces")) {
      return this.names.map((name) => ({ name, address: "127.0.0.1", enter: [] }));
    }
    this.network = await Network.create(this.runName, this.names);
    return this.network.hosts;
  }

  async #volumes(): Promise<readonly Volume[]> {
    const below = join(this.directory, "volumes");
    mkdirSync(below);
    if (this.missing.has("loop")) return Promise.all(this.names.map((name) => Volume.plain(join(below, name))));
    // Use tmpfs, because the machine's shared disk is not under test.
    await run(["mount", "-t", "tmpfs", "none", below]);
    return Promise.all(this.names.map((name) => Volume.loop(join(below, name), join(below, `${name}.image`))));
  }

  #onReport(pod: Pod, report: Report): void {
    const { name } = pod;
    if (report.report === "claim" || report.report === "stop" || report.report === "write") {
      const history = report.lock === undefined ? this.defaultLock : this.workload?.locks.get(report.lock);
      if (history === undefined)
        this.violations.push(`${name} was granted "${report.lock}", which was never requested`);
      else history.record(name, report, machineMs());
    } else if (report.report === "outcome") {
      this.workload?.count(report.outcome);
    } else if (report.report === "violation") {
      if (this.#closed === null) this.violations.push(`${name}: ${report.text}`);
    }
  }

  async #close(): Promise<void> {
    await Promise.allSettled(this.pods.map((pod) => pod.close()));
    await this.#sandbox.clear();
  }
}
