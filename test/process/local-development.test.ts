/**
 * Runs the commands of docs/getting-started/local-development.md verbatim. They use fixed ports and a fixed directory,
 * so they run in their own namespaces, where no DNS server is reachable.
 */
import { execFile, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const PAGE = readFileSync(join(ROOT, "docs", "getting-started", "local-development.md"), "utf8");
const [FIRST = "", SECOND = ""] = [...PAGE.matchAll(/^```sh\n(.*?)^```$/gmsu)].map(([, commands = ""]) => commands);
const [, THIRD = ""] = /third terminal, `(.*?)`/u.exec(PAGE) ?? [];

const MACHINE = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
/** Runs each terminal's commands in a separate shell, and queries the sidecars as the page describes. */
const TERMINALS = `
  ip link set lo up && mount --bind "$DIRECTORY" /tmp/tenure || exit
  answers() { until curl -s "http://127.0.0.1:$1/leader" | grep "$2"; do sleep 0.1; done; }
  sh -c "$FIRST" &
  answers 4040 '"isLeader":true,"name":"app-0"'
  sh -c "$EXPORTS$SECOND" &
  answers 4041 '"isLeader":false,"name":"app-0"'
  sh -c "$THIRD"
  answers 4041 '"isLeader":true,"name":"app-1"'
`;

it("the commands in the local development guide work", async (context) => {
  const missing = missingProgram(["ip", "curl"]);
  context.skip(missing !== null, `needs ${missing}`);
  context.skip(spawnSync("unshare", [...MACHINE, "true"]).status !== 0, "needs root to create namespaces");
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  mkdirSync("/tmp/tenure", { recursive: true });
  const isExport = (line: string): boolean => line.startsWith("export ");
  const env = {
    PATH: process.env["PATH"],
    DIRECTORY: directory.path,
    // The bundle is already built.
    FIRST: FIRST.replace(/^npm run build .*$/mu, ""),
    EXPORTS: FIRST.split("\n").filter(isExport).join("\n").concat("\n"),
    SECOND,
    THIRD,
  };
  const shell = promisify(execFile)("unshare", [...MACHINE, "sh", "-c", TERMINALS], {
    cwd: ROOT,
    env,
    timeout: 60_000,
  });
  const { stdout } = await shell;
  expect(stdout).toContain("app-1");
});
