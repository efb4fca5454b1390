/**
 * The send queue of one connection, with the limits of src/adapters/transport. As with a TLS socket, no write completes
 * within the event loop turn that made it: a message counts as queued until the link has carried it, and a link that is
 * cut or clogged carries nothing.
 */
import { LOCK_BACKPRESSURE_BYTES, MAX_PEER_QUEUE_BYTES } from "../../../../src/base/limits.ts";
import { yieldsToBackpressure } from "../../../../src/features/locks/protocol/message.ts";
import type { PeerMessage } from "../../../../src/ports/transport.ts";
import type { Environment } from "../environment.ts";

type QueueEnvironment = Pick<Environment, "scheduler" | "swarm" | "counters" | "network" | "isFaultPhase">;

/** Typical encoded sizes. Encoding every message would slow the simulation down. */
export const MESSAGE_BYTES = 200;
export const ITEM_BYTES = 100;

export class SendQueue {
  readonly #from: number;
  readonly #to: number;
  readonly #env: QueueEnvironment;
  readonly #writes: { readonly bytes: number; readonly carriedAtMs: number }[] = [];
  #bytes = 0;

  constructor(from: number, to: number, env: QueueEnvironment) {
    this.#from = from;
    this.#to = to;
    this.#env = env;
  }

  /** Returns false if the message must be dropped. */
  offer(message: PeerMessage): boolean {
    const { scheduler, swarm, counters, network, isFaultPhase } = this.#env;
    const { lockBackpressureBytes = LOCK_BACKPRESSURE_BYTES, maxPeerQueueBytes = MAX_PEER_QUEUE_BYTES } = swarm.limits;
    this.#drain();
    if (this.#bytes > lockBackpressureBytes) {
      if (message.kind === "lockTable") counters.tableUnderBackpressure += 1;
      if (yieldsToBackpressure(message)) {
        counters.lockMessageDropped += 1;
        return false;
      }
    }
    const bytes = MESSAGE_BYTES + ITEM_BYTES * itemsOf(message);
    // The production limit exceeds the largest frame, so an empty queue accepts any message.
    if (this.#bytes > 0 && this.#bytes + bytes > (isFaultPhase ? maxPeerQueueBytes : MAX_PEER_QUEUE_BYTES)) {
      counters.peerQueueFull += 1;
      return false;
    }
    this.#bytes += bytes;
    this.#writes.push({ bytes, carriedAtMs: scheduler.nowMs + network.settings.latencyMs });
    return true;
  }

  #drain(): void {
    const openUntilMs = this.#env.network.openUntilMs(this.#from, this.#to);
    while ((this.#writes[0]?.carriedAtMs ?? Infinity) < openUntilMs) this.#bytes -= this.#writes.shift()?.bytes ?? 0;
  }
}

/** The number of entries, rows and records in a message. */
function itemsOf(message: PeerMessage): number {
  if ("entries" in message) return message.entries.length;
  if ("peers" in message) return message.rows.length + message.peers.length;
  if ("rows" in message) return message.rows.length + (message.shares?.length ?? 0);
  if ("snapshot" in message) return message.snapshot.lock.length + (message.snapshot.jobs?.length ?? 0);
  if ("operations" in message) return message.operations.length;
  return "jobs" in message ? message.jobs.length : 0;
}
