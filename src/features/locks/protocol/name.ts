/** Locks whose names are equal up to the last `/` form a set. */
import { isLockName } from "../../../base/lock-name.ts";

const PARTITION_SUFFIX = /\/(?<number>0|[1-9]\d{0,8})$/u;

/** Returns the name of the lock's set, including the trailing `/`. A lock without a `/` is a set of its own. */
export function setOf(name: string): string {
  return name.slice(0, name.lastIndexOf("/") + 1) || name;
}

/** Returns the zero-based partition number at the end of the name, or Infinity if there is none. */
export function partitionOf(name: string): number {
  return Number(PARTITION_SUFFIX.exec(name)?.groups?.["number"] ?? Infinity);
}

/** Whether all partitions of the set have valid lock names. `set` has no trailing `/`. */
export function isSetName(set: string, size: number): boolean {
  return set !== "" && isLockName(`${set}/${size - 1}`);
}
