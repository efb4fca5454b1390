/** Runs system tools without a shell. A failure rejects with the command and its error output. */
import { execFile, spawnSync } from "node:child_process";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";

/** Resolves with the standard output. */
export function run(command: readonly string[], input = ""): Promise<string> {
  const [program = "", ...args] = command;
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, { timeout: WAIT_TIMEOUT_MS }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${command.join(" ")}: ${stderr.trim() || error.message}`));
    });
    child.stdin?.on("error", () => undefined); // the exit status reports an early exit
    child.stdin?.end(input);
  });
}

/** Returns whether the command succeeded, and never throws. Used for cleanup and probes. */
export function tryRun(command: readonly string[]): boolean {
  const [program = "", ...args] = command;
  return spawnSync(program, args, { stdio: "ignore", timeout: WAIT_TIMEOUT_MS }).status === 0;
}
