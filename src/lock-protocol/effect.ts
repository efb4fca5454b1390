/**
 * What goes into the room of named locks, and what must be done after it.
 *
 * Nothing here waits for a disk. What a step says rests on the state of the core at that very moment.
 *
 * Collects the effects of one step. What a node says to itself stays inside.
 */
import type { FencingToken, Member, MonotonicMs } from "../base/types.ts";
import type { LockMessage } from "./message.ts";

export class LockOutbox {
  readonly #self: Member;
  readonly #send: LockOutgoing[] = [];
  readonly #toSelf: LockMessage[] = [];
  readonly #changed = new Set<string>();
  readonly #answered = new Set<string>();
  readonly #events: LockEvent[] = [];

  constructor(self: Member) {
    this.#self = self;
  }

  send(to: Member, message: LockMessage): void {
    if (to.id === this.#self.id) this.#toSelf.push(message);
    else this.#send.push({ to, message });
  }

  get hasNext(): boolean {
    return this.#toSelf.length > 0;
  }

  /** The next message of this node to itself. */
  next(): LockMessage | undefined {
    return this.#toSelf.shift();
  }

  changed(name: string): void {
    this.#changed.add(name);
  }

  answered(name: string): void {
    this.#answered.add(name);
  }

  event(event: LockEvent): void {
    this.#events.push(event);
  }

  finish(reserve: number): LockEffects {
    const [changed, answered] = [[...this.#changed], [...this.#answered]];
    return { send: this.#send, reserve, changed, answered, events: this.#events };
  }
}

export type LockInput =
  /** The core has made a step, or the instant of `wakeAt` has come. */
  | { readonly kind: "look" }
  | { readonly kind: "message"; readonly from: Member; readonly message: LockMessage }
  /**
   * A process of this pod wants the lock, or only looks who has it. It waits from the first time on, until it gets the
   * lock or leaves; to say it again changes nothing. `name` may be that of a share (see `shareName`): then it wants a
   * part of the set until it leaves.
   *
   * `client`: the name that the process gives itself; "" for those without one, who count as one process.
   */
  | { readonly kind: "ask"; readonly name: string; readonly client: string; readonly wants: "lock" | "look" }
  /** The client is not granted anything until its next `ask`. It keeps its holds, and its place in a lock's queue. */
  | { readonly kind: "suspend"; readonly name: string; readonly client: string }
  /** It asks no more. What it holds it keeps. */
  | { readonly kind: "leave"; readonly name: string; readonly client: string }
  /**
   * The process that had the lock under this token has stopped; or it is gone, and every deadline that it was told has
   * passed. For `keepMs`, nobody is to have the lock. An older token changes nothing.
   */
  | { readonly kind: "giveBack"; readonly name: string; readonly token: FencingToken; readonly keepMs: number }
  /**
   * A pod that is not eligible, or stops, asks for no lock, and tells nobody a deadline. What it holds is renewed until
   * it is given back.
   */
  | { readonly kind: "setEligible"; readonly eligible: boolean }
  /** This process ends soon: what it keeps for nobody, the leader is to keep. */
  | { readonly kind: "stop" };

export interface LockOutgoing {
  readonly to: Member;
  readonly message: LockMessage;
}

export interface LockEffects {
  /** Each may be lost. They wait for nothing, but never stand before what the core has sent. */
  readonly send: readonly LockOutgoing[];
  /** So many entries for tokens are to be appended: the input `reserve` of the core (N9). 0 nearly always. */
  readonly reserve: number;
  /** Locks of which this pod's processes would hear something else than before, each once. */
  readonly changed: readonly string[];
  /** Locks of which a process has its first answer now; for those who had one, nothing is new. */
  readonly answered: readonly string[];
  /** What happened, for observers; changes nothing. */
  readonly events: readonly LockEvent[];
}

export type LockEvent =
  /** A process of this pod has the lock. */
  | { readonly kind: "lockHeld"; readonly name: string; readonly token: FencingToken; readonly waitedMs: number }
  | { readonly kind: "lockGivenBack"; readonly name: string; readonly token: FencingToken }
  /** Its time ran out before a leader renewed it. */
  | { readonly kind: "lockLapsed"; readonly name: string; readonly token: FencingToken };

export type LockReason =
  /** This process has it. */
  | "holder"
  /** Another one of this pod has it. */
  | "other-process"
  /** This pod keeps it for nobody, as the last holder has asked. */
  | "kept"
  /** Another pod has it. */
  | "follower"
  | "free"
  /** The leader has not said who has it. The state of the core says why. */
  | "unknown"
  /** This pod may not hold locks. */
  | "ineligible"
  /** The pod became ineligible during this client's hold, and the client still has to release it. */
  | "draining"
  /** The group has no room for another one. */
  | "too-many-locks";

/** What one process hears of one lock at one moment. */
export interface LockStatus {
  readonly isLeader: boolean;
  /** The pod that has the lock, as far as this one knows; null: nobody, or unknown. */
  readonly holder: string | null;
  /** Null unless leader. */
  readonly token: FencingToken | null;
  /** What is left, in whole ms; 0 unless leader. */
  readonly remainingMs: number;
  /** The same on CLOCK_MONOTONIC; null unless leader. */
  readonly deadline: MonotonicMs | null;
  readonly reason: LockReason;
  /** The process of this pod that has it; null: none. */
  readonly client: string | null;
  /** The leader has said who has the lock since this process asked for it: a try is over. */
  readonly isAnswered: boolean;
  /** Larger after each change of what any process of this pod hears of this lock. */
  readonly version: number;
}

/** What one process hears of its share of a set at one moment. */
export interface ShareStatus {
  readonly locks: readonly { readonly name: string; readonly token: FencingToken; readonly wanted: boolean }[];
  /** What is left for all of them, in whole ms; 0 without any. */
  readonly remainingMs: number;
  /** The same on CLOCK_MONOTONIC; null without any. */
  readonly deadline: MonotonicMs | null;
  readonly reason:
    | Extract<LockReason, "holder" | "unknown" | "ineligible" | "draining" | "too-many-locks">
    /** The leader knows that it asks. */
    | "waiting"
    /** Others still have locks of this set, and it is shared out into another number of locks. */
    | "other-size";
  /** The leader has answered since this process asked. */
  readonly isAnswered: boolean;
}

/** A lock that a process of this pod has. */
export interface LocalHold {
  readonly name: string;
  /** What its process asks for: this lock, or a share of its set (see `shareName`). */
  readonly askedAs: string;
  readonly token: FencingToken;
  readonly client: string;
  /** The last deadline that the process was told, on CLOCK_MONOTONIC; null: none yet. */
  readonly issuedDeadline: MonotonicMs | null;
  /** It gets no further deadline, and must be released. */
  readonly isDraining: boolean;
}

/** One line of the leader's table, for people. */
export interface TableLine {
  readonly name: string;
  /** The pod that has it, with the token; null: nobody. */
  readonly holder: { readonly name: string; readonly token: FencingToken } | null;
  /** Kept for nobody, for so long. */
  readonly keptMs: number;
  /** Pods that wait, the longest first. */
  readonly waiting: readonly { readonly name: string; readonly waitedMs: number }[];
}
