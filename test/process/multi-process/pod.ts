/**
 * The application processes of a pod. As in a container, when the main process exits, all of them are killed and the
 * program is restarted.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type Kind, PROGRAMS } from "./kinds.ts";

const PYTHON_CLIENT = join(import.meta.dirname, "..", "..", "..", "clients", "python", "src");

/** The grace period between SIGTERM and SIGKILL. */
const STOP_MS = 2_000;
const POLL_MS = 20;

const sessions = new Set<number>();
process.on("exit", () => {
  for (const session of sessions) end(session);
});

export class Pod {
  readonly name: string;
  readonly #env: Readonly<Record<string, string>>;
  #first: ChildProcess | null = null;
  #isWanted = false;
  kind: Kind | null = null;
  /** The combined standard output and standard error. */
  output = "";

  constructor(name: string, env: Readonly<Record<string, string>>) {
    this.name = name;
    this.#env = env;
  }

  start(kind: Kind): void {
    const [program = "", ...args] = kind.command;
    const env = { ...process.env, PYTHONPATH: PYTHON_CLIENT, ...this.#env };
    const child = spawn(program, args, { cwd: PROGRAMS, env, detached: true, stdio: ["ignore", "pipe", "pipe"] });
    this.kind = kind;
    this.#isWanted = true;
    this.#first = child;
    this.output += `--- ${kind.name}\n`;
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => (this.output += text));
    }
    const session = child.pid ?? 0;
    sessions.add(session);
    child.once("exit", () => {
      end(session);
      if (this.#isWanted && this.#first === child) this.start(kind);
    });
  }

  has(pid: number): boolean {
    return sessionOf(pid) === this.#first?.pid;
  }

  get pids(): readonly number[] {
    return processesOf(this.#first?.pid ?? 0);
  }

  /** Kills all processes. The program restarts unless `stop` was called. */
  kill(): void {
    end(this.#first?.pid ?? 0);
  }

  /** Sends SIGTERM, and SIGKILL after the grace period, as Kubernetes does. */
  async stop(): Promise<void> {
    this.#isWanted = false;
    this.#first?.kill("SIGTERM");
    const endMs = performance.now() + STOP_MS;
    while (this.pids.length > 0) {
      if (performance.now() > endMs) this.kill();
      await delay(POLL_MS);
    }
  }
}

export function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // The process has already exited.
  }
}

function end(session: number): void {
  // Repeat, because a process may spawn another during the scan.
  for (let left = processesOf(session); left.length > 0; left = processesOf(session)) {
    for (const pid of left) signal(pid, "SIGKILL");
  }
}

function processesOf(session: number): readonly number[] {
  const pids = readdirSync("/proc").map(Number);
  return session === 0 ? [] : pids.filter((pid) => pid > 0 && sessionOf(pid) === session);
}

/** Returns null if the process has exited. See proc_pid_stat(5) for the format. */
function sessionOf(pid: number): number | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const [state, , , session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return state === "Z" ? null : Number(session);
  } catch {
    return null;
  }
}
