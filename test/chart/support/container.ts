/** The application's container in a simulated pod: a process that uses a client library, and the kubelet's restarts. */
import { TenureError } from "../../../src/base/errors.ts";
import type { FencingToken } from "../../../src/base/types.ts";
import { LIBRARY_TERMS } from "../../integration/support/library-leader.ts";
import { featuresOf } from "../../simulation/engine/features.ts";
import type { NodeProcess } from "../../simulation/engine/node-process.ts";
import type { NodeWorld } from "../../simulation/engine/node-world.ts";

const POLL_MS = 400;
/** The pauses of the libraries after consecutive failures, and those of the kubelet. The last one repeats. */
const LIBRARY_PAUSES_S = [1, 1, 2, 4, 8, 15];
const BACKOFFS_S = [1, 10, 20, 40, 80, 160, 300];

/** How each term of the application ends. */
export interface Ending {
  readonly afterS: number;
  /** Who reports a failure to the sidecar. Otherwise the process only disconnects. */
  readonly reportedBy?: "library" | "tenure-run";
  /** The container exits with this status. */
  readonly status?: number;
  /** The container keeps running, and starts another process after this time. */
  readonly respawnS?: number;
}

/** The behavior that the containers of a workload share. A history changes it as it goes. */
export interface Behavior {
  ending: Ending | null;
  /** How long the work takes to stop in a drain. */
  drainS: number;
}

export class Container {
  /** The status of the last exit, while the kubelet delays the restart. */
  backoffStatus: number | null = null;
  readonly #world: NodeWorld;
  readonly #sidecar: NodeProcess;
  readonly #behavior: Behavior;
  #process = 0;
  #exits = 0;
  #failures = 0;
  #term: { readonly token: FencingToken; readonly sinceMs: number; stopsAtMs?: number } | null = null;
  #lastToken = 0;
  /** Ends the requests of the current process. Null while it sends none. */
  #disconnect: (() => void) | null = null;
  #isStopped = false;

  constructor(world: NodeWorld, sidecar: NodeProcess, behavior: Behavior) {
    this.#world = world;
    this.#sidecar = sidecar;
    this.#behavior = behavior;
    sidecar.application.onChange(() => this.#poll());
    this.#connect();
    this.#pollLater();
  }

  /** Resigns and exits, as on SIGTERM. */
  stop(): void {
    this.#isStopped = true;
    this.#disconnect?.();
    this.#resign(false);
  }

  get #client(): string {
    return `worker-${this.#process}`;
  }

  #connect(): void {
    if (this.#isStopped || this.#sidecar.ended) return;
    const { application } = this.#sidecar;
    const ends = [application.trackWait(this.#client), application.trackConnection(this.#client)];
    this.backoffStatus = null;
    this.#disconnect = () => {
      this.#disconnect = null;
      for (const end of ends) end();
    };
    this.#poll();
  }

  #pollLater(): void {
    this.#world.after(POLL_MS, () => {
      this.#poll();
      if (!this.#isStopped && !this.#sidecar.ended) this.#pollLater();
    });
  }

  #poll(): void {
    if (this.#disconnect === null || this.#sidecar.ended) return;
    const { nowMs } = this.#world.clock;
    const { ending, drainS } = this.#behavior;
    const { token, reason } = this.#sidecar.application.leader(this.#client, LIBRARY_TERMS);
    if (token !== null && token > this.#lastToken) {
      [this.#term, this.#lastToken] = [{ token, sinceMs: nowMs }, token];
      if (ending?.reportedBy === "tenure-run") this.#reportProgram(token, null);
    }

    const term = this.#term;
    if (term === null) return;
    if (reason === "draining") {
      term.stopsAtMs ??= nowMs + 1_000 * drainS;
      if (nowMs < term.stopsAtMs) this.#sidecar.application.extend(term.token, true);
      else this.#resign(false);
    } else if (token === null) this.#term = null;
    else if (ending !== null && nowMs >= term.sinceMs + 1_000 * ending.afterS) this.#end(token, ending);
  }

  #end(token: FencingToken, { reportedBy, status, respawnS }: Ending): void {
    if (reportedBy === "tenure-run") this.#reportProgram(token, status ?? 1);
    if (reportedBy !== undefined) this.#resign(true);
    this.#term = null;
    this.#disconnect?.();

    if (status !== undefined || respawnS !== undefined) this.#process += 1;
    if (status !== undefined && this.#exits > 0) this.backoffStatus = status;
    const pauseS =
      status === undefined
        ? (respawnS ?? pauseAfter(this.#failures++, LIBRARY_PAUSES_S))
        : pauseAfter(this.#exits++, BACKOFFS_S);
    this.#world.after(1_000 * pauseS, () => this.#connect());
  }

  #reportProgram(token: FencingToken, status: number | null): void {
    const { programs } = featuresOf(this.#sidecar.node);
    if (status === null) programs.reportProgram({ token, state: "ready", exit: null });
    else programs.reportProgram({ token, state: "exited", exit: { status, cause: "self" } });
  }

  #resign(hasFailed: boolean): void {
    if (this.#term === null) return;
    const { token } = this.#term;
    this.#term = null;
    this.#sidecar.application.resign(null, token, false, hasFailed).catch((error: unknown) => {
      if (!(error instanceof TenureError)) throw error;
    });
  }
}

/** Polls as the scripts in examples/poller do: with a client ID and `stretch=true`, on a new connection each time. */
export function startScript(world: NodeWorld, sidecar: NodeProcess, index: number, pauseS: number): void {
  const client = `script-${index}`;
  const poll = (): void => {
    if (sidecar.ended) return;
    const disconnect = sidecar.application.trackConnection(client);
    sidecar.application.leader(client, { acceptsStretch: true, isContinuous: false });
    disconnect();
    world.after(1_000 * pauseS, poll);
  };
  world.after(1_000 * pauseS, poll);
}

function pauseAfter(earlier: number, pauses: readonly number[]): number {
  return pauses[earlier] ?? Math.max(...pauses);
}
