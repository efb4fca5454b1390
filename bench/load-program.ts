/**
 * Runs the programs in bench/load. Each reads one `LoadCommand` per line, and prints the acquire latencies in
 * milliseconds as one JSON array. Its callers acquire and release locks in a closed loop. By default, they use a new
 * name for every cycle and are spread over the servers.
 */
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { missingProgram } from "../test/support/example-worker.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import { pidOf } from "./footprint.ts";
import type { Row } from "./statistics.ts";

export interface LoadCommand {
  readonly callers: number;
  readonly ms: number;
  /** The index of the first caller's server. */
  readonly first: number;
  /** Whether all callers use that server. Only the Go program supports it. */
  readonly oneServer?: boolean;
  /** Whether all callers compete for one lock. Only the Go program supports it. */
  readonly oneName?: boolean;
  /** The number of other locks to hold on that server from now on. Only the Go program supports it. */
  readonly hold?: number;
}

export type Log = (text: string) => void;

export const LOAD = join(import.meta.dirname, "load");
export const CLIENTS = join(import.meta.dirname, "..", "clients");

export class LoadProgram {
  readonly name: string;
  readonly pid: number;
  readonly #child;
  readonly #results: AsyncIterator<string, undefined>;

  constructor(name: string, [program = "", ...args]: readonly string[]) {
    const env = { ...process.env, PYTHONPATH: join(CLIENTS, "python", "src"), PYTHONDONTWRITEBYTECODE: "1" };
    this.name = name;
    this.#child = spawn(program, args, { env, stdio: ["pipe", "pipe", "inherit"] });
    this.pid = pidOf(this.#child);
    this.#results = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  async run(command: LoadCommand): Promise<readonly number[]> {
    this.#child.stdin.write(`${JSON.stringify(command)}\n`);
    const { value } = await this.#results.next();
    if (value === undefined) throw new Error(`the load program for ${this.name} has exited`);
    return JSON.parse(value) as number[];
  }

  /** The first acquisitions in a new group take seconds, and the JIT compilers need some load. */
  async warmUp(ms: number): Promise<void> {
    for (const each of [1, ms]) await this.run({ callers: 16, ms: each, first: 0 });
  }

  stop(): void {
    this.#child.kill("SIGKILL");
  }
}

export async function withGoProgram(
  log: Log,
  measure: (program: string, directory: string) => Promise<readonly Row[]>,
): Promise<readonly Row[]> {
  if (missingProgram(["go"]) !== null) {
    log("skipping the library benchmarks, which need Go");
    return [];
  }
  const directory = mkdtempSync(join(tmpdir(), "tenure-bench-"));
  try {
    const program = join(directory, "load");
    execFileSync("go", ["build", "-o", program, "."], { cwd: join(LOAD, "go"), stdio: "inherit" });
    return await measure(program, directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export function urlsOf(group: LocalGroup): readonly string[] {
  return group.members.map(({ ports }) => `127.0.0.1:${ports.api}`);
}
