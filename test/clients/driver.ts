/** Runs the driver of a scenario and collects its events in order: clients/scenarios/README.md. */
import { type ChildProcess, spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { constants } from "node:os";
import { createInterface } from "node:readline";
import { WAIT_TIMEOUT_MS } from "../support/timeout.ts";

export interface DriverEvent {
  /** The kind of event. */
  readonly seen: string;
  readonly call?: string;
  readonly token?: number | null;
  readonly lock?: string;
  readonly dueAt?: number;
  readonly more?: boolean;
  readonly status?: number | null;
  readonly connections?: number;
  readonly kept?: boolean;
  readonly keepMs?: number | null;
  readonly outcome?: string | null;
  readonly expiring?: boolean;
  readonly failed?: boolean;
  readonly name?: string;
  readonly address?: string | null;
  readonly isSelf?: boolean;
  readonly priority?: number;
  readonly value?: number | string;
  readonly looksNs?: readonly number[];
  readonly stepsNs?: readonly number[];
}

export class Driver {
  stderr = "";
  /** The result of the latest call of `next`. */
  lastEvent: DriverEvent | null = null;
  readonly #process: ChildProcess;
  readonly #events: DriverEvent[] = [];
  readonly #arrivals = new EventEmitter();

  constructor([program = "", ...args]: readonly string[], url: string, variables: NodeJS.ProcessEnv = {}) {
    // Clients must bypass proxies. The fake sidecar recognizes a request that was meant for a proxy.
    const env = { ...process.env, TENURE_URL: url, http_proxy: url, HTTP_PROXY: url, no_proxy: "", NO_PROXY: "" };
    const child = spawn(program, args, { env: { ...env, ...variables }, stdio: "pipe" });
    this.#process = child;
    child.stderr.setEncoding("utf8").on("data", (text: string) => (this.stderr += text));
    child.stdin.on("error", () => {});
    createInterface({ input: child.stdout }).on("line", (line) => this.add(parseEvent(line)));
    child.once("close", (status, signal) => {
      // As in a shell. The JVM also exits with this status when a signal terminates it.
      this.add({ seen: "exit", status: signal === null ? status : 128 + constants.signals[signal] });
    });
  }

  get pid(): number {
    if (this.#process.pid === undefined) throw new Error("the driver did not start");
    return this.#process.pid;
  }

  get hasEvent(): boolean {
    return this.#events.length > 0;
  }

  /** Sends a command. */
  send(program: string, fields: object = {}): void {
    this.#process.stdin?.write(`${JSON.stringify({ ...fields, program })}\n`);
  }

  kill(signal: NodeJS.Signals): void {
    this.#process.kill(signal);
  }

  add(event: DriverEvent): void {
    this.#events.push(event);
    this.#arrivals.emit("event");
  }

  /** Waits for the next event without consuming it. Returns null after the timeout. */
  async peek(timeoutMs = WAIT_TIMEOUT_MS): Promise<DriverEvent | null> {
    if (!this.hasEvent) {
      await once(this.#arrivals, "event", { signal: AbortSignal.timeout(timeoutMs) }).catch(() => null);
    }
    return this.#events[0] ?? null;
  }

  /** Waits for the next event and consumes it. Returns null after the timeout. */
  async next(timeoutMs = WAIT_TIMEOUT_MS): Promise<DriverEvent | null> {
    await this.peek(timeoutMs);
    this.lastEvent = this.#events.shift() ?? null;
    return this.lastEvent;
  }
}

function parseEvent(line: string): DriverEvent {
  try {
    return JSON.parse(line) as DriverEvent;
  } catch {
    return { seen: `output that is not JSON: ${line}` };
  }
}
