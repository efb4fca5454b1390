/** Runs the recipe for database migrations in docs/guides/multiple-workloads.md, with a file as the database. */
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { recipe } from "../support/chart/recipes.ts";
import { missingProgram } from "../support/example-worker.ts";
import { Link } from "../support/link.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { startDevGroup } from "./support/dev-group.ts";

const DIST = join(import.meta.dirname, "..", "..", "dist");
/** Like a tool without a lock, it migrates twice if two runs overlap. */
const MIGRATE = `#!/bin/sh
test -s schema && exit 0
test "$1" = --check && exit 1
sleep 0.5
echo migrated >>schema
`;

it("migrates once, and later pods start without a working sidecar", async (context) => {
  context.skip(missingProgram(["go"]) !== null, "needs go");
  const { path: cwd, remove } = await createTemporaryDirectory();
  onTestFinished(remove);
  writeFileSync(join(cwd, "migrate"), MIGRATE, { mode: 0o755 });
  const command = recipe("migration", "docs/guides/multiple-workloads.md").replaceAll("/app/", "./");
  const startPod = (url: string): Promise<unknown> => {
    const env = { PATH: [DIST, process.env["PATH"]].join(delimiter), TENURE_URL: url };
    return promisify(execFile)("sh", ["-c", command], { cwd, env, timeout: WAIT_TIMEOUT_MS, killSignal: "SIGKILL" });
  };

  const { urls } = await startDevGroup(["--replicas=2"]);
  await Promise.all(urls.map(startPod));

  // A link without a target resets every connection.
  const deadEnd = await Link.open();
  onTestFinished(() => deadEnd.close());
  await startPod(`127.0.0.1:${deadEnd.port}`);
  assertSafety(() => expect(readFileSync(join(cwd, "schema"), "utf8")).toBe("migrated\n"));
});
