/**
 * The meaning of an unquoted YAML scalar in a manifest. Kubernetes reads YAML 1.1, in which `on` is a boolean and
 * `0644` is octal, but it leaves dates and `1:30` as strings. No schema of the `yaml` package matches that.
 */

const TRUE = /^(?:y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON)$/u;
const FALSE = /^(?:n|N|no|No|NO|false|False|FALSE|off|Off|OFF)$/u;
const NULL = /^(?:|~|null|Null|NULL)$/u;
const INTEGER = /^([-+]?)(0[xX][\da-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9]\d*)$/u;
const FLOAT = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?$/u;

/** Like Kubernetes, accepts only what fits in 64 bits, and also a sign after the prefix `0b`. */
function parseInteger(digits: string): bigint | undefined {
  const [, sign, magnitude] = INTEGER.exec(digits.replace(/^0b(?<sign>[-+])/u, "$<sign>0b")) ?? [];
  if (magnitude === undefined) return undefined;
  const integer = BigInt(magnitude.replace(/^0(?=\d)/u, "0o")) * (sign === "-" ? -1n : 1n);
  return integer === (sign === "" ? BigInt.asUintN(64, integer) : BigInt.asIntN(64, integer)) ? integer : undefined;
}

/** An integer that a number cannot represent exactly is a bigint. */
export function resolvePlain(text: string): string | number | bigint | boolean | null {
  if (NULL.test(text)) return null;
  if (TRUE.test(text)) return true;
  if (FALSE.test(text)) return false;
  if (!/^[-+.\d]/u.test(text)) return text;
  // After a leading point, an underscore must be between digits.
  const digits = text.replaceAll(text.startsWith(".") ? /(?<=\d)_(?=\d)/gu : "_", "");
  const integer = parseInteger(digits);
  if (integer === undefined) return FLOAT.test(digits) && Number.isFinite(Number(digits)) ? Number(digits) : text;
  return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer;
}

/** Whether every YAML parser reads the text as this string without quotes. */
export function isSafePlain(text: string): boolean {
  return /^(?:--)?[A-Za-z/][\w./=-]*$/u.test(text) && resolvePlain(text) === text;
}
