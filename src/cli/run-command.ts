/** Parses and runs a CLI command. Results go to standard output; progress and errors go to standard error. */
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { messageOf, systemCodeOf, TenureError } from "../base/errors.ts";
import { SUCCESSOR_WATCH_MS } from "../base/limits.ts";
import type { Environment } from "../config/environment.ts";
import type { LockListResponse } from "../ports/named-locks.ts";
import { callSidecar } from "./client.ts";
import { copyRun } from "./copy-run.ts";
import { renderHelp } from "./help.ts";
import { type Holder, holderOf } from "./holder.ts";
import { renderJobs } from "./jobs.ts";
import { renderStatus } from "./status.ts";
import { PROGRAM } from "./diagnose.ts";
import { printable } from "./format.ts";

export const EXIT = { ok: 0, failure: 1, usage: 2, noHolder: 3 } as const;

const OPTIONS = {
  to: { type: "string" },
  json: { type: "boolean" },
  help: { type: "boolean", short: "h" },
  version: { type: "boolean", short: "v" },
} as const;

/** The delay before a progress message. A rejected request returns sooner than this. */
const PROGRESS_DELAY_MS = 500;
const POLL_INTERVAL_MS = 50;

/** Resolves to the exit status. */
export function runCommand(args: readonly string[], env: Environment, version: string): Promise<number> {
  return reportErrors(() => {
    const { values, positionals } = parseArgs({ args: [...args], options: OPTIONS, allowPositionals: true });
    const [command = "help", ...operands] = positionals;
    const extra = command === "copy-run" || command === "jobs" ? operands[1] : operands[0];
    if (extra !== undefined) return usageError(`unexpected argument "${extra}" for ${command}`);
    if (values.version === true) return print(`tenure ${version}`);
    return dispatch(values.help === true ? "help" : command, operands[0], values, env);
  });
}

/** Runs `work` and prints any error to standard error. Resolves to the exit status. */
export async function reportErrors(work: () => number | Promise<number>): Promise<number> {
  try {
    return await work();
  } catch (error) {
    if (systemCodeOf(error)?.startsWith("ERR_PARSE_ARGS") === true) return usageError(messageOf(error));
    const code = error instanceof TenureError ? `${error.code}: ` : "";
    console.error(printable(`tenure: ${code}${messageOf(error)}`));
    return EXIT.failure;
  }
}

async function dispatch(
  command: string,
  operand: string | undefined,
  { to, json = false }: { readonly to?: string; readonly json?: boolean },
  env: Environment,
): Promise<number> {
  switch (command) {
    case "help":
      return print(renderHelp());
    case "status":
      return showStatus(env, json);
    case "jobs":
      return showJobs(env, operand ?? "", json);
    case "transfer":
    case "resign":
      return handOver(env, command, to, json);
    case "copy-run":
      if (operand === undefined) return usageError("copy-run requires a directory");
      await copyRun(operand);
      return EXIT.ok;
    default:
      return usageError(`unknown command: ${command}`);
  }
}

export function print(text: string): number {
  console.log(text);
  return EXIT.ok;
}

export function usageError(problem: string): number {
  console.error(`tenure: ${printable(problem)}\nsee ${PROGRAM} help`);
  return EXIT.usage;
}

async function showStatus(env: Environment, asJson: boolean): Promise<number> {
  const cluster = await callSidecar(env, "/cluster");
  const history = await callSidecar(env, "/history");
  const holder = holderOf(cluster, history);
  const locks = await fetchLocks(env);
  const document = { holder, leader: cluster.standing, cluster, history, locks };
  print(asJson ? JSON.stringify(document, null, 2) : renderStatus(cluster, history, locks));
  return holder === null ? EXIT.noHolder : EXIT.ok;
}

async function showJobs(env: Environment, prefix: string, asJson: boolean): Promise<number> {
  const all = await callSidecar(env, "/jobs");
  const response = { ...all, jobs: all.jobs.filter(({ name }) => name.startsWith(prefix)) };
  return print(asJson ? JSON.stringify(response, null, 2) : renderJobs(response));
}

/** Returns undefined if the sidecar's version predates named locks. */
async function fetchLocks(env: Environment): Promise<LockListResponse | undefined> {
  try {
    return await callSidecar(env, "/locks");
  } catch (error) {
    if (error instanceof TenureError && error.code === "not_found") return undefined;
    throw error;
  }
}

/** Works only in the leader's own pod. The lock API is on loopback, so this requires permission to exec into it. */
async function handOver(
  env: Environment,
  command: "transfer" | "resign",
  to: string | undefined,
  asJson: boolean,
): Promise<number> {
  const { leaseDurationMs, self } = await callSidecar(env, "/cluster");
  const progressTimer = setTimeout(() => console.error("waiting for the application to stop"), PROGRESS_DELAY_MS);
  await callSidecar(env, `/${command}`, { to }).finally(() => clearTimeout(progressTimer));
  const holder = await waitForSuccessor(env, 3 * leaseDurationMs + SUCCESSOR_WATCH_MS);
  const next =
    holder === undefined
      ? "its sidecar is shutting down, so run status in another pod to see the next leader"
      : `${holder?.name ?? "no pod"} holds it now`;
  const text = printable(`${self} released the lock; ${next}`);
  print(asJson ? JSON.stringify({ released: true, from: self, holder: holder ?? null }, null, 2) : text);
  return holder === null ? EXIT.noHolder : EXIT.ok;
}

/** Polls for the next holder. Returns null on timeout, and undefined if the sidecar became unreachable first. */
async function waitForSuccessor(env: Environment, timeoutMs: number): Promise<Holder | null | undefined> {
  const deadline = performance.now() + timeoutMs;
  try {
    for (;;) {
      const cluster = await callSidecar(env, "/cluster");
      if (cluster.standing.name !== null) return holderOf(cluster, await callSidecar(env, "/history"));
      if (performance.now() >= deadline) return null;
      await delay(POLL_INTERVAL_MS);
    }
  } catch (error) {
    if (error instanceof TenureError) return undefined;
    throw error;
  }
}
