/** Argument checks. An invalid argument fails before any request is sent. */

export const MAX_NAME_BYTES = 128;
/** Control characters, and unpaired surrogates, which UTF-8 cannot encode. */
export const INVALID_CHARACTERS = /\p{Cc}|\p{Cs}/gu;

export function invalidArgument(message: string): RangeError {
  return Object.assign(new RangeError(`tenure: ${message}`), { code: "invalid_argument" });
}

export function isLockName(name: unknown): boolean {
  if (typeof name !== "string") return false;
  return name !== "" && Buffer.byteLength(name) <= MAX_NAME_BYTES && name.search(INVALID_CHARACTERS) < 0;
}

export function checkLockName(name: string): void {
  if (isLockName(name)) return;
  throw invalidArgument(
    `the lock name ${JSON.stringify(name)} is invalid; ` +
      `expected 1 to ${MAX_NAME_BYTES} bytes of UTF-8 without control characters`,
  );
}

/** Checks that `count` is in range, and that `NAME/0` to `NAME/count-1` are valid lock names. */
export function checkLockSet(name: string, option: string, count: number, maxCount: number): void {
  if (!Number.isInteger(count) || count < 1 || count > maxCount) {
    throw invalidArgument(`${option} is ${count}; expected an integer from 1 to ${maxCount}`);
  }
  checkLockName(name);
  checkLockName(`${name}/${count - 1}`);
}

export function checkPositiveDuration(option: string, ms: number | undefined): void {
  if (ms === undefined || (typeof ms === "number" && ms > 0)) return;
  throw invalidArgument(`${option} is ${ms}; expected a positive number of milliseconds`);
}
