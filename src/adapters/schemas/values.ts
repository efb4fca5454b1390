/** The schemas of simple values, from which those of the replicated state and of the messages are built. */
import * as v from "valibot";
import { MAX_NAME_LENGTH } from "../../base/limits.ts";

export type Schema<T> = v.GenericSchema<unknown, T>;

/** A superset of Kubernetes pod names that also admits host names. Only letters, digits, dots and hyphens. */
const NAME = /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/;

export const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0;

export const count = v.custom<number>(isCount, "must be a non-negative integer");

export const nameSchema = v.custom<string>(
  (value) => typeof value === "string" && value.length <= MAX_NAME_LENGTH && NAME.test(value),
  "must be a valid pod name",
);

/** A bounded list. The length is checked before the items, so an oversized list is rejected cheaply. */
export function list<T>(item: Schema<T>, minLength: number, maxLength: number): Schema<readonly T[]> {
  const hasValidLength = (value: unknown): boolean =>
    Array.isArray(value) && value.length >= minLength && value.length <= maxLength;
  return v.pipe(
    v.custom<unknown>(hasValidLength, `must be a list of ${minLength} to ${maxLength} items`),
    v.array(item),
  );
}
