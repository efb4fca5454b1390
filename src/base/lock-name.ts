/** The name of a lock or job is any non-empty text without control characters, of at most MAX_LOCK_NAME_BYTES. */
import { MAX_LOCK_NAME_BYTES } from "./limits.ts";

const CONTROL = /\p{Cc}|\p{Cs}/u;

/** The maximum UTF-8 length of one UTF-16 code unit. */
const MAX_UNIT_BYTES = 3;

export function isLockName(name: string): boolean {
  const isShort = name.length * MAX_UNIT_BYTES <= MAX_LOCK_NAME_BYTES || utf8Length(name) <= MAX_LOCK_NAME_BYTES;
  return name !== "" && isShort && !CONTROL.test(name);
}

function utf8Length(text: string): number {
  let bytes = 0;
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0;
    bytes += code < 0x80 ? 1 : code < 0x8_00 ? 2 : code < 0x1_00_00 ? 3 : 4;
  }
  return bytes;
}
