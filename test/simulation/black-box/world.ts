/**
 * The world of the black-box simulator, which runs sidecars of any version and judges only their responses. The seed
 * determines the whole run.
 */
import type { LeaseTiming } from "../../../src/core/lease/timing.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import type { PeerMessage } from "../../../src/ports/transport.ts";
import { MachineClock } from "../engine/clocks.ts";
import { SimulatedDns } from "../engine/dns.ts";
import { drawRate } from "../faults/faults.ts";
import { drainMicrotasks } from "../engine/microtasks.ts";
import { Network } from "../engine/network.ts";
import type { SimulatedTransport } from "../engine/ports/transport-port.ts";
import type { Prng } from "../engine/prng.ts";
import { Scheduler } from "../engine/scheduler.ts";
import { NO_SPECTATOR } from "../engine/spectator.ts";
import { type Counters, newCounters, type Swarm } from "../configuration/swarm.ts";
import { Transcript } from "../engine/transcript.ts";
import { CURRENT, type Release } from "./current.ts";
import { Holds } from "./holds.ts";
import { LeaseServer } from "./lease-server.ts";
import { Pod } from "./pod.ts";
import type { Sidecar } from "./sidecar.ts";

/** Something that a process does, and after which it may stall or crash. */
export type Activity =
  | { readonly kind: "event"; readonly event: NodeEvent }
  | { readonly kind: "message"; readonly to: string; readonly message: PeerMessage }
  | { readonly kind: "diskWrite" | "diskSync"; readonly operation: string }
  | { readonly kind: "leaseWrite" | "leaseResponse" };

export class BlackBoxWorld {
  readonly scheduler = new Scheduler(() => this.#afterEvent());
  readonly transcript = new Transcript();
  readonly counters: Counters = newCounters();
  readonly spectator = NO_SPECTATOR;
  readonly lease = new LeaseServer();
  readonly holds = new Holds();
  /** The peer messages and the requests for the Lease that all processes have sent. */
  readonly sent = { messages: 0, apiRequests: 0 };
  readonly listeners: (SimulatedTransport | null)[] = [];
  readonly prng: Prng;
  readonly swarm: Swarm;
  readonly timing: LeaseTiming;
  /** The release that the group starts on and is rolled back to. */
  readonly previous: Release;
  readonly network: Network;
  readonly directory: SimulatedDns;
  /** One slot for each replica, and one for a surge pod. */
  readonly machines: readonly Pod[];
  /** The mean time that a request to the API server takes in each direction. */
  apiDelayMs = 20;
  isFaultPhase = false;
  elections = 0;
  /** Is called from within the process, so a fault that it injects precedes the pod's next activity. */
  onActivity: (pod: Pod, activity: Activity) => void = () => undefined;
  #annotations: object | null = null;
  #failure: { readonly error: unknown } | null = null;

  constructor(prng: Prng, swarm: Swarm, timing: LeaseTiming, previous: Release) {
    const slots = swarm.replicas + 1;
    this.prng = prng;
    this.swarm = swarm;
    this.timing = timing;
    this.previous = previous;
    this.network = new Network(slots, swarm.healthyLink, this.scheduler, prng, this.counters);
    this.machines = Array.from({ length: slots }, (_, position) => {
      const clock = new MachineClock(0, prng.between(0, swarm.clockOffsetMs), drawRate(this));
      clock.wallErrorMs = prng.between(-swarm.wallErrorMs, swarm.wallErrorMs);
      return new Pod(position, clock, this);
    });
    this.directory = new SimulatedDns(slots, prng, swarm, this.counters);
    this.directory.isTerminating = (position) => (this.machines[position]?.sidecar ?? null) !== null;
    this.directory.podAt = (position) => this.machines[position]?.generation ?? 1;
  }

  /** The pods that the workload should have now. */
  get pods(): readonly Pod[] {
    return this.machines.slice(0, this.directory.size);
  }

  get isMixed(): boolean {
    return new Set(this.machines.flatMap(({ sidecar }) => sidecar?.release ?? [])).size > 1;
  }

  log(position: number, text: string): void {
    this.transcript.add(this.scheduler.nowMs, position, text.length, () => text);
  }

  /** The seed fails after the current event. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  /** Events serve only the transcript and the counters. Those used here have the same form in both versions. */
  onEvent({ machine, ended }: Sidecar, event: NodeEvent): void {
    if (ended || event.kind === "renewed") return;
    if (event.kind === "roleChanged" && event.role === "leader") this.elections += 1;
    if (event.kind === "founded" && this.isMixed) this.counters.bootstrapWhileMixed += 1;
    if (event.kind === "raisingTokens") this.counters.raisingTokens += 1;
    if (event.kind === "raisingTokens" && this.isMixed) this.counters.raisingTokensWhileMixed += 1;
    this.transcript.add(this.scheduler.nowMs, machine.position, event.kind.length, () => `* ${JSON.stringify(event)}`);
  }

  onAcquired({ machine, release }: Sidecar, hold: string): void {
    this.log(machine.position, `acquires ${hold}`);
    if (this.isMixed) this.counters[release === CURRENT ? "mixedGrantOnCurrent" : "mixedGrantOnPrevious"] += 1;
  }

  #afterEvent(): void {
    drainMicrotasks();
    const { annotations } = this.lease;
    if (annotations !== this.#annotations && "tenure/group" in annotations) {
      this.transcript.add(this.scheduler.nowMs, -1, 0, () => `Lease ${JSON.stringify(annotations)}`);
    }
    this.#annotations = annotations;
    if (this.#failure !== null) throw this.#failure.error;
  }
}
