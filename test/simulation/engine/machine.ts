/**
 * A slot for one pod at a time, with its clocks, disk, application processes and current sidecar process.
 *
 * A crash may occur between any two effects, and only the disk survives it. A pause defers subsequent actions and does
 * not refresh clock readings taken before it.
 */
import { type HolderMs, holderMs } from "../../../src/base/types.ts";
import type { LeaderResponse, PollTerms } from "../../../src/ports/application.ts";
import type { Application } from "../workloads/application.ts";
import type { MachineClock } from "./clocks.ts";
import { deadlineOnHolderClock, requestExtension } from "../workloads/deadlines.ts";
import { addressAt } from "./dns.ts";
import { type ClusterNode, drawNode } from "./locations.ts";
import { NodeProcess } from "./node-process.ts";
import { ApplicationProcesses } from "../workloads/processes.ts";
import type { RequestTiming } from "./ports/memory-group-lease.ts";
import { drainMicrotasks } from "./microtasks.ts";
import { Requests } from "../workloads/requests.ts";
import { Disk } from "./ports/storage-port.ts";
import type { Environment } from "./environment.ts";
import type { FaultCounter, NodeSettings } from "../configuration/swarm.ts";
import { Violation } from "../invariants/violation.ts";

/** Far more than the backlog of the longest pause, which a sidecar handles in one event. */
const MAX_STEPS_PER_EVENT = 100_000;
/** Long polls are costly, so a seed sends only this many, and none after its faults. */
const MAX_RENEWAL_POLLS = 2_000;
/** How long the kubelet lets containers run after their grace period has ended. */
export const MAX_SURVIVAL_MS = 2_000;

/** Only the application of a worker requests leadership. A Job pod is locks-only. */
export type PodRole = "worker" | "web" | "job";

export class Machine {
  readonly position: number;
  /** Determines whether the application accepts stretched deadlines, and whether it extends a drain. */
  variant: number;
  /** A test may rename the slot between two pods. */
  name: string;
  readonly clock: MachineClock;
  readonly #processes: ApplicationProcesses;
  readonly requests: Requests;
  disk = new Disk();
  role: PodRole = "worker";
  /** The Kubernetes node of the current pod. */
  node: ClusterNode;
  /** TENURE_MAX_MEMBERS of the next sidecar process. */
  maxMembers: number | null = null;
  settings: NodeSettings;
  /** The settings of its next pod, if a rollout has changed them. */
  nextSettings: NodeSettings | null = null;
  /** The longest lease duration with which it has ever run, or to which it has stretched its lease. */
  longestLeaseMs = 0;
  sidecar: NodeProcess | null = null;
  /** Test overrides for the disk's sync time and the timing of API server requests. Null means random. */
  syncMs: (() => number) | null = null;
  apiTiming: RequestTiming | null = null;
  /** When the latest disk operation ends. One that began on a slow disk outlasts that fault. */
  diskBusyUntilMs = 0;
  /** Whether the current replica count includes this pod. */
  present: boolean;
  /** Whether the pod has been deleted, and its successor has not started. Its address is silent meanwhile. */
  isGone = false;
  /** Whether this incarnation has ever received SIGTERM, after which it may request its own removal. */
  receivedSigterm = false;
  /** The number of incarnations so far. */
  incarnations = 1;
  #pods = 1;
  /** The number of addresses so far. A pod also receives a new one when its node reboots. */
  addresses = 1;
  readonly #env: Environment;
  #downSinceMs: number | null = 0;
  #pausedSinceMs: number | null = null;
  #pauses = 0;
  #stoppedInPlace: NodeProcess | null = null;
  /** The steps that the sidecar has taken during the most recent event in which it took any. */
  #steps = 0;
  #lastStepEvent = 0;
  /** Actions deferred until the pause ends. */
  #deferred: { readonly sidecar: NodeProcess; readonly action: () => void }[] = [];

  constructor(position: number, name: string, clock: MachineClock, settings: NodeSettings, env: Environment) {
    this.position = position;
    this.variant = position;
    this.name = name;
    this.clock = clock;
    this.settings = settings;
    this.present = position < env.swarm.replicas;
    this.node = drawNode(env.swarm.clusterNodes, position, env.prng);
    this.#env = env;
    this.requests = new Requests(this, env);
    this.#processes = new ApplicationProcesses(env.swarm.processes);
  }

