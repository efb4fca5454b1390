/** One process of tenure-run, with one of the table's kinds of input. */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { closeSync, openSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Writable } from "node:stream";
import type { Situation } from "./table.ts";

/** A number is an open descriptor, which passes to the caller. */
export type Input = Situation["input"] | number;

const LINE = "item\n";

/** Opens a new FIFO for both reading and writing, which does not block. */
export function createFifo(path: string): number {
  execFileSync("mkfifo", [path]);
  return openSync(path, "r+");
}

function openInput(input: Input, directory: string): number | "ignore" | "pipe" {
  if (typeof input === "number") return input;
  if (input === "none") return "ignore";
  if (input === "idle" || input === "slow" || input === "unread") return "pipe";

  const path = join(directory, "input");
  const writer = input === "data" ? createFifo(path) : openSync(path, "w");
  const reader = openSync(path, "r");
  writeFileSync(writer, LINE);
  closeSync(writer);
  rmSync(path);
  return reader;
}

export class Caller {
  /** The combined output of tenure-run and the job. */
  output = "";
  /** The wall time at which the process ended. */
  endedAtMs = Number.POSITIVE_INFINITY;
  readonly #child: ChildProcess;

  /** The process waits for `start`. Spawning blocks the event loop, which would delay the calls of other rows. */
  constructor(command: readonly string[], url: string, input: Input, directory: string) {
    const stdin = openInput(input, directory);
    const env = { ...process.env, TENURE_URL: url };
    const args = ["-c", 'read -r _ <&3 && exec "$@" 3<&-', "sh", ...command];
    this.#child = spawn("sh", args, { cwd: directory, env, stdio: [stdin, "pipe", "pipe", "pipe"] });
    if (typeof stdin === "number") closeSync(stdin);

    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.setEncoding("utf8").on("data", (text: string) => (this.output += text));
    }
    this.#child.once("close", () => (this.endedAtMs = Date.now()));

    if (input === "slow" || input === "unread") {
      // Only the job writes to the standard output, so the line arrives during the attempt.
      this.#child.stdout?.once("data", () => this.#child.stdin?.write(LINE));
      this.#child.stdin?.on("error", (error) => (this.output += `cannot write the input: ${error.message}\n`));
    }
  }

  start(): this {
    (this.#child.stdio[3] as Writable).write("\n");
    return this;
  }

  get hasEnded(): boolean {
    return Number.isFinite(this.endedAtMs);
  }

  /** Whether the caller has started the job, exited or begun to wait. A time limit could not show that under load. */
  get hasDecided(): boolean {
    return this.hasEnded || /job: started|standing by|waiting up to/u.test(this.output);
  }

  get hasMadeAttempt(): boolean {
    return this.output.includes("starting attempt");
  }

  get status(): string {
    const { exitCode, signalCode } = this.#child;
    return signalCode === "SIGKILL" ? "kill" : String(exitCode ?? signalCode ?? "live");
  }

  /** The machine's uptime at each such event of job.sh. */
  secondsOf(event: "started" | "failed" | "completed"): readonly number[] {
    const notes = this.output.matchAll(new RegExp(String.raw`job: ${event} at (\S+)`, "gu"));
    return [...notes].map(([, seconds]) => Number(seconds));
  }

  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }
}
