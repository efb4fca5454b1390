/**
 * Runs scenarios with the TypeScript client on Node 20, the oldest supported version. Node 20 can collect a timeout
 * signal to which only `AbortSignal.any` refers, so the driver collects garbage continuously.
 */
import { spawnSync } from "node:child_process";
import { delimiter, join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, it } from "vitest";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { play } from "./play.ts";

const candidates = (process.env["PATH"] ?? "").split(delimiter).map((directory) => join(directory, "node"));
const node = candidates.find((program) => spawnSync(program, ["--version"]).stdout?.toString().startsWith("v20."));

describe.skipIf(node === undefined)("the TypeScript client on Node 20 (needs Node 20 in PATH)", () => {
  let directory: TemporaryDirectory;
  let driver: readonly string[] = [];
  beforeAll(async () => {
    directory = await createTemporaryDirectory();
    const outfile = join(directory.path, "driver.mjs");
    await build({
      entryPoints: [join(import.meta.dirname, "drivers", "driver.ts")],
      outfile,
      bundle: true,
      platform: "node",
      target: "node20",
      format: "esm",
      banner: { js: "setInterval(gc, 50).unref();" },
    });
    driver = [node ?? "", "--expose-gc", outfile];
  });
  afterAll(() => directory.remove());

  it.concurrent("stops on SIGTERM although the sidecar hangs", async () => {
    const scenario = [
      { sidecar: "holds", token: 7 },
      { program: "runs" },
      { seen: "held", token: 7 },
      { sidecar: "hangs" },
      { signal: "SIGTERM" },
      { seen: "lost" },
      { program: "returns" },
      { seen: "ended" },
      { seen: "exit", status: 0 },
    ] as const;
    await play(scenario, driver);
  });

  it.concurrent("runs a job with a step", async () => {
    const scenario = [
      { lock: "report" },
      { sidecar: "holds", token: 7 },
      { program: "tries" },
      { seen: "held", token: 7 },
      { program: "steps" },
      { seen: "step", token: 7 },
      { seen: "time is up" },
      { program: "returns" },
      { seen: "release", token: 7 },
      { seen: "ran" },
      { seen: "exit", status: 0 },
    ] as const;
    await play(scenario, driver);
  });
});
