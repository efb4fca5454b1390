/** One pod of a bank: a worker, its sidecar, and the cables through which they reach other pods and servers. */
import type { LocalGroup } from "../support/local-group.ts";
import type { Sidecar } from "../support/sidecar.ts";
import type { Cable } from "./cable.ts";
import type { WorkerProcess } from "./worker-process.ts";

export interface PodOptions {
  readonly name: string;
  /** Null under a Redis lock, which needs no sidecar. */
  readonly group: LocalGroup | null;
  readonly database: Cable;
  /** Every cable that a partition of this pod cuts. */
  readonly cables: readonly Cable[];
  readonly startWorker: () => WorkerProcess;
}

export class Pod {
  readonly options: PodOptions;
  worker: WorkerProcess;

  constructor(options: PodOptions) {
    this.options = options;
    this.worker = options.startWorker();
  }

  get sidecar(): Sidecar | null {
    return this.options.group?.member(this.options.name) ?? null;
  }

  signal(signal: NodeJS.Signals): void {
    this.worker.signal(signal);
    this.sidecar?.kill(signal);
  }

  async kill(): Promise<void> {
    await Promise.all([this.worker.kill(), this.sidecar?.crash()]);
  }

  async restart(): Promise<void> {
    const { group, name, startWorker } = this.options;
    this.worker = startWorker();
    await group?.startMember(name);
  }
}
