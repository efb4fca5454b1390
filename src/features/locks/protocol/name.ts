/**
 * The names of locks and sets. A lock name is any non-empty text without control characters, of at most
 * MAX_LOCK_NAME_BYTES in UTF-8. Locks whose names are equal up to the last `/` form a set.
 */
import { MAX_LOCK_NAME_BYTES } from "../../../base/limits.ts";

const CONTROL = /\p{Cc}|\p{Cs}/u;
const PARTITION_SUFFIX = /\/(?<number>0|[1-9]\d{0,8})$/u;

/** The maximum UTF-8 length of one UTF-16 code unit. */
const MAX_UNIT_BYTES = 3;

export function isLockName(name: string): boolean {
  const isShort = name.length * MAX_UNIT_BYTES <= MAX_LOCK_NAME_BYTES || utf8Length(name) <= MAX_LOCK_NAME_BYTES;
  return name !== "" && isShort && !CONTROL.test(name);
}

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

function utf8Length(text: string): number {
  let bytes = 0;
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0;
    bytes += code < 0x80 ? 1 : code < 0x8_00 ? 2 : code < 0x1_00_00 ? 3 : 4;
  }
  return bytes;
}
