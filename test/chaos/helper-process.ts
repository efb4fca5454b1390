/** A helper process that runs in one pod's network namespace. It exits when its IPC channel closes. */
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";

export interface HelperOptions {
  /** The name of a file in this directory. */
  readonly script: string;
  /** The command prefix, such as `nsenter` with its options. */
  readonly enter: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly onMessage: (message: unknown) => void;
  readonly ended: (signal: NodeJS.Signals | null, stderr: string) => void;
}

export class HelperProcess {
  readonly #child: ChildProcess;
  readonly ended: Promise<NodeJS.Signals | null>;
  #stderr = "";

  constructor({ script, enter, env, onMessage, ended }: HelperOptions) {
    const command: readonly string[] = [...enter, process.execPath, join(import.meta.dirname, script)];
    const [program = "", ...args] = command;
    const child = spawn(program, args, {
      env: { ...process.env, ...env },
      stdio: ["ignore", "ignore", "pipe", "ipc"],
      // Detach from the terminal, so that Ctrl-C reaches only the test bed, which then stops its helpers.
      detached: true,
    });
    this.#child = child;
    child.on("message", onMessage);
    child.stderr
      ?.setEncoding("utf8")
      .on("data", (text: string) => (this.#stderr = (this.#stderr + text).slice(-4_000)));
    // Sending to a helper that has just exited fails, which is harmless.
    child.on("error", () => undefined);
    this.ended = new Promise((resolve) => {
      child.once("exit", (_code, signal) => {
        ended(signal, this.#stderr);
        resolve(signal);
      });
    });
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  send(message: object): void {
    if (this.#child.connected) this.#child.send(message, () => undefined);
  }

  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  async crash(): Promise<void> {
    this.#child.kill("SIGCONT");
    this.#child.kill("SIGKILL");
    await this.ended;
  }
}
