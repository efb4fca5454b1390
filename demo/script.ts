/**
 * The scripted sequence of faults. Each step waits until the next holder writes and the group has recovered. A step
 * that is slow is reported as such, because the machine may be busy. It fails the demo only if it does not finish.
 */
import { unreachable } from "../src/base/assert.ts";
import type { Entry } from "./history.ts";
import { machineMs } from "./machine-clock.ts";
import type { Pod } from "./pod.ts";
import { GROUP_LEASE_MS, type DemoCluster } from "./cluster.ts";

export type MeasurementKind = "first start" | "handover" | "failover" | "new group" | "worker restart";

/** The time from a fault to the first write of the next holder. */
export interface Measurement {
  readonly kind: MeasurementKind;
  readonly description: string;
  readonly durationMs: number;
  /** The longest time that an idle machine needs. */
  readonly expectedMs: number;
}

export interface ScriptEvents {
  readonly step: (number: number, title: string) => void;
  readonly done: (text: string) => void;
}

/** After this time, what a step waits for counts as missing, even on a busy machine. */
const TIMEOUT_MS = 60_000;
const EXPECTED_START_MS = 20_000;
const EXPECTED_WORKER_START_MS = 5_000;
/** How many writes a holder makes before the next fault. */
const WRITES_BETWEEN_FAULTS = 40;

export class Script {
  readonly measurements: Measurement[] = [];
  readonly #cluster: DemoCluster;
  readonly #events: ScriptEvents;
  #steps = 0;

  constructor(cluster: DemoCluster, events: ScriptEvents) {
    this.#cluster = cluster;
    this.#events = events;
  }

  /** Runs all steps, and rejects at the first one that fails. */
  async play(): Promise<void> {
    await this.#step("start three sidecars and elect a leader", () => this.#firstStart());
    await this.#step("hand over leadership with POST /resign", () => this.#handOver());
    await this.#step("kill the leader's pod with SIGKILL", () => this.#killPod());
    await this.#step("pause the leader's sidecar for two leases while its worker keeps running", () => this.#pause());
    await this.#step("partition the leader from its peers", () => this.#isolate());
    await this.#step("freeze the leader's pod between a deadline check and a write", () => this.#freeze());
    await this.#step("kill only the leader's worker with SIGKILL", () => this.#killWorker());
    await this.#step("send SIGTERM to the leader, which drains its worker", () => this.#terminate());
    await this.#step("lose two of the three pods and their data", () => this.#loseQuorum());
  }

