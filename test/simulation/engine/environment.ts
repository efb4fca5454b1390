/** The state and services of a `World` that are shared by its machines, ports and fault injectors. */
import type { GroupRecord } from "../../../src/ports/group-lease.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import type { NodeProcess } from "./node-process.ts";
import type { MemoryGroupLease, RequestTiming } from "./ports/memory-group-lease.ts";
import type { Scheduler } from "./scheduler.ts";
import type { pollForRenewal } from "../workloads/renewal-poll.ts";
import type { Prng } from "./prng.ts";
import type { InvariantChecker } from "../invariants/checks.ts";
import type { SimulatedDns } from "./dns.ts";
import type { Machine } from "./machine.ts";
import type { IncarnationRegistry } from "./incarnations.ts";
import type { Network } from "./network.ts";
import type { RiskyMoment, Swarm, Counters } from "../configuration/swarm.ts";
import type { Transcript } from "./transcript.ts";
import type { Spectator } from "./spectator.ts";
import type { SimulatedTransport } from "./ports/transport-port.ts";

/** Follows what the checks of a schedule need from outside its applications. */
export interface ScheduleWatcher {
  onNodeEvent(sidecar: NodeProcess, event: NodeEvent): void;
  /** Called after an event that has changed the Lease. The record is null if the Lease was deleted. */
  onGroupLease(record: GroupRecord | null): void;
}

export interface Environment {
  readonly scheduler: Scheduler;
  readonly prng: Prng;
  readonly swarm: Swarm;
  readonly counters: Counters;
  readonly transcript: Transcript;
  readonly network: Network;
  readonly directory: SimulatedDns;
  readonly members: IncarnationRegistry;
  readonly checks: InvariantChecker;
  readonly machines: readonly Machine[];
  readonly groupLease: MemoryGroupLease;
  readonly api: {
    isAway: boolean;
    /** The positions of the machines that are disconnected from the API server. */
    readonly cutOff: Set<number>;
    /** Replaces the random timing of requests while it is set. */
    timing: ((request: "read" | "write") => RequestTiming) | null;
  };
  /** The transport that listens at each machine's address, by position. */
  readonly listeners: (SimulatedTransport | null)[];
  readonly spectator: Spectator;
  /** Whether faults may be injected now. */
  isFaultPhase: boolean;
  /** Is set only while a seed runs. The shipped handler needs simulated global timers, and cannot run in a browser. */
  pollForRenewal?: typeof pollForRenewal;
  /** Is set only in seeds with schedules. */
  scheduleWatcher?: ScheduleWatcher;
  /** Reports that a sidecar has exited on its own, so that the world schedules a restart. */
  readonly onExit: (machine: Machine) => void;
  /** Reports that a node was elected or became the holder, which may trigger a follow-up fault. */
  readonly onPromotion: (machine: Machine) => void;
  /** Reports a moment at which a burst of faults is likely to expose a bug. */
  readonly onRiskyMoment: (moment: RiskyMoment, machine: Machine) => void;
  /** Disconnects a machine from the API server for a random time. */
  readonly cutFromApi: (machine: Machine) => void;
  /** Undoes a fault after a random delay, at the latest when the fault phase ends. */
  readonly undoLater: (undo: () => void, meanUnits: number) => boolean;
  /** Reports an error in the code under test or in the simulator. The seed fails after the current event. */
  readonly fail: (error: unknown) => void;
}
