/** Who watches a world from outside, such as the playground. Nothing that it does may change what happens. */
import type { NodeEvent } from "../../src/ports/observer.ts";
import type { PeerMessage } from "../../src/ports/transport.ts";
import type { Journey } from "./ports/memory-group-lease.ts";
import type { Machine } from "./machine.ts";

export interface Spectator {
  /** An event is over, with everything that it set off. */
  happened(): void;
  /** @param arrivalMs null: the message is lost, or waits on a clogged link */
  sent(from: number, to: number, message: PeerMessage, arrivalMs: number | null): void;
  /** A machine has sent a request to the API server. */
  asked(from: number, request: "read" | "write", journey: Journey): void;
  told(machine: Machine, event: NodeEvent): void;
}

export const NOBODY: Spectator = {
  happened: () => undefined,
  sent: () => undefined,
  asked: () => undefined,
  told: () => undefined,
};
