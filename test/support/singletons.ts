/** Runs singleton programs, each beside a sidecar, and analyzes the journal in which they record their work. */
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";

/** Longer than a lease, so that all work has ended by then even without a sidecar. */
const STOP_MS = 5_000;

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

/** The interval during which processes worked under one token. */
export interface WorkInterval {
  readonly token: number;
  readonly pids: ReadonlySet<number>;
  readonly firstMs: number;
  readonly lastMs: number;
}

/** Sorted by token. */
export function workIntervalsOf(journal: string): readonly WorkInterval[] {
  const intervals = new Map<number, { token: number; pids: Set<number>; firstMs: number; lastMs: number }>();
  const text = existsSync(journal) ? readFileSync(journal, "utf8") : "";
  for (const line of text.split("\n").slice(0, -1)) {
    const [token = 0, pid = 0, ns = 0] = line.split(" ").map(Number);
    const interval = intervals.get(token) ?? { token, pids: new Set(), firstMs: Infinity, lastMs: 0 };
    interval.pids.add(pid);
    interval.firstMs = Math.min(interval.firstMs, ns / 1e6);
    interval.lastMs = Math.max(interval.lastMs, ns / 1e6);
    intervals.set(token, interval);
  }
  return [...intervals.values()].toSorted((a, b) => a.token - b.token);
}

/** Describes each token whose work began before the work of the preceding token had ended. */
export function overlapsOf(journal: string): readonly string[] {
  const intervals = workIntervalsOf(journal);
  return intervals.flatMap(({ token, firstMs }, index) => {
    const earlier = intervals[index - 1];
    if (earlier === undefined || firstMs > earlier.lastMs) return [];
    return [`token ${earlier.token} was in use ${(earlier.lastMs - firstMs).toFixed(1)} ms after token ${token} began`];
  });
}
