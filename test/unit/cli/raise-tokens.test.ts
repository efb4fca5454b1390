/** The operand of `raise-tokens`. test/integration/raise-tokens.test.ts covers what the command does. */
import { expect, it } from "vitest";
import { parseCommandLine } from "../../../src/cli/command-line.ts";
import { MAX_RAISED_TOKEN } from "../../../src/cli/raise-tokens.ts";
import { run, TOKEN } from "../../support/run-command.ts";

it.each(["%", "%.", '%"', '"%"', "'%'", "“%”", String.raw`%\"`, " %,", "%\r"])("accepts a token as %j", (form) => {
  const operand = form.replace("%", String(TOKEN));
  expect(parseCommandLine(["raise-tokens", operand])).toEqual({ kind: "raise-tokens", token: TOKEN });
});

it.each(["0", "1e15", "262,400,000", "262.400.000", "0x10", "TOKEN", "", `${MAX_RAISED_TOKEN + 1}`, `${TOKEN}00`])(
  "refuses %j with status 2, and says what it expects",
  async (operand) => {
    const { status, err } = await run({}, "raise-tokens", operand);
    expect([status, err]).toEqual([2, expect.stringContaining(`"${operand}" is not a token: expected only digits`)]);
  },
);

it("requires a token", async () => {
  const { status, err } = await run({}, "raise-tokens");
  expect([status, err]).toEqual([2, expect.stringContaining("requires the token from the fence's error")]);
});
