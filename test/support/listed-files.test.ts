/** Tests the check of the file lists in test/parts.ts. */
import { expect, it } from "vitest";
import { requireListed } from "./listed-files.ts";

it("reports each listed file that is missing, also within braces", () => {
  const patterns = ["*.test.ts", "absent.ts", "{listed-files,renamed}.ts", "absent/**/*.ts"];
  expect(() => requireListed(import.meta.dirname, patterns)).toThrow(
    /: absent\.ts, renamed\.ts, absent\/\*\*\/\*\.ts$/u,
  );
});
