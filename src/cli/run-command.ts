/**
 * Runs a command for people. What was asked for goes to standard output, everything else to standard error.
 */
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { messageOf, systemCodeOf, TenureError } from "../base/errors.ts";
import { SUCCESSOR_WATCH_MS } from "../base/limits.ts";
import type { Environment } from "../config/environment.ts";
import type { LockListResponse } from "../ports/named-locks.ts";
import { ask } from "./client.ts";
import { copyRun } from "./copy-run.ts";
import { renderHelp } from "./help.ts";
import { type Holder, holderOf } from "./holder.ts";
import { renderStatus } from "./status.ts";
import { PROGRAM } from "./diagnose.ts";
import { printable } from "./format.ts";

export const EXIT = { fine: 0, fault: 1, usage: 2, noHolder: 3 } as const;

const OPTIONS = {
  to: { type: "string" },
  json: { type: "boolean" },
  help: { type: "boolean", short: "h" },
  version: { type: "boolean", short: "v" },
} as const;

/** Refusals come sooner. */
const LONG_MS = 500;
const LOOK_EVERY_MS = 50;

/** Resolves to the exit status. */
export function runCommand(args: readonly string[], env: Environment, version: string): Promise<number> {
  return attempt(() => {
    const { values, positionals } = parseArgs({ args: [...args], options: OPTIONS, allowPositionals: true });
    const [command = "help", ...operands] = positionals;
    const stray = command === "copy-run" ? operands[1] : operands[0];
    if (stray !== undefined) return misused(`${command} does not take "${stray}"`);
    if (values.version === true) return say(`tenure ${version}`);
    return perform(values.help === true ? "help" : command, operands[0], values, env);
  });
}

/** Says what went wrong on standard error. Resolves to the exit status. */
export async function attempt(work: () => number | Promise<number>): Promise<number> {
  try {
    return await work();
  } catch (error) {
    if (systemCodeOf(error)?.startsWith("ERR_PARSE_ARGS") === true) return misused(messageOf(error));
    const code = error instanceof TenureError ? `${error.code}: ` : "";
    console.error(printable(`tenure: ${code}${messageOf(error)}`));
    return EXIT.fault;
  }
}

async function perform(
  command: string,
  directory: string | undefined,
  { to, json = false }: { readonly to?: string; readonly json?: boolean },
  env: Environment,
): Promise<number> {
  switch (command) {
    case "help":
      return say(renderHelp());
    case "status":
      return showStatus(env, json);
    case "transfer":
    case "resign":
      return handOver(env, command, to, json);
    case "copy-run":
      if (directory === undefined) return misused("copy-run needs a directory");
      await copyRun(directory);
      return EXIT.fine;
    default:
      return misused(`no such command: ${command}`);
  }
}

export function say(text: string): number {
  console.log(text);
  return EXIT.fine;
}

export function misused(problem: string): number {
  console.error(`tenure: ${printable(problem)}\nsee ${PROGRAM} help`);
  return EXIT.usage;
}

async function showStatus(env: Environment, asJson: boolean): Promise<number> {
  const cluster = await ask(env, "/cluster");
  const history = await ask(env, "/history");
  const holder = holderOf(cluster, history);
  const locks = await askForLocks(env);
  const document = { holder, leader: cluster.standing, cluster, history, locks };
  say(asJson ? JSON.stringify(document, null, 2) : renderStatus(cluster, history, locks));
  return holder === null ? EXIT.noHolder : EXIT.fine;
}

/** Undefined: the sidecar is of an earlier version, which has no named locks. */
async function askForLocks(env: Environment): Promise<LockListResponse | undefined> {
  try {
    return await ask(env, "/locks");
  } catch (error) {
    if (error instanceof TenureError && error.code === "not_found") return undefined;
    throw error;
  }
}

/** This works only in the holder's own pod, whose lock API is on loopback: you need the right to exec into that pod. */
async function handOver(
  env: Environment,
  order: "transfer" | "resign",
  to: string | undefined,
  asJson: boolean,
): Promise<number> {
  const { leaseDurationMs, self } = await ask(env, "/cluster");
  const waiting = setTimeout(() => console.error("waits until the application has stopped"), LONG_MS);
  await ask(env, `/${order}`, { to }).finally(() => clearTimeout(waiting));
  const holder = await successor(env, 3 * leaseDurationMs + SUCCESSOR_WATCH_MS);
  const next =
    holder === undefined
      ? "its sidecar stops, so ask another pod who is next"
      : `${holder?.name ?? "nobody"} holds it now`;
  const text = printable(`${self} released the lock; ${next}`);
  say(asJson ? JSON.stringify({ released: true, from: self, holder: holder ?? null }, null, 2) : text);
  return holder === null ? EXIT.noHolder : EXIT.fine;
}

/** Who holds the lock next; null: nobody in that time; undefined: the sidecar was gone before it knew. */
async function successor(env: Environment, limitMs: number): Promise<Holder | null | undefined> {
  const until = performance.now() + limitMs;
  try {
    for (;;) {
      const cluster = await ask(env, "/cluster");
      if (cluster.standing.name !== null) return holderOf(cluster, await ask(env, "/history"));
      if (performance.now() >= until) return null;
      await delay(LOOK_EVERY_MS);
    }
  } catch (error) {
    if (error instanceof TenureError) return undefined;
    throw error;
  }
}
