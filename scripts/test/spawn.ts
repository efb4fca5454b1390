/**
 * Spawns the steps of `npm test`. The output of concurrent steps is buffered and printed when each one exits, and a
 * status line lists the steps that are still running. SIGINT, SIGTERM and SIGHUP stop all steps, and no step starts
 * afterwards.
 *
 * Process runners such as `concurrently` take a fixed list of commands, but here the next step depends on results.
 * Output goes to a file, because a daemon that a step leaves behind would keep a pipe open.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { dirname, join } from "node:path";

export const ROOT = dirname(dirname(import.meta.dirname));
/** The script that runs a command on a new cluster. */
export const CLUSTER = "test/cluster/machine/cluster";
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

export interface Program {
  readonly name: string;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Whether the program writes directly to the terminal. Set this only if no other program is running. */
  readonly inheritsOutput?: boolean;
}

export interface ExitResult {
  /** Whether the exit status was 0. */
  readonly succeeded: boolean;
  readonly seconds: number;
}

const running = new Map<ChildProcess, string>();
let isAnnounced = true;
let receivedSignal: NodeJS.Signals | null = null;

/** Prints the running steps, once for all starts and exits in the same turn of the event loop. */
function announce(): void {
  if (!isAnnounced) return;
  isAnnounced = false;
  setImmediate(() => {
    isAnnounced = true;
    if (running.size > 0) console.log(`\n== running: ${[...running.values()].join(", ")}`);
  });
}

function onSignal(signal: NodeJS.Signals): void {
  receivedSignal = signal;
  // A terminal also signals the children, which must not receive the signal twice.
  const alreadySignaled = process.stdin.isTTY && signal !== "SIGTERM";
  for (const child of running.keys()) if (!alreadySignaled) child.kill(signal);
  exitIfDone();
}

function exitIfDone(): void {
  if (receivedSignal !== null && running.size === 0) process.exit(128 + constants.signals[receivedSignal]);
}

/** Resolves when the program exits. After a termination signal, the promise never settles. */
export function run({ name, command, env = {}, inheritsOutput = false }: Program): Promise<ExitResult> {
  if (running.size === 0) for (const signal of SIGNALS) process.removeListener(signal, onSignal).on(signal, onSignal);
  const directory = mkdtempSync(join(tmpdir(), "tenure-test-"));
  const file = join(directory, "output");
  const output = inheritsOutput ? "inherit" : openSync(file, "w");
  const startedMs = performance.now();
  if (inheritsOutput) console.log(`\n== ${name}`);
  return new Promise((resolve) => {
    const [program = "", ...args] = command;
    const child = spawn(program, args, {
      cwd: ROOT,
      stdio: ["ignore", output, output],
      env: { ...process.env, ...env },
    });
    const onExit = (succeeded: boolean): void => {
      if (!running.delete(child)) return;
      const seconds = (performance.now() - startedMs) / 1000;
      if (!inheritsOutput) console.log(`\n== ${name}\n${readFileSync(file, "utf8")}`.trimEnd());
      rmSync(directory, { recursive: true });
      console.log(`== ${name}: ${succeeded ? "passed" : "FAILED"} after ${seconds.toFixed(1)} s`);
      exitIfDone();
      if (receivedSignal !== null) return;
      if (!inheritsOutput) announce();
      resolve({ succeeded, seconds });
    };
    child.once("error", (error) => {
      console.log(error.message);
      onExit(false);
    });
    child.once("exit", (status) => onExit(status === 0));
    running.set(child, name);
    if (typeof output === "number") {
      closeSync(output);
      announce();
    }
  });
}
