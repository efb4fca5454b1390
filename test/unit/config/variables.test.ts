/** The table of settings has valid defaults. test/compat checks that it keeps the released names. */
import { describe, expect, it } from "vitest";
import { KEYS, VARIABLES } from "../../../src/config/variables.ts";

describe("the table of settings", () => {
  it("has defaults that their own types accept", () => {
    for (const key of KEYS) {
      const { default: fallback, type: kind } = VARIABLES[key];
      if (fallback.text !== undefined) expect(kind.parse(fallback.text)).not.toBeUndefined();
    }
  });
});
