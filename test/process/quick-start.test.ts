/**
 * Runs the local commands of the first pages verbatim, in their own namespaces because they use fixed ports. A private
 * PostgreSQL server takes the place of the container, as the poller's page allows.
 */
import { execFile, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { recipe } from "../support/chart/recipes.ts";
import { missingProgram } from "../support/example-worker.ts";
import { claimsOf, violationsOf } from "../support/oracle.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";
import { expectNoViolation } from "../support/violation.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const MACHINE = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];

/** The page's shell blocks before the heading. */
function commandsOf(page: string, heading: string): readonly string[] {
  const [text = ""] = readFileSync(join(ROOT, page), "utf8").split(heading);
  return [...text.matchAll(/^```sh\n(.*?)^```$/gmsu)].map(([, commands = ""]) => commands);
}

const PAGE = "docs/getting-started/quick-start.md";
const [START = "", BUILD = "", WRAPPED = "", POLLING = ""] = commandsOf(PAGE, "## On a cluster");

/** Starts the quick start's sidecars in one terminal, and runs the commands in another. */
async function besideSidecars(context: TestContext, commands: string, env: Record<string, string> = {}) {
  const missing = missingProgram(["ip", "curl", "jq"]);
  context.skip(missing !== null, `needs ${missing}`);
  context.skip(spawnSync("unshare", [...MACHINE, "true"]).status !== 0, "needs root to create namespaces");
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const terminals = `
    ip link set lo up || exit
    sh -c "$START" >"$TMPDIR/output" &
    until grep -qs Ready "$TMPDIR/output"; do sleep 0.1; done
    ${commands}
  `;
  return promisify(execFile)("unshare", [...MACHINE, "bash", "-c", terminals], {
    cwd: ROOT,
    env: { PATH: process.env["PATH"], TMPDIR: directory.path, START, ...env },
    timeout: WAIT_TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
}

const SYSTEMS = [
  { system: "Linux", NODE_OPTIONS: "" },
  { system: "an imitation of macOS", NODE_OPTIONS: `--import=${import.meta.resolve("../support/like-macos.mjs")}` },
];

/** Checks that the first and the second worker took this many turns each, and that every turn had a higher token. */
function expectTurns(stdout: string, turns: number): void {
  const turn = String.raw`(?:first works with token \d+\n)+(?:second works with token \d+\n)+`;
  expect(stdout).toMatch(new RegExp(`^(?:${turn}){${turns}}$`, "u"));
  const tokens = [...new Set(stdout.match(/\d+/gu))].map(Number);
  expect(tokens).toHaveLength(2 * turns);
  expect(tokens).toEqual(tokens.toSorted((a, b) => a - b));
}

it("the quick start hands a wrapped worker over, and then fails a poller over", async (context) => {
  context.skip(missingProgram(["go"]) !== null, "needs go");
  // `npm test` has built tenure-run, and other tests are using it.
  const { stdout } = await besideSidecars(context, `npm() { :; }\n${BUILD}${WRAPPED}wait $second\n${POLLING}`);
  expectTurns(stdout, 2);
});

it.for(SYSTEMS)("the quick start's poller fails over by itself on $system", async ({ NODE_OPTIONS }, context) => {
  // The commands run in a POSIX shell, with no other programs than Node.js and sleep, and without /proc.
  const bare = `
    mkdir "$TMPDIR/bin" && ln -s "$(command -v node)" "$(command -v sleep)" "$TMPDIR/bin" || exit
    unshare --mount /bin/sh -c 'mount -t tmpfs none /proc && PATH=$TMPDIR/bin exec /bin/sh -c "$COMMANDS"'
  `;
  const { stdout } = await besideSidecars(context, bare, { COMMANDS: POLLING, NODE_OPTIONS });
  expectTurns(stdout, 1);
});

it("the guide's first consumer finishes its message before the second begins", async (context) => {
  context.skip(missingProgram(["redis-server", "go"]) !== null, "needs redis-server and go");
  const commands = `
    redis-server --bind 127.0.0.1 --save '' >/dev/null &
    until redis-cli ping >/dev/null 2>&1; do sleep 0.1; done
    export PATH="$PWD/dist:$PATH"
    ${commandsOf("docs/guides/leader-election.md", "### In Kubernetes").join("")}
    until [ "$(redis-cli llen inbox)" = 0 ]; do sleep 0.1; done
  `;
  const { stdout } = await besideSidecars(context, commands);
  expect(stdout).toMatch(/^3\n(?:handling a message .*\nhandled the message\n){3}$/u);
  expect(new Set(stdout.match(/token \d+/gu)).size).toBe(2);
});

it("the guide's second charge of an order waits for the first", async (context) => {
  context.skip(missingProgram(["python3"]) !== null, "needs python3");
  const commands = `
    python3 -u -c "$CHARGE" A & a=$!
    python3 -u -c "$CHARGE" B && wait $a
  `;
  const env = { CHARGE: recipe("mutex", "docs/guides/distributed-locks.md"), PYTHONPATH: "clients/python/src" };
  const { stdout } = await besideSidecars(context, commands, env);
  expect(stdout).toMatch(/^(?:(?<name>[AB]) has token \d+\n\k<name> is done\n){2}$/u);
  const [first = 0, second = 0] = (stdout.match(/\d+/gu) ?? []).map(Number);
  expect(second).toBeGreaterThan(first);
});

/** A row of the view `leaders`. */
const ROW = /^ (?<token>\d+) \|/gmu;

it("the fenced poller fails over, and its late write is rejected", async (context) => {
  context.skip(missingPostgres() !== null, missingPostgres() ?? "");
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  // A Unix socket is reachable from any network namespace.
  const socket = await postgres.query("SHOW unix_socket_directories");
  const database = { PGHOST: socket, PGPORT: String(postgres.port), PGUSER: "postgres" };

  const [start, , ...steps] = commandsOf("examples/poller/README.md", "## On a cluster");
  expect(start).toBe(START);
  const { stdout, stderr } = await besideSidecars(context, `docker() { :; }\n${steps.join("")}`, database);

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
