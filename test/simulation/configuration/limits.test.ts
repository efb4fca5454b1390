/** Checks the limits that the simulation lowers against their production values. */
import { describe, expect, it } from "vitest";
import * as PRODUCTION from "../../../src/base/limits.ts";
import { LIMIT_EVENTS, LIMIT_RANGES } from "./limits.ts";

function constantOf(field: string): string {
  if (field === "maxJobs") return "MAX_JOB_RECORDS";
  return field.replaceAll(/[A-Z]/g, "_$&").toUpperCase();
}

describe("the limits of the simulation", () => {
  it.each(Object.entries(LIMIT_RANGES))("lower %s, and count when it is reached", (name, [, highest]) => {
    const production = new Map(Object.entries(PRODUCTION)).get(constantOf(name));
    expect(production).toBeGreaterThan(highest);
    expect(Object.values(LIMIT_EVENTS)).toContain(name);
  });
});
