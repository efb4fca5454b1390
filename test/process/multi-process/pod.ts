/**
 * The processes of a pod, which run beside its sidecar. As in a container, all of them end with the first one, and are
 * started again.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type Kind, PROGRAMS } from "./kinds.ts";

const PYTHON_CLIENT = join(import.meta.dirname, "..", "..", "..", "clients", "python", "src");

/** For how long a program may end by itself. */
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
  /** All that was printed. */
  said = "";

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
    this.said += `--- ${kind.name}\n`;
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text: string) => (this.said += text));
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

  /** Unless it was stopped, it starts again. */
  kill(): void {
    end(this.#first?.pid ?? 0);
  }

  /** As Kubernetes does it. */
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
    // It has ended.
  }
}

function end(session: number): void {
  // One of them may just start another one.
  for (let left = processesOf(session); left.length > 0; left = processesOf(session)) {
    for (const pid of left) signal(pid, "SIGKILL");
  }
}

function processesOf(session: number): readonly number[] {
  const pids = readdirSync("/proc").map(Number);
  return session === 0 ? [] : pids.filter((pid) => pid > 0 && sessionOf(pid) === session);
}

/** Null for a process that has ended: proc_pid_stat(5). */
function sessionOf(pid: number): number | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const [state, , , session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return state === "Z" ? null : Number(session);
  } catch {
    return null;
  }
}
