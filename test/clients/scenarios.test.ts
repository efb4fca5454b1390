/** Runs every scenario in clients/scenarios with every client library, against a fake sidecar. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, it } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { LANGUAGES } from "./languages.ts";
import { play } from "./play.ts";
import { readScenarios } from "./scenario.ts";

const scenarios = readScenarios();

describe.each(LANGUAGES)("the client for $name", ({ needs, command, earlyMs = 0, lacksCancellation = false }) => {
  const missing = missingProgram(needs);
  let directory = "";
  let driver: readonly string[] = [];
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "tenure-client-"));
    if (missing === null) driver = command(directory);
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  for (const { title, lines } of scenarios) {
    // Synchronous Python has no way to cancel a waiting call, so these scenarios do not apply to it.
    if (lacksCancellation && lines.some(({ program }) => program === "cancels")) continue;
    it.concurrent(`passes ${title}`, async (context) => {
      context.skip(missing !== null, `needs ${missing}`);
      await play(lines, driver, { earlyMs });
    });
  }
});
