/** Applications that lead under the default lock as the client libraries do (clients/scenarios/README.md). */
import { TenureError } from "../../../src/base/errors.ts";
import { NodeApplication } from "../../../src/node/services/application.ts";
import type { PollTerms } from "../../../src/ports/application.ts";
import type { NodeWorld } from "../../simulation/node-world.ts";
import { Prng } from "../../simulation/prng.ts";

export const LIBRARY_TERMS: PollTerms = { acceptsStretch: true, isContinuous: true };

const CLIENT = "worker";
const STEP_MS = 10;

/** The process is paused whenever its sidecar is. */
export class LibraryLeader {
  /** The tokens under which it has worked. */
  readonly tokens: number[] = [];
  isFrozen = false;
  readonly #world: NodeWorld;
  readonly #pod: number;
  readonly #terms: PollTerms;
  readonly #application: NodeApplication;
  readonly #prng = new Prng(1);
  #hold: { readonly token: number; readonly stopAtMs: number } | null = null;
  #nextPollAtMs = 0;
  #endWait: (() => void) | null = null;

  constructor(world: NodeWorld, pod: number, terms = LIBRARY_TERMS) {
    this.#world = world;
    this.#pod = pod;
    this.#terms = terms;
    this.#application = new NodeApplication(world.node(pod));
    this.#application.trackConnection(CLIENT);
    this.#application.onChange(() => (this.#nextPollAtMs = 0));
    this.#run();
  }

  /** The time until it stops working, unless the sidecar responds first. */
  get workLeftMs(): number {
    return Math.max(0, (this.#hold?.stopAtMs ?? 0) - this.#world.clock.nowMs);
  }

  get isWorking(): boolean {
    return this.workLeftMs > 0;
  }

  #run(): void {
    const { running, paused } = this.#world.machine(this.#pod);
    if (!running) return;
    this.#world.after(STEP_MS, () => this.#run());
    if (paused || this.#world.clock.nowMs < this.#nextPollAtMs) return;
    this.#endWait?.();
    this.#endWait = null;
    if (!this.isFrozen) this.#poll();
  }

  #poll(): void {
    const { nowMs } = this.#world.clock;
    const { token, remainingMs, leaseMs } = this.#application.leader(CLIENT, this.#terms);
    // The jitter keeps the polls from staying in phase with the heartbeats.
    this.#nextPollAtMs = nowMs + this.#prng.between(0.7, 1) * (leaseMs / 8 - STEP_MS);
    this.#endWait = this.#application.trackWait(CLIENT);
    if (token === null) return void (this.#hold = null);
    const stopAtMs = nowMs + remainingMs - leaseMs / 4;
    if (token !== this.tokens.at(-1)) {
      if (remainingMs <= leaseMs / 2) return;
      this.tokens.push(token);
      this.#hold = { token, stopAtMs };
    } else if (this.#hold !== null && Math.max(this.#hold.stopAtMs, stopAtMs) > nowMs) {
      this.#hold = { token, stopAtMs: Math.max(this.#hold.stopAtMs, stopAtMs) };
    } else {
      this.#hold = null;
      this.#application.resign(null, token, true).catch((error: unknown) => {
        if (!(error instanceof TenureError)) throw error;
      });
    }
  }
}

/** Starts one application in each pod. */
export function startLibraryLeaders(world: NodeWorld, terms = LIBRARY_TERMS): readonly LibraryLeader[] {
  return world.ordinals().map((pod) => new LibraryLeader(world, pod, terms));
}
