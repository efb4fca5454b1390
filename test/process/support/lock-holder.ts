/** Controls an application process (lock-holder-child.ts) beside one sidecar, and tracks the locks that it holds. */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import type { Sidecar } from "../../support/sidecar.ts";

export type HolderCommand =
  /** Calls `withLock` for all names in one turn of the event loop. */
  | { readonly do: "acquire"; readonly names: readonly string[] }
  | { readonly do: "share"; readonly set: string; readonly of: number }
  | { readonly do: "release"; readonly name: string };

export interface HolderEvent {
  readonly kind: "acquired" | "released" | "lost";
  readonly name: string;
  readonly token: number;
  /** For an acquisition, an instant on CLOCK_MONOTONIC at which the grant was valid. Null if it was lost by then. */
  readonly heldAtMs: number | null;
}

export class LockHolder {
  /** The token of each lock that the application holds. */
  readonly tokens = new Map<string, number>();
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  #stderr = "";

  constructor(sidecar: Sidecar, onEvent: (event: HolderEvent) => void) {
    this.#child = fork(join(import.meta.dirname, "lock-holder-child.ts"), {
      execArgv: [],
      env: { ...process.env, TENURE_URL: `http://127.0.0.1:${sidecar.ports.api}` },
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    this.#closed = new Promise((resolve) => this.#child.once("close", resolve));
    this.#child.stderr?.setEncoding("utf8").on("data", (text: string) => (this.#stderr += text));
    this.#child.on("message", (events: readonly HolderEvent[]) => {
      for (const event of events) {
        if (event.kind === "acquired") this.tokens.set(event.name, event.token);
        else this.tokens.delete(event.name);
        onEvent(event);
      }
    });
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** The error output, if the application has exited with an error. */
  get failure(): string | null {
    return (this.#child.exitCode ?? 0) === 0 ? null : this.#stderr;
  }

  send(command: HolderCommand): void {
    this.#child.send(command);
  }

  /** Makes the application release all of its locks at once, and exit. */
  terminate(): void {
    this.#child.kill("SIGTERM");
  }

  async crash(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#closed;
  }
}
