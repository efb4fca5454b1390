/**
 * What a client in this pod can request: to acquire a lock, to watch a lock, to receive a share of a set, or to
 * acquire one permit of a semaphore.
 *
 * `client` is the client ID, or "" for all clients without one, which count as a single client. None of these types is
 * serialized.
 */
import type { MonotonicMs } from "../../../base/types.ts";

/** What runs under a lock. A mutex or a job ends by itself, whereas a worker runs for as long as it holds the lock. */
export type Purpose = "mutex" | "job" | "worker";

/** The part of the pod's rights that concerns named locks. See src/ports/rights.ts. */
export interface LockRights {
  readonly mayWork: boolean;
  readonly mayServe: boolean;
}

export interface LockInterest {
  /** A client can both wait for and watch a lock. The two requests are independent of each other. */
  readonly kind: "lock" | "watch";
  readonly name: string;
  readonly client: string;
  /** The waiter is served in order of arrival, instead of being balanced among the locks of its set. */
  readonly isFifo?: boolean;
  /** The default is `worker`. */
  readonly purpose?: Purpose;
}

/** Identifies one client's share of a set. */
export interface ShareId {
  /** Includes the trailing `/`; see `setOf`. */
  readonly set: string;
  /** The partition count that the client uses for the set. */
  readonly size: number;
  readonly client: string;
}

export interface ShareInterest extends ShareId {
  readonly kind: "share";
  /** Whether the client accepts further partitions. If not, it keeps those that it holds. */
  readonly more: boolean;
}

/** One caller's request for any one of the first `size` locks of a set. */
export interface PermitInterest {
  readonly kind: "permit";
  /** Includes the trailing `/`; see `setOf`. */
  readonly set: string;
  readonly size: number;
  readonly client: string;
  /** Distinguishes the requests of one client. */
  readonly request: number;
  /** When the caller began to wait. It keeps its place in the queue if the request is suspended or repeated. */
  readonly since: MonotonicMs;
}

export type Interest = LockInterest | ShareInterest | PermitInterest;

/** An opaque key for the subject of change notifications: a lock, a set with a partition count, or a permit request. */
export type Topic = string;

export function lockTopic(name: string): Topic {
  return name;
}

/** Cannot collide with the topic of a lock, because lock names contain no control characters. */
export function shareTopic({ set, size }: ShareId): Topic {
  return `${set}\n${size}`;
}

export function topicOf(interest: Interest): Topic {
  if (interest.kind === "permit") return `\n${interest.client}\n${interest.request}`;
  return interest.kind === "share" ? shareTopic(interest) : lockTopic(interest.name);
}

/** An opaque map key that is equal for repetitions of one request. It ignores `more`, `isFifo` and `purpose`. */
export function keyOf(interest: Interest): string {
  return `${interest.kind} ${interest.client} ${topicOf(interest)}`;
}

/** Whether the client wants to be granted a lock. */
export function isAcquiring(interest: Interest): boolean {
  return interest.kind === "share" ? interest.more : interest.kind !== "watch";
}

export function purposeOf(interest: Interest): Purpose {
  if (interest.kind === "permit") return "mutex";
  return interest.kind === "share" ? "worker" : (interest.purpose ?? "worker");
}

export function mayAcquire({ mayWork, mayServe }: LockRights, purpose: Purpose): boolean {
  return purpose === "mutex" ? mayServe : mayWork;
}

export function mayKeep({ mayWork, mayServe }: LockRights, purpose: Purpose): boolean {
  return purpose === "worker" ? mayWork : mayServe;
}
