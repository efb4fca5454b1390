/** Runs a worker as a child process that receives commands over IPC. The child never outlives the demo. */
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import type { WorkerCommand, WorkerReport } from "./worker-protocol.ts";

const SCRIPT = join(import.meta.dirname, "worker.ts");

const children = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

export interface WorkerOptions {
  readonly name: string;
  /** The lock API port of the pod's sidecar. */
  readonly apiPort: number;
  readonly ledgerUrl: string;
  readonly reported: (report: WorkerReport) => void;
  readonly ended: (worker: WorkerProcess) => void;
}

export class WorkerProcess {
  readonly #child: ChildProcess;
  readonly ended: Promise<void>;
  stderr = "";

  constructor({ name, apiPort, ledgerUrl, reported, ended }: WorkerOptions) {
    const env = { ...process.env, NAME: name, LOCK_API: `http://127.0.0.1:${apiPort}`, LEDGER: ledgerUrl };
    const child = spawn(process.execPath, [SCRIPT], { env, stdio: ["ignore", "ignore", "pipe", "ipc"] });
    this.#child = child;
    children.add(child);
    // The cast is safe because worker.ts sends only reports.
    child.on("message", (report) => reported(report as WorkerReport));
    child.stderr?.setEncoding("utf8").on("data", (text: string) => (this.stderr += text));
    // Sending a command to a worker that has just exited fails, which is harmless.
    child.on("error", () => undefined);
    this.ended = new Promise((resolve) => {
      child.once("exit", () => {
        children.delete(child);
        resolve();
        ended(this);
      });
    });
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  command(command: WorkerCommand): void {
    if (this.#child.connected) this.#child.send(command, () => undefined);
  }

  kill(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Closes the IPC channel, as happens when the demo exits. */
  disconnect(): void {
    this.#child.disconnect();
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.ended;
  }
}
