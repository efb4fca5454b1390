/**
 * The test's end of a worker. A worker locks the account, makes two deposits in separate transactions, releases the
 * lock, and repeats. A deposit reads the highest balance in the ledger and appends an entry with that balance plus one.
 * No constraint or row lock protects the ledger, so the database cannot hide a fault of the fence. A transfer
 * takes a second lock first, and appends to that lock's ledger too.
 *
 * At each point, the worker prints the point's name and waits for a line, so the test can stop it anywhere. The line
 * that it receives at `read` is the ID of the entry. After an error it prints `failed` and the error, or `misused` if
 * the fence reports incorrect use, and reconnects.
 */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { createInterface } from "node:readline";

/** The points of one deposit. `locked` precedes the fence, and `committed` acknowledges the deposit. */
export const POINTS = ["locked", "begun", "read", "written", "committed"] as const;
export type Point = (typeof POINTS)[number] | "idle";

/** The time between two holds of a worker, which leaves the processor to the sidecars. */
const REST_MS = 500;

const children = new Set<ChildProcessWithoutNullStreams>();
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

export interface Journal {
  /** The last entry ID that was assigned. */
  lastId: number;
  readonly acknowledged: number[];
  readonly errors: string[];
  readonly violations: string[];
}

export class WorkerProcess {
  /** Which deposit of its hold the worker is making, from 1. It is 0 between holds. */
  deposit = 0;
  /** Whether the worker is between `locked` and the end of that deposit. */
  isDepositing = false;
  acknowledged = 0;
  /** The number of deposits that have ended, with or without success. */
  attempts = 0;
  /** Called at each point. If it returns true, the worker waits there until `proceed` is called. */
  stopsAt: ((point: Point) => boolean) | null = null;
  isStopped = false;
  readonly #name: string;
  readonly #journal: Journal;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<void>;
  #entryId = 0;
  #rest: NodeJS.Timeout | null = null;
  #isKilled = false;

  constructor(name: string, command: readonly string[], env: Readonly<Record<string, string>>, journal: Journal) {
    const [program = "", ...args] = command;
    this.#name = name;
    this.#journal = journal;
    this.#child = spawn(program, args, { env: { ...process.env, ...env } });
    let stderr = "";
    this.#child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr = (stderr + text).slice(-2_000)));
    // A worker can be killed while a line is on its way.
    this.#child.stdin.on("error", () => undefined);
    createInterface({ input: this.#child.stdout }).on("line", (line) => this.#read(line));
    children.add(this.#child);
    this.#closed = new Promise((resolve) => {
      this.#child.once("close", (status, signal) => {
        children.delete(this.#child);
        if (!this.#isKilled) journal.violations.push(`${name} exited with ${signal ?? status}: ${stderr}`);
        resolve();
      });
    });
  }

  /** Lets the worker continue if it is stopped or resting, and removes `stopsAt`. */
  proceed(): void {
    this.stopsAt = null;
    if (this.isStopped || this.#rest !== null) this.#reply();
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  async kill(): Promise<void> {
    this.#isKilled = true;
    this.signal("SIGKILL");
    await this.#closed;
  }

  #reply(): void {
    if (this.#rest !== null) clearTimeout(this.#rest);
    this.#rest = null;
    this.isStopped = false;
    this.#child.stdin.write(`${this.#entryId}\n`);
  }

  #read(line: string): void {
    const point = line === "idle" ? line : POINTS.find((each) => each === line);
    if (point === undefined) {
      this.attempts += 1;
      this.isDepositing = false;
      this.#journal[line.startsWith("failed ") ? "errors" : "violations"].push(`${this.#name}: ${line}`);
      return;
    }
    this.#record(point);
    if (this.stopsAt?.(point) === true) this.isStopped = true;
    else if (point === "idle" && this.attempts > 0) this.#rest = setTimeout(() => this.#reply(), REST_MS);
    else this.#reply();
  }

  #record(point: Point): void {
    if (point === "idle") this.deposit = 0;
    if (point === "locked") {
      this.isDepositing = true;
      this.deposit += 1;
      this.#journal.lastId += 1;
      this.#entryId = this.#journal.lastId;
    }
    if (point === "committed") {
      this.attempts += 1;
      this.isDepositing = false;
      this.acknowledged += 1;
      this.#journal.acknowledged.push(this.#entryId);
    }
  }
}