  async #step(title: string, run: () => Promise<void>): Promise<void> {
    this.#steps += 1;
    this.#events.step(this.#steps, title);
    await run();
  }

  async #firstStart(): Promise<void> {
    const startedMs = machineMs();
    await this.#cluster.start();
    await this.#waitForSuccessor("first start", 0, startedMs);
    await this.#waitUntilStable();
  }

  async #handOver(): Promise<void> {
    const { worker, token } = this.#holder();
    const startedMs = machineMs();
    this.#cluster.handOver(worker, null);
    await this.#waitForSuccessor("handover", token, startedMs);
    await this.#waitUntilStable();
  }

  async #killPod(): Promise<void> {
    const { worker, token } = this.#holder();
    const startedMs = machineMs();
    await this.#cluster.kill(worker);
    await this.#waitForSuccessor("failover", token, startedMs);
    await this.#cluster.restart(worker);
    await this.#waitUntilStable();
  }

  async #pause(): Promise<void> {
    const cluster = this.#cluster;
    const { worker, token } = this.#holder();
    const { leaseDurationMs } = cluster.options;
    const pod = cluster.pod(worker);
    const rejected = cluster.writeCounts(worker).rejected;
    const startedMs = machineMs();
    cluster.pause(worker);
    const stopped = this.#waitForWorkerStop(pod, startedMs, "deadline");
    await Promise.all([stopped, this.#waitForSuccessor("failover", token, startedMs)]);
    const pausedFor = (): true | null => (machineMs() - startedMs >= 2 * leaseDurationMs ? true : null);
    await cluster.until("two lease durations have elapsed", TIMEOUT_MS, pausedFor);
    cluster.resume(worker);
    await this.#waitUntilStable();
    this.#expect(
      cluster.writeCounts(worker).rejected === rejected,
      `${worker} does not write again with its old token`,
    );
  }

  async #isolate(): Promise<void> {
    const cluster = this.#cluster;
    const { worker, token } = this.#holder();
    const rejected = cluster.writeCounts(worker).rejected;
    const startedMs = machineMs();
    cluster.isolate(worker);
    const stopped = this.#waitForWorkerStop(cluster.pod(worker), startedMs, null);
    await Promise.all([stopped, this.#waitForSuccessor("failover", token, startedMs)]);
    cluster.heal(worker);
    await this.#waitUntilStable();
    this.#expect(
      cluster.writeCounts(worker).rejected === rejected,
      `${worker} never writes while another pod holds the lock`,
    );
  }

  async #freeze(): Promise<void> {
    const cluster = this.#cluster;
    const { worker, token } = this.#holder();
    const rejected = cluster.writeCounts(worker).rejected;
    await cluster.freeze(worker, TIMEOUT_MS);
    await this.#waitForSuccessor("failover", token, machineMs());
    cluster.resume(worker);
    await cluster.until(`the ledger rejects the write that ${worker} started before it froze`, TIMEOUT_MS, () =>
      cluster.writeCounts(worker).rejected > rejected ? true : null,
    );
    this.#events.done(`the ledger rejected the late write with token ${token}`);
    await this.#waitUntilStable();
  }

  async #killWorker(): Promise<void> {
    const cluster = this.#cluster;
    const { worker, token } = this.#holder();
    const startedMs = machineMs();
    cluster.killWorker(worker);
    const again = await cluster.until(`the restarted worker of ${worker} writes`, TIMEOUT_MS, () => {
      const { lastWrite } = cluster;
      return lastWrite !== null && (lastWrite.token !== token || lastWrite.fromMs > startedMs) ? lastWrite : null;
    });
    this.#expect(again.worker === worker && again.token === token, `${worker} keeps its lease and token ${token}`);
    this.#measure("worker restart", again, startedMs);
    await this.#waitUntilStable();
  }

  async #terminate(): Promise<void> {
    const cluster = this.#cluster;
    const { worker, token } = this.#holder();
    const startedMs = machineMs();
    const [status] = await Promise.all([
      cluster.terminate(worker),
      this.#waitForSuccessor("handover", token, startedMs),
    ]);
    if (status !== 0) throw new Error(`${worker}'s sidecar exited with status ${status}`);
    const { lastReport } = cluster.pod(worker);
    const confirmed = lastReport?.report === "handedOver" && lastReport.status === 200;
    this.#expect(confirmed, `${worker}'s worker confirms with POST /resign`);
    await cluster.restart(worker);
    await this.#waitUntilStable();
  }

  /** The surviving pod bootstraps a new group, and the replacement pods join it. */
  async #loseQuorum(): Promise<void> {
    const cluster = this.#cluster;
    // A busy machine delays promotions, and a leader with fewer than two other voters would simply keep its lock.
    await cluster.until("all three pods are voters", TIMEOUT_MS, async () => {
      const { members } = await cluster.pod(this.#holder().worker).liveSidecar.cluster();
      return members.filter(({ voter }) => voter).length === cluster.pods.length ? true : null;
    });

    const { worker, token } = this.#holder();
    const startedMs = machineMs();
    await cluster.destroyAllExcept(worker);
    await this.#waitForSuccessor("new group", token, startedMs);
    await Promise.all(cluster.pods.filter(({ name }) => name !== worker).map(({ name }) => cluster.restart(name)));
    await this.#waitUntilStable();
  }

  #holder(): Entry {
    const { lastWrite } = this.#cluster;
    if (lastWrite === null) throw new Error("expected at least one accepted write");
    return lastWrite;
  }

  /** Waits for the first write with a token above `token`, and records how long that took. */
  async #waitForSuccessor(kind: MeasurementKind, token: number, startedMs: number): Promise<void> {
    const write = await this.#cluster.until(`the next holder writes with a token above ${token}`, TIMEOUT_MS, () => {
      const { lastWrite } = this.#cluster;
      return lastWrite !== null && lastWrite.token > token ? lastWrite : null;
    });
    this.#measure(kind, write, startedMs);
  }

  #measure(kind: MeasurementKind, write: Entry, startedMs: number): void {
    const expectedMs = this.#expectedMs(kind);
    const durationMs = write.atMs - startedMs;
    const description = `${write.worker}'s worker wrote`;
    this.measurements.push({ kind, description, durationMs, expectedMs });
    this.#events.done(`${description} ${Math.round(durationMs)} ms later${noteIfSlow(durationMs, expectedMs)}`);
  }

  #expectedMs(kind: MeasurementKind): number {
    const { leaseDurationMs } = this.#cluster.options;
    switch (kind) {
      case "first start":
        return EXPECTED_START_MS;
      case "new group":
        return 3 * GROUP_LEASE_MS;
      case "handover":
        // A handover usually takes about 5% of the lease duration.
        return leaseDurationMs;
      case "failover":
        // This covers the remaining lease, an election that may have to be repeated, and a commit.
        return 2 * leaseDurationMs;
      case "worker restart":
        return EXPECTED_WORKER_START_MS;
      default:
        return unreachable(kind);
    }
  }

  /** @param reason The expected stop reason. Null accepts either a response from the sidecar or the deadline. */
  async #waitForWorkerStop(pod: Pod, startedMs: number, reason: "deadline" | null): Promise<void> {
    const cluster = this.#cluster;
    const before = pod.lastReport;
    const report = await cluster.until(`${pod.name}'s worker stops writing`, TIMEOUT_MS, () => {
      const { lastReport } = pod;
      return lastReport !== before && lastReport?.report === "stopped" ? lastReport : null;
    });
    const matches = reason === null || report.reason === reason;
    this.#expect(matches, `${pod.name}'s worker stops because of its ${reason ?? "lease"} (got ${report.reason})`);
    const durationMs = Math.round(machineMs() - startedMs);
    const note = noteIfSlow(durationMs, cluster.options.leaseDurationMs);
    this.#events.done(`${pod.name}'s worker stopped after ${durationMs} ms${note}`);
  }

  /** Waits until all pods are connected and agree on the holder, and the holder has made some more writes. */
  async #waitUntilStable(): Promise<void> {
    const cluster = this.#cluster;
    const agreed = "all three pods are connected and agree on the holder";
    const holder = await cluster.until(agreed, TIMEOUT_MS, () => commonHolder(cluster));
    const goal = cluster.writeCounts(holder).writes + WRITES_BETWEEN_FAULTS;
    const done = (): true | null => (cluster.writeCounts(holder).writes >= goal ? true : null);
    await cluster.until(`${holder}'s worker keeps writing`, TIMEOUT_MS, done);
  }

  /** Reports a step that took another course, as it can on a busy machine. The final check decides about safety. */
  #expect(condition: boolean, description: string): void {
    if (!condition) this.#events.done(`unusual: on an idle machine, ${description}`);
  }
}

export function noteIfSlow(durationMs: number, expectedMs: number): string {
  return durationMs > expectedMs ? ` (slow: an idle machine needs at most ${expectedMs} ms)` : "";
}

/** The holder that all members agree on, or null until they agree and are fully connected. */
async function commonHolder({ pods }: DemoCluster): Promise<string | null> {
  const views = await Promise.all(pods.map(({ liveSidecar }) => liveSidecar.cluster()));
  const [first] = views;
  if (first === undefined || first.holder === null) return null;
  const agreed = views.every(
    ({ holder, members }) =>
      holder === first.holder && members.length === pods.length && members.every(({ connected }) => connected),
  );
  return agreed ? first.holder : null;
}
