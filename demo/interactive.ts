/** The demo's interactive mode: redraws the group ten times per second and runs the action of each key press. */
import { messageOf } from "../src/base/errors.ts";
import { findViolations } from "./check.ts";
import { machineMs } from "./machine-clock.ts";
import { type DemoState, PageServer } from "./page-server.ts";
import type { Pod } from "./pod.ts";
import { draw, type PodRow, type ScreenState } from "./screen.ts";
import { type DemoCluster, WRITING_MS } from "./cluster.ts";
import { Terminal } from "./terminal.ts";
import { POLL_INTERVAL_MS, StatusPoller } from "./status-poller.ts";

/** How long the worker column shows a rejected write. */
const REJECTION_DISPLAY_MS = 3_000;

/** Runs until the user quits or a signal arrives. Resolves to the failures that the write history cannot reveal. */
export async function runInteractive(cluster: DemoCluster): Promise<readonly string[]> {
  const { signal, journal } = cluster.options;
  const live = new InteractiveDemo(cluster);
  journal.log("starting three sidecars, three workers and a ledger", "action");
  try {
    await live.open();
    await Promise.race([Promise.all([cluster.start(), live.quit]), rejectionOf(signal)]);
  } finally {
    live.close();
  }
  return cluster.failure === null ? [] : [cluster.failure.message];
}

function rejectionOf(signal: AbortSignal): Promise<never> {
  return new Promise((_resolve, reject) => {
    const abort = (): void => reject(signal.reason instanceof Error ? signal.reason : new Error("aborted"));
    if (signal.aborted) abort();
    else signal.addEventListener("abort", abort, { once: true });
  });
}

class InteractiveDemo {
  readonly quit: Promise<void>;
  readonly #cluster: DemoCluster;
  readonly #poller: StatusPoller;
  readonly #terminal: Terminal;
  /** The pods with an action in progress. */
  readonly #busy = new Set<string>();
  #selected = 0;
  readonly #page: PageServer;
  #pageAddress = "";
  #timer: NodeJS.Timeout | null = null;
  #quit: () => void = () => undefined;

