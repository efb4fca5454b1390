/** The name of a lock or job is any non-empty text without control characters, of at most MAX_LOCK_NAME_BYTES. */
import { MAX_LOCK_NAME_BYTES } from "./limits.ts";

const CONTROL = /\p{Cc}|\p{Cs}/u;

/** A handover validates every name several times, and counting bytes is slow. */
const PRINTABLE_ASCII = /^[ -~]+$/u;

export function isLockName(name: string): boolean {
  if (PRINTABLE_ASCII.test(name)) return name.length <= MAX_LOCK_NAME_BYTES;
  return name !== "" && utf8Length(name) <= MAX_LOCK_NAME_BYTES && !CONTROL.test(name);
}

function utf8Length(text: string): number {
  let bytes = 0;
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0;
    bytes += code < 0x80 ? 1 : code < 0x8_00 ? 2 : code < 0x1_00_00 ? 3 : 4;
  }
  return bytes;
}
