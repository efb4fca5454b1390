/**
 * The interface of a fuzz target, which wraps code that parses external input. A target must be deterministic, and
 * anything that it throws is a finding.
 */
import { isDeepStrictEqual } from "node:util";
import { type ErrorCode, TenureError } from "../../../src/base/errors.ts";
import type { Prng } from "./prng.ts";

/** Derives a new input from an existing one. `others` are corpus inputs for crossover. */
export type Mutator = (input: Buffer, prng: Prng, others: readonly Buffer[]) => Buffer;

export interface Target {
  /** Path prefixes of the source files whose coverage is measured. */
  readonly covers: readonly string[];
  /** Initial inputs, of which at least one must be valid. */
  readonly seeds: readonly [Buffer, ...Buffer[]];
  readonly mutate: Mutator;
  /** How many inputs may run concurrently. Default: 1. */
  readonly parallel?: number;
  /** The number of inputs in the short test. Targets that open a connection per input use fewer. */
  readonly sample?: number;
  /**
   * Returns a short description of the outcome; an input with a new outcome is kept. Throws or rejects if an invariant
   * of the target is violated.
   */
  run(input: Buffer): string | Promise<string>;
  close?(): Promise<void>;
}

/** A violated invariant of the code under test. */
export class Finding extends Error {
  override readonly name = "Finding";
}

export function require(condition: boolean, invariant: string): asserts condition {
  if (!condition) throw new Finding(invariant);
}

/** Converts an error with one of the expected codes into an outcome, and rethrows any other error. */
export function expectedError(error: unknown, codes: readonly ErrorCode[]): string {
  if (error instanceof TenureError && codes.includes(error.code)) return `${error.code}: ${shapeOf(error.message)}`;
  throw error;
}

/** Strips the parts of a message that echo the input, so that each validation rule yields one outcome. */
export function shapeOf(message: string): string {
  return message
    .replaceAll(/"(?:[^"\\]|\\.)*"?/gu, '"…"')
    .replace(/(?: received |[{[(]).*/u, "")
    .replace(/\.[^.]*(?=: Invalid key)/u, "")
    .replaceAll(/\b[0-9a-f]{8,}\b|-?\d[\d.e+]*/gu, "#")
    .slice(0, 100);
}

/** Deep equality as JSON preserves it, ignoring key order and the sign of zero. */
export function same(left: unknown, right: unknown): boolean {
  return isDeepStrictEqual(left, right) || isDeepStrictEqual(plain(left), plain(right));
}

function plain(value: unknown): unknown {
  return value === undefined ? undefined : JSON.parse(JSON.stringify(value));
}
