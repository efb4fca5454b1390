/** What machines, ports and faults need to know of their world. There is one for each world. */
import type { MemoryGroupLease } from "./ports/memory-group-lease.ts";
import type { Agenda } from "./scheduler.ts";
import type { Chance } from "./prng.ts";
import type { Checks } from "./invariants/checks.ts";
import type { Directory } from "./directory.ts";
import type { Machine } from "./machine.ts";
import type { Members } from "./members.ts";
import type { Network } from "./network.ts";
import type { RiskyMoment, Swarm, Tally } from "./swarm.ts";
import type { Transcript } from "./transcript.ts";
import type { Spectator } from "./spectator.ts";
import type { SimulatedTransport } from "./ports/transport-port.ts";

export interface Surroundings {
  readonly agenda: Agenda;
  readonly chance: Chance;
  readonly swarm: Swarm;
  readonly tally: Tally;
  readonly transcript: Transcript;
  readonly network: Network;
  readonly directory: Directory;
  readonly members: Members;
  readonly checks: Checks;
  readonly machines: readonly Machine[];
  readonly groupLease: MemoryGroupLease;
  /** The API server: away for all, or for the machines at these positions. */
  readonly api: { isAway: boolean; readonly cutOff: Set<number> };
  /** Who listens at each machine's address. */
  readonly listening: (SimulatedTransport | null)[];
  readonly spectator: Spectator;
  /** Whether faults may strike now. */
  stormy: boolean;
  /** The process of a machine has ended by itself: the world sees to the restart. */
  readonly ended: (machine: Machine) => void;
  /** A node was elected, or began to hold: a good moment for a fault. */
  readonly promoted: (machine: Machine) => void;
  /** Reports a moment at which a burst of faults is likely to expose a bug. */
  readonly risky: (moment: RiskyMoment, machine: Machine) => void;
  /** Disconnects a machine from the API server for a random time. */
  readonly cutFromApi: (machine: Machine) => void;
  /** Undoes a fault after a random time, at the latest when the calm begins. */
  readonly undoLater: (undo: () => void, meanUnits: number) => boolean;
  /** Something is wrong with the code under test, or with the simulator: the seed ends after this event. */
  readonly broken: (error: unknown) => void;
}
