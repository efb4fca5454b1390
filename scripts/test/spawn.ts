/**
 * Runs the programs of `npm test`. What a program says that runs beside others is kept, and printed in one piece when
 * it ends; a line says what runs. Ctrl+C and SIGTERM end all of them, and nothing begins after that.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { dirname, join } from "node:path";

const ROOT = dirname(dirname(import.meta.dirname));
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

export interface Program {
  readonly name: string;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** It is alone, and talks to the terminal. */
  readonly isAlone?: boolean;
}

export interface Ended {
  /** With status 0. */
  readonly succeeded: boolean;
  readonly seconds: number;
}

const running = new Map<ChildProcess, string>();
let isAnnounced = true;
let endedBy: NodeJS.Signals | null = null;

/** Says what runs, once for all that begins or ends now. */
function announce(): void {
  if (!isAnnounced) return;
  isAnnounced = false;
  setImmediate(() => {
    isAnnounced = true;
    if (running.size > 0) console.log(`\n== running: ${[...running.values()].join(", ")}`);
  });
}

function end(signal: NodeJS.Signals): void {
  endedBy = signal;
  // A terminal signals them as well, and they must hear of it only once.
  const haveHeard = process.stdin.isTTY && signal !== "SIGTERM";
  for (const child of running.keys()) if (!haveHeard) child.kill(signal);
  exitIfOver();
}

function exitIfOver(): void {
  if (endedBy !== null && running.size === 0) process.exit(128 + constants.signals[endedBy]);
}

/** Resolves when it has ended; never after a signal has ended everything. */
export function run({ name, command, env = {}, isAlone = false }: Program): Promise<Ended> {
  if (running.size === 0) for (const signal of SIGNALS) process.removeListener(signal, end).on(signal, end);
  const directory = mkdtempSync(join(tmpdir(), "tenure-test-"));
  const file = join(directory, "output");
  const output = isAlone ? "inherit" : openSync(file, "w");
  const startedMs = performance.now();
  if (isAlone) console.log(`\n== ${name}`);
  return new Promise((resolve) => {
    const [program = "", ...args] = command;
    const child = spawn(program, args, {
      cwd: ROOT,
      stdio: ["ignore", output, output],
      env: { ...process.env, ...env },
    });
    const over = (succeeded: boolean): void => {
      if (!running.delete(child)) return;
      const seconds = (performance.now() - startedMs) / 1000;
      if (!isAlone) console.log(`\n== ${name}\n${readFileSync(file, "utf8")}`.trimEnd());
      rmSync(directory, { recursive: true });
      console.log(`== ${name}: ${succeeded ? "passed" : "FAILED"} after ${seconds.toFixed(1)} s`);
      exitIfOver();
      if (endedBy !== null) return;
      if (!isAlone) announce();
      resolve({ succeeded, seconds });
    };
    child.once("error", (error) => {
      console.log(error.message);
      over(false);
    });
    child.once("exit", (status) => over(status === 0));
    running.set(child, name);
    if (typeof output === "number") {
      closeSync(output);
      announce();
    }
  });
}
