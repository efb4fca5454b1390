/**
 * Runs each script in scripts/ and compares its output with the recorded output.
 *
 * `UPDATE_TRANSCRIPTS=1 npx vitest run test/transcript` records the output again, and the diff then shows how the
 * protocol's behavior has changed. The `expect` commands in a script are still checked while recording.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { run } from "./harness/script.ts";

const SCRIPTS = new URL("scripts/", import.meta.url);
const UPDATE = process.env["UPDATE_TRANSCRIPTS"] === "1";

describe("transcripts", () => {
  for (const name of readdirSync(SCRIPTS).filter((file) => file.endsWith(".txt"))) {
    it(name.replace(".txt", ""), () => {
      const file = new URL(name, SCRIPTS);
      const recorded = readFileSync(file, "utf8");
      const produced = run(recorded);
      if (UPDATE) writeFileSync(file, produced);
      else expect(produced).toBe(recorded);
    });
  }
});
