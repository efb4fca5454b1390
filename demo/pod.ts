/**
 * Models a pod with two containers: a sidecar and a worker. A worker that exits is restarted automatically, but a
 * killed pod stays dead until it is explicitly restarted.
 */
import type { Sidecar } from "../test/support/sidecar.ts";
import type { Journal } from "./journal.ts";
import { describeLogLine } from "./log-messages.ts";
import { type WorkerReport, STOP_REASONS } from "./worker-protocol.ts";
import { WorkerProcess } from "./worker-process.ts";

export type PodPhase = "starting" | "running" | "stopping" | "dead";

export interface PodOptions {
  readonly name: string;
  readonly ledgerUrl: () => string;
  readonly journal: Journal;
  /** Starts the sidecar with its own data directory, and resolves once it is listening. */
  readonly startSidecar: () => Promise<Sidecar>;
  /** Called when the sidecar exits although the demo did not stop it. An exit by signal is not a failure. */
  readonly onUnexpectedExit: (cause: string, isFailure: boolean) => void;
}

export class Pod {
  readonly name: string;
  readonly #options: PodOptions;
  phase: PodPhase = "dead";
  /** Whether the sidecar is stopped by SIGSTOP. */
  paused = false;
  /** Whether the worker is frozen between its deadline check and its write. */
  frozen = false;
  sidecar: Sidecar | null = null;
  worker: WorkerProcess | null = null;
  /** The last token that the sidecar released. A cached status with this token is obsolete. */
  releasedToken: number | null = null;
  /** The worker's most recent report. */
  lastReport: WorkerReport | null = null;

  constructor(options: PodOptions) {
    this.name = options.name;
    this.#options = options;
  }

  /** Whether the sidecar can respond to requests. */
  get isResponsive(): boolean {
    return (this.phase === "running" || this.phase === "stopping") && !this.paused;
  }

  get running(): boolean {
    return this.phase === "running";
  }

  /** The sidecar. Throws if the pod is dead. */
  get liveSidecar(): Sidecar {
    if (this.sidecar === null || this.phase === "dead") throw new Error(`${this.name} is dead`);
    return this.sidecar;
  }

  async start(): Promise<void> {
    if (this.phase !== "dead") throw new Error(`${this.name} is ${this.phase}`);
    this.phase = "starting";
    const sidecar = await this.#options.startSidecar();
    // The demo may have killed the pod while the sidecar was starting.
    if (this.phase !== "starting") return sidecar.stop();
    this.sidecar = sidecar;
    sidecar.follow((line) => {
      if (line.event === "released") this.releasedToken = Number(line["token"]);
      const message = describeLogLine(this.name, line);
      if (message !== null) this.#options.journal.log(message, line.event === "fatal" ? "error" : "event");
    });
    void sidecar.exited.then(({ code, signal }) => {
      if (this.sidecar !== sidecar || this.phase !== "running") return;
      void this.kill();
      this.#options.onUnexpectedExit(signal ?? `status ${code}`, signal === null);
    });
    this.phase = "running";
    this.#startWorker(sidecar);
  }

  /** Sends SIGKILL to each of the two processes that is still running. */
  async kill(): Promise<void> {
    this.phase = "dead";
    this.paused = false;
    this.frozen = false;
    await Promise.all([this.sidecar?.stop(), this.worker?.stop()]);
  }

  /** Sends SIGTERM, as the kubelet does. Resolves to the sidecar's exit status once both processes have exited. */
  async terminate(): Promise<number | null> {
    const sidecar = this.liveSidecar;
    this.phase = "stopping";
    sidecar.kill("SIGTERM");
    const { code } = await sidecar.exited;
    await this.kill();
    return code;
  }

  pause(): void {
    this.liveSidecar.kill("SIGSTOP");
    this.paused = true;
  }

  /** Sends SIGCONT to both processes. The signal has no effect on a process that is not stopped. */
  resume(): void {
    this.worker?.kill("SIGCONT");
    this.liveSidecar.kill("SIGCONT");
    this.paused = false;
    this.frozen = false;
  }

  #startWorker(sidecar: Sidecar): void {
    const { name, ledgerUrl, journal } = this.#options;
    this.worker = new WorkerProcess({
      name,
      apiPort: sidecar.ports.api,
      ledgerUrl: ledgerUrl(),
      reported: (report) => this.#onReport(report),
      ended: (worker) => {
        if (this.worker !== worker || !this.running) return;
        if (worker.stderr !== "") journal.log(`${name}'s worker failed: ${worker.stderr.split("\n")[0]}`, "error");
        journal.log(`restarting ${name}'s worker`);
        this.frozen = false;
        this.#startWorker(sidecar);
      },
    });
  }

  #onReport(report: WorkerReport): void {
    const { name, journal } = this.#options;
    this.lastReport = report;
    switch (report.report) {
      case "started":
        return journal.log(`${name}'s worker started writing, token ${report.token}`);
      case "stopped":
        return journal.log(
          `${name}'s worker stopped: ${STOP_REASONS[report.reason]}`,
          report.reason === "rejected" ? "rejection" : "event",
        );
      case "frozen":
        this.frozen = true;
        return journal.log(`${name}'s worker froze between its deadline check and its write`);
      case "handedOver":
        if (report.status !== 200) journal.log(`${name}'s POST /resign returned ${report.status}`);
    }
  }
}
