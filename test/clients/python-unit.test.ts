/** Runs all unit tests of the Python client, including those that depend on real time. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";
import { installPython, pythonWith } from "../../scripts/python.ts";
import { WORKER_PACKAGES } from "../process/support/python-packages.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";

const CLIENT = join(import.meta.dirname, "..", "..", "clients", "python");

it("the Python client passes all of its unit tests", async (context) => {
  const skipReason = await installPython(WORKER_PACKAGES);
  context.skip(skipReason !== null, skipReason ?? "");
  const env = { ...process.env, PYTHONPATH: join(CLIENT, "src") };
  const options = { cwd: CLIENT, env, encoding: "utf8", timeout: HANG_TIMEOUT_MS } as const;
  const args = ["-m", "unittest", "discover", "--start-directory", "tests"];
  const { status, stdout, stderr } = spawnSync(pythonWith(WORKER_PACKAGES), args, options);
  expect(status, stdout + stderr).toBe(0);
});
