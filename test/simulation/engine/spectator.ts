/** An observer of a simulation, such as the playground. A spectator must not affect the run. */
import type { NodeEvent } from "../../../src/ports/observer.ts";
import type { PeerMessage } from "../../../src/ports/transport.ts";
import type { RequestTiming } from "./ports/memory-group-lease.ts";
import type { Machine } from "./machine.ts";

export interface Spectator {
  /** Called after each event and all of its microtasks. */
  afterEvent(): void;
  /** @param arrivalMs null if the message was dropped or is queued on a clogged link */
  onSend(from: number, to: number, message: PeerMessage, arrivalMs: number | null): void;
  /** A machine has sent a request to the API server. */
  onApiRequest(from: number, request: "read" | "write", timing: RequestTiming): void;
  onNodeEvent(machine: Machine, event: NodeEvent): void;
}

export const NO_SPECTATOR: Spectator = {
  afterEvent: () => undefined,
  onSend: () => undefined,
  onApiRequest: () => undefined,
  onNodeEvent: () => undefined,
};