  constructor(cluster: DemoCluster) {
    this.#cluster = cluster;
    this.#poller = new StatusPoller(cluster.pods);
    this.#terminal = new Terminal((key) => this.#onKey(key));
    this.#page = new PageServer({
      state: () => this.#state(),
      press: ({ pod: name, key }) => {
        const pod = cluster.pods.find((each) => each.name === name);
        if (pod !== undefined) void this.#runAction(key, pod);
      },
      apiPort: () => this.#apiPort(),
    });
    this.quit = new Promise((resolve) => (this.#quit = resolve));
  }

  async open(): Promise<void> {
    this.#pageAddress = await this.#page.open();
    this.#terminal.open();
    this.#poller.start();
    this.#show();
    this.#timer = setInterval(() => this.#show(), POLL_INTERVAL_MS);
  }

  close(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#page.close();
    this.#poller.stop();
    this.#terminal.close();
  }

  #state(): DemoState {
    const { pods, options } = this.#cluster;
    return { pods: pods.map((pod) => ({ name: pod.name, state: this.#stateOf(pod) })), lines: options.journal.lines };
  }

  /** The API port of a responsive sidecar, preferably one that is not partitioned. */
  #apiPort(): number | null {
    const responsive = this.#cluster.pods.filter(({ isResponsive }) => isResponsive);
    const pod = responsive.find(({ name }) => !this.#cluster.isIsolated(name)) ?? responsive[0];
    return pod?.liveSidecar.ports.api ?? null;
  }

  #show(): void {
    this.#terminal.show(draw(this.#screenState(), this.#terminal.display));
  }

  #onKey(key: string): void {
    const { pods } = this.#cluster;
    const last = pods.length - 1;
    if (key === "q" || key === "quit") return this.#quit();
    if (key === "up") this.#selected = this.#selected === 0 ? last : this.#selected - 1;
    else if (key === "down") this.#selected = this.#selected === last ? 0 : this.#selected + 1;
    else if (key === "tab") this.#selectWriter();
    else if (/^[1-9]$/u.test(key) && Number(key) <= pods.length) this.#selected = Number(key) - 1;
    else {
      const pod = pods[this.#selected];
      if (pod !== undefined) void this.#runAction(key, pod);
      return;
    }
    this.#show();
  }

  #selectWriter(): void {
    const { pods, lastWrite } = this.#cluster;
    const position = pods.findIndex(({ name }) => name === lastWrite?.worker);
    if (position >= 0) this.#selected = position;
  }

  async #runAction(key: string, pod: Pod): Promise<void> {
    const { journal } = this.#cluster.options;
    if (this.#busy.has(pod.name)) return journal.log(`${pod.name} is still busy with the previous action`);
    this.#busy.add(pod.name);
    try {
      await this.#dispatch(key, pod);
    } catch (error) {
      journal.log(messageOf(error), "error");
    } finally {
      this.#busy.delete(pod.name);
    }
  }

  async #dispatch(key: string, pod: Pod): Promise<void> {
    const cluster = this.#cluster;
    const { name } = pod;
    const log = (text: string): void => cluster.options.journal.log(text);
    if (key === "r") {
      if (pod.phase === "dead") return cluster.restart(name);
      return log(`${name} is already running`);
    }
    if (!"hpczkwtl".includes(key)) return;
    if (!pod.running) return log(`${name} is ${pod.phase}${pod.phase === "dead" ? ": press r to restart it" : ""}`);
    switch (key) {
      case "h":
        return this.#handOver(pod);
      case "p":
        return pod.paused ? cluster.resume(name) : cluster.pause(name);
      case "c":
        return cluster.isIsolated(name) ? cluster.heal(name) : cluster.isolate(name);
      case "z":
        return this.#freezeOrThaw(pod);
      case "k":
        return cluster.kill(name);
      case "l":
        return cluster.destroyAllExcept(name);
      case "w":
        return cluster.killWorker(name);
      case "t":
        if (pod.paused) return log(`${name} is paused and cannot handle SIGTERM; resume it first`);
        await cluster.terminate(name);
    }
  }

  /** Hands over to the selected pod, or to any other pod if the selected one is the holder. */
  #handOver(pod: Pod): void {
    const cluster = this.#cluster;
    const from = this.#writer();
    if (from === null) return cluster.options.journal.log("cannot hand over: no worker is writing");
    cluster.handOver(from, from === pod.name ? null : pod.name);
  }

  async #freezeOrThaw(pod: Pod): Promise<void> {
    const cluster = this.#cluster;
    if (pod.frozen) return cluster.resume(pod.name);
    if (this.#writer() !== pod.name) {
      return cluster.options.journal.log(`cannot freeze ${pod.name}: select the pod whose worker is writing`);
    }
    await cluster.freeze(pod.name, cluster.options.leaseDurationMs);
  }

  /** The pod whose worker is currently writing, if any. */
  #writer(): string | null {
    const { lastWrite } = this.#cluster;
    return lastWrite !== null && machineMs() - lastWrite.atMs < WRITING_MS ? lastWrite.worker : null;
  }

  #screenState(): ScreenState {
    const { options, ledger, history, pods, usableLeaseMs } = this.#cluster;
    const { tenures } = history;
    const { leaseDurationMs, journal } = options;
    const members = pods.map((pod, position) => this.#member(pod, position));
    return {
      sinceMs: machineMs() - journal.startedMs,
      page: this.#pageAddress,
      leaseDurationMs,
      usableLeaseMs,
      members,
      holder: holderOf(members),
      noHolderReason: this.#noHolderReason(),
      writes: ledger.length,
      highestToken: ledger.highestToken,
      rejected: ledger.rejections.get("stale token") ?? 0,
      tenures: tenures.length,
      // The check would report an empty history as a violation.
      violations: tenures.length === 0 ? [] : findViolations(tenures),
      events: journal.lines,
    };
  }

  #member(pod: Pod, position: number): PodRow {
    const cluster = this.#cluster;
    const { name } = pod;
    const status = this.#poller.statusOf(name);
    const { writes, rejected } = cluster.writeCounts(name);
    return {
      name,
      isSelected: position === this.#selected,
      role: pod.phase === "dead" ? null : (status?.role ?? null),
      state: this.#stateOf(pod),
      isFresh: pod.isResponsive,
      term: status?.term ?? null,
      token: status?.token ?? null,
      leaseLeftMs: this.#leaseLeftMs(pod),
      worker: this.#workerOf(pod),
      writes,
      rejected,
    };
  }

  #leaseLeftMs(pod: Pod): number {
    const status = this.#poller.statusOf(pod.name);
    if (status === null || status.deadlineMs === null || status.token === pod.releasedToken) return 0;
    return Math.max(0, status.deadlineMs - machineMs());
  }

  #noHolderReason(): string {
    const responsive = this.#cluster.pods.filter(({ isResponsive }) => isResponsive);
    const reasons = responsive.map(({ name }) => this.#poller.statusOf(name)?.reason ?? "starting");
    const needed = Math.floor(this.#cluster.pods.length / 2) + 1;
    if (responsive.length < needed) return `none: only ${responsive.length} of 3 pods respond; waiting for a new group`;
    if (reasons.every((reason) => reason === "no-quorum")) return "none: no quorum";
    return `none yet: ${[...new Set(reasons)].join(", ")}`;
  }

  #stateOf(pod: Pod): string {
    if (!pod.running) return pod.phase;
    if (pod.frozen) return "frozen";
    const isIsolated = this.#cluster.isIsolated(pod.name);
    if (pod.paused) return isIsolated ? "iso+paus" : "paused";
    return isIsolated ? "isolated" : "running";
  }

  #workerOf(pod: Pod): string {
    const { lastWriteMs, lastRejectionMs } = this.#cluster.writeCounts(pod.name);
    const nowMs = machineMs();
    if (!pod.running && pod.phase !== "stopping") return "-";
    if (pod.frozen) return "frozen";
    if (nowMs - lastWriteMs < WRITING_MS) return "writing";
    return nowMs - lastRejectionMs < REJECTION_DISPLAY_MS ? "rejected" : "idle";
  }
}

/** Describes the pod with a valid lease, if any. The lease of a dead or paused pod stays valid until it expires. */
function holderOf(members: readonly PodRow[]): string | null {
  const holder = members.find(({ leaseLeftMs }) => leaseLeftMs > 0);
  if (holder === undefined) return null;
  const { name, state, isFresh } = holder;
  return isFresh ? name : `${name}, ${state}: its lease is still valid, so no other pod may act`;
}
