/**
 * Sends the messages of the Raft core while log writes are in progress. An append or a reply that depends on such a
 * write is held, and its durable part is sent ahead of it, so that a slow disk does not interrupt the heartbeats.
 */
import { type Member, type MemberId, monotonicMs } from "../base/types.ts";
import { supersede } from "../core/raft/durability.ts";
import type { Outgoing } from "../core/raft/effect.ts";
import type { Message } from "../core/raft/message.ts";
import type { Clock } from "../ports/clock.ts";

export interface HeldMessagesOptions {
  readonly clock: Clock;
  /** How long a message waits before its durable part is sent. A healthy disk then causes no additional messages. */
  readonly holdMs: number;
  /** Returns the part of the message that may be sent now, which may be the message itself. */
  readonly durablePart: (message: Message) => Message;
  readonly send: (to: Member, message: Message) => void;
}

export class HeldMessages {
  readonly #options: HeldMessagesOptions;
  /** The latest message for each member. */
  readonly #held = new Map<MemberId, Outgoing>();
  #cancelTimer: (() => void) | null = null;

  constructor(options: HeldMessagesOptions) {
    this.#options = options;
  }

  sendOrHold({ to, message: next }: Outgoing): void {
    const { clock, holdMs, durablePart, send } = this.#options;
    const earlier = this.#held.get(to.id)?.message;
    const isSuperseded = earlier?.kind === next.kind;
    const message = isSuperseded ? supersede(earlier, next) : next;
    if (isSuperseded) this.#held.delete(to.id);
    if (durablePart(message) === message) return send(to, message);
    this.#held.set(to.id, { to, message });
    this.#cancelTimer ??= clock.wakeAt(monotonicMs(clock.monotonic() + holdMs), () => this.release());
  }

  /** Sends the durable part of every held message. Call it after each sync. */
  release(): void {
    const { clock, durablePart, send } = this.#options;
    this.#stopTimer();
    for (const { to, message } of this.#held.values()) {
      const part = durablePart(message);
      if (part === message) this.#held.delete(to.id);
      send(to, withFreshOrigin(part, clock));
    }
  }

  discard(): void {
    this.#stopTimer();
    this.#held.clear();
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }
}

/** Renews the origin timestamp of a reply that has waited, so that more of the lease remains after a handover (L7). */
export function withFreshOrigin(message: Message, clock: Clock): Message {
  return message.kind === "appendReply"
    ? { ...message, origin: { ...message.origin, at: clock.now().holderMs } }
    : message;
}
