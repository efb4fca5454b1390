/** Runs singleton programs, each beside a sidecar, and analyzes the journal in which they record their work. */
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { type Action, claimsOf, violationsOf } from "./oracle.ts";

/** Longer than a lease, so that all work has ended by then even without a sidecar. */
const STOP_MS = 5_000;
/** A program sleeps before each action, so the scheduler has this many chances to run the program's supervisor. */
const MAX_LATE_ACTIONS = 200;

const children = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

export class Singleton {
  readonly exited: Promise<number | null>;
  readonly #child: ChildProcess;
  /** The combined standard output and standard error so far. */
  output = "";

  /** @param url the address of the sidecar's lock API */
  constructor([program = "", ...args]: readonly string[], url: string, env: Readonly<Record<string, string>> = {}) {
    this.#child = spawn(program, args, {
      env: { ...process.env, TENURE_URL: url, ...env },
      stdio: ["ignore", "pipe", "pipe"],
    });
    children.add(this.#child);
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.setEncoding("utf8").on("data", (text: string) => (this.output += text));
    }
    this.exited = new Promise((resolve) => {
      this.#child.once("close", (status) => {
        children.delete(this.#child);
        resolve(status);
      });
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Sends SIGTERM first, because no container runtime is here to kill the program's child processes. */
  async stop(): Promise<void> {
    this.kill("SIGTERM");
    await Promise.race([this.exited, delay(STOP_MS)]);
    this.kill("SIGKILL");
  }
}

/** The processes that worked under one token. */
export interface WorkInterval {
  readonly token: number;
  readonly pids: ReadonlySet<number>;
}

/**
 * Each line has a token, a PID and a time in nanoseconds. A program whose processes share a token adds the name of its
 * pod. Without that name, each process counts as a holder.
 */
function readJournal(journal: string): readonly (Action & { readonly pid: number })[] {
  const lines = existsSync(journal) ? readFileSync(journal, "utf8").split("\n").slice(0, -1) : [];
  return lines.map((line) => {
    const [token, pid, ns, name = `process ${pid}`] = line.split(" ");
    return { name, token: Number(token), pid: Number(pid), atMs: Number(ns) / 1e6 };
  });
}

/** Sorted by token. */
export function workIntervalsOf(journal: string): readonly WorkInterval[] {
  return [...Map.groupBy(readJournal(journal), ({ token }) => token)]
    .map(([token, lines]) => ({ token, pids: new Set(lines.map(({ pid }) => pid)) }))
    .toSorted((a, b) => a.token - b.token);
}

/** Describes each violation that the oracle finds in the journal. */
export function overlapsOf(journal: string): readonly string[] {
  return violationsOf(claimsOf(readJournal(journal)));
}

/** Describes the violations in the journal that a stall of the machine does not explain. */
export function lastingOverlapsOf(journal: string): readonly string[] {
  return violationsOf(claimsOf(withoutLateActions(readJournal(journal))));
}

/**
 * Omits the first actions of each token that follow an action with a higher token. A program that does not check its
 * deadline keeps acting after a stall until its supervisor is scheduled, and only a fence can reject those actions.
 * They are counted instead of timed, because a stall adds time but no actions.
 */
export function withoutLateActions<T extends Action>(actions: readonly T[]): readonly T[] {
  const lateCounts = new Map<number, number>();
  let highest = 0;
  return actions
    .toSorted((a, b) => a.atMs - b.atMs)
    .filter(({ token }) => {
      highest = Math.max(highest, token);
      if (token === highest) return true;
      const count = (lateCounts.get(token) ?? 0) + 1;
      lateCounts.set(token, count);
      return count > MAX_LATE_ACTIONS;
    });
}
