/**
 * The pods of one play of a history, and what can be done to them. They run in the black-box simulator,
 * which can mix versions. Call the methods outside of microtasks; see microtasks.ts.
 */
import { present } from "../../../src/base/assert.ts";
import { parseHostPort } from "../../../src/base/host-port.ts";
import type { PeerAddress } from "../../../src/ports/discovery.ts";
import type { SidecarOptions } from "../engine/features.ts";
import { faultless } from "../configuration/faultless.ts";
import { LinkFaults } from "../faults/link-faults.ts";
import { MAX_SURVIVAL_MS } from "../engine/machine.ts";
import { Prng } from "../engine/prng.ts";
import { DEFAULT_TIMING } from "../configuration/scenario.ts";
import { drawSwarm } from "../configuration/swarm.ts";
import { CURRENT, type Release } from "../black-box/current.ts";
import type { Pod } from "../black-box/pod.ts";
import { BlackBoxWorld } from "../black-box/world.ts";
import { Application, type LockKind } from "./application.ts";
import { Ledger } from "./ledger.ts";

const SLOTS = 8;
const LATENCY_MS = 0.5;
const DRAIN_TIMEOUT_MS = 10_000;
/** The time that the kubelet takes to notice the exit of an application, and to signal its native sidecar. */
const SIGNAL_DELAY_MS = 150;
/** How long DNS lists a pod that has exited. */
const LISTED_MS = 2_000;

export interface PodSpec {
  readonly name: string;
  readonly release: Release;
  readonly clockRate: number;
  readonly options: Partial<SidecarOptions>;
}

export class Stage {
  readonly world: BlackBoxWorld;
  readonly ledger: Ledger;
  /** In the order of their creation. A slot is never used twice. */
  readonly pods: Pod[] = [];
  /** The pods that the history has cut off or frozen, each with the action that brings it back. */
  readonly #absent = new Map<Pod, () => void>();
  /** The actions that reconnect the pods that a fault has isolated. */
  readonly #isolations: (() => void)[] = [];
  /** The pods whose containers are no longer restarted. */
  readonly #deleted = new Set<Pod>();
  readonly #signalled = new Set<Pod>();
  readonly #listed = new Map<Pod, PeerAddress>();
  readonly #applications = new Map<Pod, Application>();
  readonly #links: LinkFaults;
  readonly #undoCuts: (() => void)[] = [];
  /** What each application requests when it starts. */
  #contended: LockKind | null = null;
  #isHealed = false;
  #clients = 0;

  /** @param seed determines the latencies and the election timeouts */
  constructor(seed: number) {
    const prng = new Prng(seed);
    const swarm = {
      ...faultless(drawSwarm(prng), [{ timing: DEFAULT_TIMING, priority: 0 }], LATENCY_MS),
      replicas: SLOTS,
      drainTimeoutMs: DRAIN_TIMEOUT_MS,
      // The transport's backoff is an eighth of this, which is then the shipped one.
      unitMs: 8_000,
    };
    this.world = new BlackBoxWorld(prng, swarm, DEFAULT_TIMING, CURRENT);
    this.world.apiDelayMs = 10;
    this.ledger = new Ledger(this.world);
    const { scheduler, network, listeners, machines, transcript } = this.world;
    const undoLater = (undo: () => void): boolean => this.#undoCuts.push(undo) > 0;
    this.#links = new LinkFaults({ scheduler, prng, network, listeners, machines, transcript, undoLater });
    for (const pod of machines) pod.hasApplication = false;
  }

  get nowMs(): number {
    return this.world.scheduler.nowMs;
  }

