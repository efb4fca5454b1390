/**
 * Runs the commands of docs/getting-started/local-development.md verbatim. They use fixed ports, so they run
 * in their own namespaces, where no DNS server is reachable.
 */
import { execFile, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { recipe } from "../support/chart/recipes.ts";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const PAGE = "docs/getting-started/local-development.md";
const START = recipe("start", PAGE);
const [, START_GROUP = ""] = /`(npm run dev -- --replicas .*?)`/u.exec(readFileSync(join(ROOT, PAGE), "utf8")) ?? [];

const MACHINE = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
/** Runs each terminal's commands in a separate shell. Their output goes to stderr too, which a failure shows. */
const TERMINALS = `
  ip link set lo up || exit
  sh -c "$START_GROUP" | tee "$TMPDIR/output" >&2 &
  until grep -qs Ready "$TMPDIR/output"; do sleep 0.1; done
  until [ "$(curl -sS http://127.0.0.1:4040/cluster | grep -o '"voter":true' | wc -l)" = 3 ]; do
    echo "waiting for three voters" >&2
    sleep 0.5
  done
  sh -ec "$EXPLORE"
`;

it.for([
  { block: "transfer", programs: [], output: /dev-0 released the lock; dev-2 holds it now/u },
  { block: "job", programs: ["go"], output: /^report +failed [^]*has ended in dev-0: succeeded/mu },
])("the commands in the local development guide work: $block", async ({ block, programs, output }, context) => {
  const missing = missingProgram(["ip", "curl", ...programs]);
  context.skip(missing !== null, `needs ${missing}`);
  context.skip(spawnSync("unshare", [...MACHINE, "true"]).status !== 0, "needs root to create namespaces");
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  expect(START_GROUP).toContain(START.trim());
  const PATH = `${join(ROOT, "dist")}:${process.env["PATH"]}`;
  const env = { PATH, TMPDIR: directory.path, START_GROUP, EXPLORE: recipe(block, PAGE) };
  const shell = promisify(execFile)("unshare", [...MACHINE, "sh", "-c", TERMINALS], {
    cwd: ROOT,
    env,
    timeout: WAIT_TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
  const { stdout } = await shell;
  expect(stdout).toMatch(output);
});