  /** The application process that holds the lock, or the first one if none does. */
  get application(): Application {
    return this.#processes.at(this.holderNow());
  }

  get running(): boolean {
    return this.sidecar !== null;
  }

  get leads(): boolean {
    return this.sidecar?.lastView?.role === "leader";
  }

  get holds(): boolean {
    return this.running && this.application.actsAt(this.holderNow());
  }

  get paused(): boolean {
    return this.#pauses > 0;
  }

  /** Since when it has been down or paused, in true time; null while it runs. */
  get unresponsiveSinceMs(): number | null {
    const [down, paused] = [this.#downSinceMs, this.#pausedSinceMs];
    return down === null || paused === null ? (down ?? paused) : Math.min(down, paused);
  }

  /** All application processes that may still act, including those of earlier pods. */
  get applications(): readonly Application[] {
    return this.#processes.all;
  }

  /** The number of pods so far, which also identifies the current pod. */
  get pods(): number {
    return this.#pods;
  }

  get address(): string {
    return addressAt(this.position, this.addresses);
  }

  /** The pod UID. A sidecar ignores a data directory that was written under another UID. */
  get uid(): string {
    return `${this.name} ${this.#pods}`;
  }

  holderNow(): HolderMs {
    return this.clock.holder(this.#env.scheduler.nowMs);
  }

  /** @param before called with the new process before it starts */
  start(before?: (sidecar: NodeProcess) => void): void {
    if (this.sidecar !== null || !this.present) return;
    const { timing } = this.settings;
    this.#log(1, () => `starts with D ${timing.leaseDurationMs}`);
    this.#downSinceMs = null;
    this.isGone = false;
    this.longestLeaseMs = Math.max(this.longestLeaseMs, timing.leaseDurationMs);
    this.requests.nodeStarted();
    this.startApplication();
    this.sidecar = new NodeProcess(this, this.#env);
    before?.(this.sidecar);
    this.sidecar.start();
  }

  crash(): void {
    const { scheduler, prng, counters } = this.#env;
    if (this.sidecar === null) return;
    this.#log(2, () => "crashes");
    this.sidecar.end();
    this.sidecar = null;
    this.#deferred = [];
    this.#downSinceMs = scheduler.nowMs;
    const { inFlight } = this.disk;
    if (inFlight === null) return;
    this.disk.inFlight = null;
    const kept = prng.happens(0.5);
    counters[kept ? "unsyncedKept" : "unsyncedLost"] += 1;
    if (kept) inFlight();
  }

  restart(): void {
    this.crash();
    this.start();
  }

  /** The sidecar has exited on its own. It is restarted, in a new pod if this one was terminating. */
  onExit(): void {
    if (this.sidecar?.leaving === true && this.sidecar !== this.#stoppedInPlace) this.deletePod();
    else this.crash();
    this.#env.onExit(this);
  }

  /** Sends SIGTERM without deleting the pod, as the shutdown of its node does. */
  stopKeepingDisk(drainTimeoutMs: number): void {
    if (this.sidecar?.leaving === false) this.#stoppedInPlace = this.sidecar;
    this.terminate(drainTimeoutMs);
  }

  /** Sends SIGTERM. The application exits before, with or after its sidecar, and may resign first. */
  terminate(drainTimeoutMs: number, mayExitEarly = true): void {
    if (this.sidecar === null || this.sidecar.leaving) return;
    const { sidecar } = this;
    const processes = this.#processes.current;
    const { scheduler, prng } = this.#env;
    this.receivedSigterm = true;
    const confirms = mayExitEarly && prng.happens(0.5);
    scheduler.after(mayExitEarly ? prng.pick([0, prng.between(0, MAX_SURVIVAL_MS)]) : MAX_SURVIVAL_MS, () => {
      if (confirms && this.sidecar === sidecar && !this.paused) this.requests.resign(null);
      for (const process of processes) process.end();
      if (this.sidecar !== sidecar) this.startApplication();
    });
    this.whenAwake(sidecar, () => {
      // Signals that arrive during a pause are coalesced.
      if (sidecar.leaving) return;
      this.#log(8, () => `receives SIGTERM with a drain timeout of ${drainTimeoutMs} ms`);
      void sidecar.leave(drainTimeoutMs);
    });
  }

  /** Deletes the pod and its data directory. Its replacement has the same name but is a new incarnation. */
  deletePod(): void {
    const { scheduler, prng } = this.#env;
    this.crash();
    this.#log(9, () => "is deleted with its disk");
    this.isGone = true;
    this.#pods += 1;
    this.node = drawNode(this.#env.swarm.clusterNodes, this.position, prng);
    this.addresses += 1;
    this.settings = this.nextSettings ?? this.settings;
    scheduler.after(prng.between(0, MAX_SURVIVAL_MS), this.#processes.replace());
    this.wipe();
  }

  /** Restarts the application processes that have exited. */
  startApplication(): void {
    this.#processes.restart(this.holderNow());
  }

  /** Ends the current incarnation and provides an empty disk for the next one. */
  wipe(): Disk {
    const { scheduler, members } = this.#env;
    if (this.disk.identity !== null) members.markDead(this.disk.identity.id, scheduler.nowMs);
    this.disk = new Disk();
    this.incarnations += 1;
    this.receivedSigterm = this.sidecar?.leaving === true;
    return this.disk;
  }

  pause(): void {
    this.#pauses += 1;
    this.#pausedSinceMs ??= this.#env.scheduler.nowMs;
    this.#log(3, () => "pauses");
  }

  /** Is never called from within the sidecar, so it may run microtasks between the deferred actions. */
  resume(order: "random" | "socketsFirst" = "random"): void {
    const { prng, counters } = this.#env;
    this.#log(4, () => "resumes");
    this.#pauses -= 1;
    if (this.paused) return;
    this.#pausedSinceMs = null;
    // An application request or a timer may run before the backlog of deferred actions.
    if (this.running && prng.happens(0.5)) {
      counters.readAfterPause += 1;
      this.poll();
    }
    if (order === "random" && prng.happens(0.5)) this.sidecar?.clock.fireDueTimers();
    const deferred = this.#deferred;
    this.#deferred = [];
    const together = prng.happens(0.5);
    if (together && deferred.length > 1) counters.batch += 1;
    for (const { sidecar, action } of deferred) {
      this.whenAwake(sidecar, action);
      if (!together) drainMicrotasks();
    }
    this.sidecar?.clock.reschedule();
  }

  /** Timers are scheduled in true time, so a change of the clock rate requires rescheduling them. */
  clockChanged(): void {
    this.sidecar?.clock.reschedule();
  }

  /**
   * Checks the core's current view, then lets each application process poll its sidecar.
   *
   * @param isRenewal The lease has been renewed, which a process with a pending long poll must learn from that poll.
   */
  poll(isRenewal = false): void {
    const { sidecar } = this;
    if (sidecar === null || this.paused) return;
    const { checks } = this.#env;
    try {
      if (sidecar.core !== null) {
        const view = sidecar.core.view(sidecar.clock.now());
        checks.onView(sidecar, sidecar.lastView, view);
        sidecar.lastView = view;
      }
      if (this.#env.swarm.readEveryMs === 0 || this.role !== "worker") return;
      for (const process of this.#processes.current)
        if (!process.ended && !(isRenewal && process.renewalPoll?.sidecar === sidecar)) this.#pollAs(sidecar, process);
      // A health check sends no client ID and does not act on the response.
      if (this.application.name !== null) sidecar.application.leader();
    } catch (error) {
      this.#env.fail(error);
    }
  }

  #pollAs(sidecar: NodeProcess, process: Application): void {
    process.connect(sidecar.application);
    this.#receive(sidecar, process, sidecar.application.leader(process.name, this.#terms));
  }

  /** The processes of some pods stand for plain pollers, which send neither `stretch` nor `after`. */
  get #terms(): PollTerms {
    return { acceptsStretch: this.variant % 3 !== 2, isContinuous: false };
  }

  /** Sends a long poll with `after`, unless one is pending. A response is sent from within the sidecar, so it waits. */
  #awaitRenewal(sidecar: NodeProcess, process: Application, previous: LeaderResponse): void {
    const { name } = process;
    if (name === null || !this.#terms.acceptsStretch || process.renewalPoll?.sidecar === sidecar) return;
    const { isFaultPhase, counters, pollForRenewal } = this.#env;
    if (!isFaultPhase || counters.renewalAwaited >= MAX_RENEWAL_POLLS || pollForRenewal === undefined) return;
    this.#env.scheduler.after(0, () => {
      if (sidecar.ended || this.paused || process.ended || process.renewalPoll?.sidecar === sidecar) return;
      const sentAt = this.holderNow();
      let isPending = true;
      const poll = pollForRenewal(sidecar, name, this.#terms, previous, (response) => {
        const { token, waitedMs = 0, remainingMs } = response;
        isPending = false;
        if (sidecar.ended) return;
        process.renewalPoll = null;
        if (this.paused) return;
        if (token !== null && waitedMs > 0) counters.renewalAwaited += 1;
        this.#receive(sidecar, process, response, sentAt + waitedMs + remainingMs);
      });
      if (isPending) process.renewalPoll = poll;
    });
  }

  /** @param countedUntil The deadline that a client without the sidecar's clock gets by adding up durations. */
  #receive(sidecar: NodeProcess, process: Application, response: LeaderResponse, countedUntil = -Infinity): void {
    const { checks } = this.#env;
    const { isLeader, token, deadlineMonotonicNs, reason, remainingMs, leaseMs } = response;
    checks.onResponse(sidecar, process, token);
    // The processes of some pods stand for clients that never extend.
    if (reason === "draining" && this.variant % 4 !== 1) this.#extendAs(sidecar, process, this.#terms.acceptsStretch);
    if (!isLeader || token === null || deadlineMonotonicNs === null) return;
    const until = holderMs(Math.max(countedUntil, deadlineOnHolderClock(deadlineMonotonicNs, sidecar)));
    checks.onGrant(sidecar, process, token, until);
    this.#awaitRenewal(sidecar, process, response);
    // A client library stops a quarter of the lease before its deadline, and gives the token up.
    if (remainingMs > leaseMs / 2) process.workToken = token;
    const isLibrary = process.name !== null && process.workToken === token && this.#env.swarm.applicationTimeoutMs > 0;
    if (isLibrary && this.#env.isFaultPhase && remainingMs < leaseMs / 4) this.requests.resignExpiring(process, token);
  }

  /** The process sends its latest token however old that is, and acts on any deadline that it receives. */
  #extendAs(sidecar: NodeProcess, process: Application, acceptsStretch: boolean): void {
    const { token } = process;
    if (token === null) return;
    const deadline = requestExtension(sidecar, () => sidecar.application.extend(token, acceptsStretch));
    if (deadline === null) return;
    if (deadline > (process.actsUntil ?? Infinity)) this.#env.counters.leadershipExtended += 1;
    this.#env.checks.onExtension(sidecar, process, token, deadline);
  }

  whenAwake(sidecar: NodeProcess, action: () => void): void {
    if (sidecar.ended) return;
    if (this.paused) this.#deferred.push({ sidecar, action });
    else action();
  }

  /** Bounds the work that one event causes, so that a livelock fails the seed instead of hanging the simulator. */
  countStep(): void {
    const { events } = this.#env.scheduler;
    this.#steps = events === this.#lastStepEvent ? this.#steps + 1 : 1;
    this.#lastStepEvent = events;
    if (this.#steps <= MAX_STEPS_PER_EVENT) return;
    throw new Violation("bounds", `n${this.position} takes more than ${MAX_STEPS_PER_EVENT} steps in one event`);
  }

  /** A crash point between two effects. Returns true if the process has crashed. */
  maybeCrash(fault: FaultCounter): boolean {
    const { prng, swarm, isFaultPhase, counters } = this.#env;
    if (!isFaultPhase || this.sidecar === null || !prng.happens(swarm.crashInStep)) return false;
    counters[fault] += 1;
    this.#log(6, () => fault);
    this.onExit();
    return true;
  }

  /** A fault point before each message. Returns true if the process has crashed; it may pause instead. */
  mayFailInStep(): boolean {
    if (this.maybeCrash("crashBetweenSends")) return true;
    this.#maybePause("pauseInStep", this.#env.swarm.pauseInStep);
    return false;
  }

  /** A fault point before the first round. Bootstraps are rare, so seeds with pauses use half of them. */
  mayPauseAfterBootstrap(): void {
    if (this.#env.swarm.pauseInStep > 0) this.#maybePause("pauseAfterBootstrap", 0.5);
  }

  #maybePause(fault: FaultCounter, probability: number): void {
    const { prng, isFaultPhase, counters, undoLater } = this.#env;
    if (!isFaultPhase || this.paused || !prng.happens(probability)) return;
    counters[fault] += 1;
    this.pause();
    undoLater(() => this.resume(), 0.5);
  }

  #log(mark: number, text: () => string): void {
    const { scheduler, transcript } = this.#env;
    transcript.add(scheduler.nowMs, this.position, mark, text);
  }
}
