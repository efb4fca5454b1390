/**
 * Branded types that prevent terms, indexes, member IDs, timestamps and tokens from being confused with each other.
 *
 * The constructors assert rather than report an error, because external input has already been validated against the
 * schemas by the time it reaches them.
 */
import { assert } from "./assert.ts";

declare const brand: unique symbol;
type Brand<T, Name extends string> = T & { readonly [brand]: Name };

/** A Raft term: an integer, 0 before the first election. */
export type Term = Brand<number, "Term">;

/** The position of a log entry. The first entry has index 1, and 0 is the position before it. */
export type LogIndex = Brand<number, "LogIndex">;

/** Identifies one incarnation of a member: 128 random bits, written as 32 lowercase hexadecimal digits. */
export type MemberId = Brand<string, "MemberId">;

/** A time on this node's CLOCK_MONOTONIC, in fractional milliseconds. Not comparable between nodes. */
export type MonotonicMs = Brand<number, "MonotonicMs">;

/**
 * A time on this node's *holder clock*, in milliseconds. That clock advances with the faster of CLOCK_MONOTONIC and the
 * boot-time clock, so suspending the machine cannot extend a lease. Not comparable with a `MonotonicMs`.
 */
export type HolderMs = Brand<number, "HolderMs">;

/** A fencing token: a positive integer below 2^53 that increases with every tenure. */
export type FencingToken = Brand<number, "FencingToken">;

/** A simultaneous reading of both clocks. Every step of the Raft core receives one. */
export interface Now {
  /** Used for promises, waits and election timeouts. */
  readonly monotonicMs: MonotonicMs;
  /** Used only for the holder's own lease. */
  readonly holderMs: HolderMs;
}

/** One incarnation of a pod. `id` is the identity; `name` is used for display and in certificates. */
export interface Member {
  readonly id: MemberId;
  readonly name: string;
  /** The `host:port` of the member's peer port when it joined. A hint that lets peers connect without DNS. */
  readonly address?: string;
}

const MEMBER_ID = /^[0-9a-f]{32}$/;

export function isMemberId(value: string): value is MemberId {
  return MEMBER_ID.test(value);
}

export function memberId(value: string): MemberId {
  assert(isMemberId(value), "a member ID is 32 lowercase hexadecimal digits");
  return value;
}

export function term(value: number): Term {
  assert(Number.isSafeInteger(value) && value >= 0, "a term is a non-negative safe integer");
  return value as Term;
}

export function logIndex(value: number): LogIndex {
  assert(Number.isSafeInteger(value) && value >= 0, "a log index is a non-negative safe integer");
  return value as LogIndex;
}

export function monotonicMs(value: number): MonotonicMs {
  assert(Number.isFinite(value), "a monotonic time is a finite number");
  return value as MonotonicMs;
}

export function holderMs(value: number): HolderMs {
  assert(Number.isFinite(value), "a holder clock time is a finite number");
  return value as HolderMs;
}

export function fencingToken(value: number): FencingToken {
  assert(Number.isSafeInteger(value) && value > 0, "a fencing token is a positive integer below 2^53");
  return value as FencingToken;
}

/** Where a pod runs, as the downward API reports it. */
export interface Location {
  readonly node: string;
  readonly zone: string | null;
}

/** The form of a node's name and of a zone, which Kubernetes enforces. */
export const LOCATION_NAME = /^[\w.-]{1,253}$/u;
