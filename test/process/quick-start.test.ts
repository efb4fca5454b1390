/**
 * Runs the local commands of docs/getting-started/quick-start.md verbatim, in their own namespaces because they use
 * fixed ports. A private PostgreSQL server takes the place of the container, as the page allows.
 */
import { execFile, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { claimsOf, violationsOf } from "../support/oracle.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";
import { expectNoViolation } from "../support/violation.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const PAGE = readFileSync(join(ROOT, "docs", "getting-started", "quick-start.md"), "utf8");
const [LOCAL = ""] = PAGE.split("## On a cluster");
const [START = "", , ...STEPS] = [...LOCAL.matchAll(/^```sh\n(.*?)^```$/gmsu)].map(([, commands = ""]) => commands);

const MACHINE = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
const TERMINALS = `
  ip link set lo up || exit
  sh -c "$START" >"$TMPDIR/output" &
  until grep -qs Ready "$TMPDIR/output"; do sleep 0.1; done
  docker() { :; }
  ${STEPS.join("")}
`;
/** A row of the view `leaders`. */
const ROW = /^ (?<token>\d+) \|/gmu;

it("the quick start fails over, and rejects the late write", async (context) => {
  const missing = missingProgram(["ip", "curl", "jq"]);
  context.skip(missing !== null, `needs ${missing}`);
  context.skip(missingPostgres() !== null, missingPostgres() ?? "");
  context.skip(spawnSync("unshare", [...MACHINE, "true"]).status !== 0, "needs root to create namespaces");
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  // A Unix socket is reachable from any network namespace.
  const socket = await postgres.query("SHOW unix_socket_directories");
  const database = { PGHOST: socket, PGPORT: String(postgres.port), PGUSER: "postgres" };

  const { stdout, stderr } = await promisify(execFile)("unshare", [...MACHINE, "bash", "-c", TERMINALS], {
    cwd: ROOT,
    env: { PATH: process.env["PATH"], TMPDIR: directory.path, START, ...database },
    timeout: WAIT_TIMEOUT_MS,
    killSignal: "SIGKILL",
  });

  const rows = (await postgres.query("SELECT token, extract(epoch FROM at) * 1000 FROM work")).split("\n");
  const writes = rows.map((row) => {
    const [token = 0, atMs = 0] = row.split("|").map(Number);
    return { name: "a poller", token, atMs };
  });
  expectNoViolation(violationsOf(claimsOf(writes)));

  const output = stdout + stderr;
  expect(stdout.match(/"isLeader": \w+/gu), output).toEqual(['"isLeader": true', '"isLeader": false']);
  const [, before = "", after = ""] = stdout.split("token      |");
  expect(before, output).toMatch(ROW);
  const tokens = [...after.matchAll(ROW)].map(({ groups }) => groups?.["token"]);
  expect(tokens.length, output).toBeGreaterThan(1);
  expect(stderr).toMatch(new RegExp(`token ${tokens[0]} .* is superseded`, "u"));
  expect(claimsOf(writes).length).toBeGreaterThan(1);
});