  /** Whether a pod remains that can lead. */
  get hasCandidate(): boolean {
    return this.pods.some((pod) => !this.#deleted.has(pod) && !pod.options.witness && !pod.options.locksOnly);
  }

  add({ name, release, clockRate, options }: PodSpec): Pod {
    const pod = present(this.world.machines[this.pods.length], "a slot must be free");
    this.pods.push(pod);
    pod.name = name;
    pod.image = release;
    pod.clock.setRate(clockRate, this.nowMs);
    pod.options = {
      groupLeaseDurationMs: null,
      hasGracePeriod: true,
      addresses: () => Promise.resolve([...this.#listed].flatMap(([each, at]) => (each.apiCuts > 0 ? [] : [at]))),
      ...options,
    };
    if (options.witness !== true) this.#listed.set(pod, present(parseHostPort(pod.address), "a pod has an address"));
    this.#start(pod);
    return pod;
  }

  applicationOf(pod: Pod): Application {
    return present(this.#applications.get(pod), `${pod.name} must have an application`);
  }

  /** Whether this client still runs, in a pod that can reach the others. */
  isPresent(client: string): boolean {
    return [...this.#applications].some(
      ([pod, each]) => each.client === client && each.isRunning && !pod.paused && pod.apiCuts === 0,
    );
  }

  /** All other applications, including future ones, request the lock that `holder` has. */
  contend(kind: LockKind, holder: Pod): void {
    this.#contended = kind;
    for (const [pod, application] of this.#applications) if (pod !== holder) application.request(kind, "contender");
  }

  stall(pod: Pod, durationMs: number): void {
    pod.pause();
    this.world.scheduler.after(durationMs, () => pod.resume());
  }

  /** The sidecar restarts on its disk. Its application works until its deadlines, beside a new process. */
  crash(pod: Pod, downMs: number): void {
    if (pod.sidecar === null) return;
    // The kubelet does not restart the containers of a deleted pod.
    if (this.#deleted.has(pod)) return this.#remove(pod);
    pod.kill("kept");
    this.world.scheduler.after(downMs, () => this.#deleted.has(pod) || this.#start(pod));
  }

  /** The application exits, and its native sidecar then receives SIGTERM. */
  delete(pod: Pod): void {
    const { sidecar } = pod;
    if (sidecar === null) return this.#remove(pod);
    this.#deleted.add(pod);
    sidecar.after(0, () => this.#applications.get(pod)?.exit());
    sidecar.after(SIGNAL_DELAY_MS, () => this.#signal(pod));
  }

  /** The sidecar receives SIGTERM while its application hangs with valid deadlines, and SIGKILL follows. */
  evict(pod: Pod, graceMs = MAX_SURVIVAL_MS): void {
    this.world.scheduler.after(graceMs, () => this.#remove(pod));
    this.#applications.get(pod)?.hang();
    this.#deleted.add(pod);
    pod.sidecar?.after(0, () => this.#signal(pod));
  }

  /** The pod's node dies, so the peers notice only by a timeout. */
  powerOff(pod: Pod): void {
    this.#deleted.add(pod);
    if (!pod.isGone) pod.lose();
  }

  /** Drops the pod's messages to its peers, or theirs to it. */
  partition(pod: Pod, direction: "inbound" | "outbound" | "both", durationMs: number): void {
    const spared = { inbound: 0, outbound: 1, both: null }[direction];
    const links = this.#links.isolation(pod).filter((link) => spared === null || link[spared] !== pod.position);
    this.world.scheduler.after(durationMs, this.#cut(links));
  }

  /** The pod stays cut off until `heal`. */
  isolate(pod: Pod): void {
    this.#isolations.push(this.#disconnect([pod]));
  }

  /** The pods stay cut off or frozen until `bringBack`. */
  lose(pods: readonly Pod[], absence: "cut" | "frozen"): void {
    const resume = (): void => pods.forEach((pod) => pod.resume());
    if (absence === "frozen") for (const pod of pods) pod.pause();
    const undo = absence === "frozen" ? resume : this.#disconnect(pods);
    for (const pod of pods) this.#absent.set(pod, undo);
  }

  isAbsent(pod: Pod): boolean {
    return this.#absent.has(pod);
  }

  bringBack(): void {
    for (const undo of new Set(this.#absent.values())) this.world.scheduler.after(0, undo);
    this.#absent.clear();
  }

  /** Reconnects and thaws all pods. Each application then requests a lock that no earlier event can have used up. */
  heal(): void {
    this.bringBack();
    for (const undo of this.#isolations.splice(0)) this.world.scheduler.after(0, undo);

    this.#isHealed = true;
    const kind = present(this.#contended, "the history must have begun");
    for (const [pod, application] of this.#applications)
      pod.sidecar?.after(0, () => application.isRunning && application.requestAgain(kind));
  }

  /** Disconnects the pods from all others, from DNS and from the API server. Returns the action that undoes it. */
  #disconnect(pods: readonly Pod[]): () => void {
    const reconnect = this.#cut(this.#links.boundary(pods));
    for (const pod of pods) pod.apiCuts += 1;
    return () => {
      reconnect();
      for (const pod of pods) pod.apiCuts -= 1;
    };
  }

  #cut(links: ReturnType<LinkFaults["isolation"]>): () => void {
    this.#links.cut(links, 0);
    return present(this.#undoCuts.pop(), "a link must have been cut");
  }

  #start(pod: Pod): void {
    pod.start();
    const { sidecar, options } = pod;
    if (sidecar === null || options.witness === true) return;
    sidecar.after(0, () => {
      if (this.#deleted.has(pod)) return;
      this.#clients += 1;
      const application = new Application(`${pod.name}.${this.#clients}`, sidecar, this.ledger, !options.locksOnly);
      this.#applications.set(pod, application);
      if (this.#contended === null) return;
      application.request(this.#contended, "contender");
      if (this.#isHealed) application.requestAgain(this.#contended);
    });
  }

  /** The eviction of a pod that is already stopping only brings its SIGKILL forward. */
  #signal(pod: Pod): void {
    if (this.#signalled.has(pod)) return;
    this.#signalled.add(pod);
    pod.terminate(() => this.#remove(pod), 0);
  }

  #remove(pod: Pod): void {
    this.#deleted.add(pod);
    if (pod.isGone) return;
    pod.kill("deleted");
    this.world.scheduler.after(LISTED_MS, () => this.#listed.delete(pod));
  }
}
