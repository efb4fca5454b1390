/**
 * What a lock may be called: any text without control characters, up to MAX_LOCK_NAME_BYTES in UTF-8. Its set is what
 * stands before the last `/`.
 */
import { MAX_LOCK_NAME_BYTES } from "../base/limits.ts";

const CONTROL = /\p{Cc}|\p{Cs}/u;
const SHARE = /^(?<set>.*)\/\n(?<of>\d+)$/su;
const NUMBER = /\/(?<number>0|[1-9]\d{0,8})$/u;

/** What a UTF-16 unit takes in UTF-8, at most. */
const MAX_UNIT_BYTES = 3;

export function isLockName(name: string): boolean {
  const isShort = name.length * MAX_UNIT_BYTES <= MAX_LOCK_NAME_BYTES || bytesOf(name) <= MAX_LOCK_NAME_BYTES;
  return name !== "" && isShort && !CONTROL.test(name);
}

/** With its `/`. A lock without one is a set of its own. */
export function setOf(name: string): string {
  return name.slice(0, name.lastIndexOf("/") + 1) || name;
}

/** Its place in a set that is shared out, from 0; Infinity: it has none. */
export function partitionOf(name: string): number {
  return Number(NUMBER.exec(name)?.groups?.["number"] ?? Infinity);
}

/** The largest set of that name has names that a lock may have. */
export function isSetName(set: string, of: number): boolean {
  return set !== "" && isLockName(`${set}/${of - 1}`);
}

/** What a process asks for that wants a share of a set. No lock has such a name. */
export function shareName(set: string, of: number): string {
  return `${set}/\n${of}`;
}

/** `set` as `setOf` has it; null: it is the name of a lock. */
export function readShareName(name: string): { readonly set: string; readonly of: number } | null {
  const { set, of } = SHARE.exec(name)?.groups ?? {};
  return set === undefined ? null : { set: `${set}/`, of: Number(of) };
}

/** In UTF-8. */
function bytesOf(text: string): number {
  let bytes = 0;
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0;
    bytes += code < 0x80 ? 1 : code < 0x8_00 ? 2 : code < 0x1_00_00 ? 3 : 4;
  }
  return bytes;
}
