/** Applications that lead under the default lock as the client libraries do (clients/scenarios/README.md). */
import { isRenewedAfter } from "../../../src/adapters/api/long-poll.ts";
import { TenureError } from "../../../src/base/errors.ts";
import { NodeApplication } from "../../../src/node/services/application.ts";
import type { LeaderResponse, PollTerms } from "../../../src/ports/application.ts";
import type { NodeWorld } from "../../simulation/engine/node-world.ts";

export const LIBRARY_TERMS: PollTerms = { acceptsStretch: true, isContinuous: true };

const CLIENT = "worker";
const STEP_MS = 10;
const WAITER_POLL_MS = 10_000;
const MAX_HOLDER_POLL_MS = 500;

interface LongPoll {
  readonly index: number;
  readonly afterNs: bigint | null;
  readonly sentMs: number;
  readonly untilMs: number;
  readonly readStopwatch: () => number;
  readonly end: (isAnswered: boolean) => void;
}

/** The process is paused whenever its sidecar is. Like the Go library, it does not rely on the sidecar's clock. */
export class LibraryLeader {
  /** The tokens under which it has worked. */
  readonly tokens: number[] = [];
  isFrozen = false;
  responses = 0;
  readonly #world: NodeWorld;
  readonly #pod: number;
  readonly #terms: PollTerms;
  readonly #application: NodeApplication;
  #hold: { readonly token: number; readonly stopAtMs: number } | null = null;
  #poll: LongPoll | null = null;
  #isNotified = false;

  constructor(world: NodeWorld, pod: number, terms = LIBRARY_TERMS) {
    this.#world = world;
    this.#pod = pod;
    this.#terms = terms;
    this.#application = new NodeApplication(world.node(pod));
    this.#application.trackConnection(CLIENT);
    this.#application.onChange(() => (this.#isNotified = true));
    this.#application.onRenewal(() => (this.#isNotified = true));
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
    if (paused) return;
    const poll = this.#poll;
    if (poll === null) return this.isFrozen ? undefined : this.#sendPlainPoll();
    const isOver = this.#world.clock.nowMs >= poll.untilMs;
    if (!isOver && !this.#isNotified) return;
    this.#isNotified = false;
    // The sidecar responds to a frozen process too.
    const countFromMs = poll.sentMs + poll.readStopwatch();
    const response = this.#application.leader(CLIENT, this.#terms);
    const isRenewed = poll.afterNs !== null && isRenewedAfter(response, poll.afterNs);
    if (!isOver && !isRenewed && response.index === poll.index) return;
    poll.end(true);
    this.#poll = null;
    if (this.isFrozen) return;
    if (poll.afterNs === null) this.#sendPlainPoll();
    else this.#receive(response, countFromMs);
  }

  #sendPlainPoll(): void {
    this.#receive(this.#application.leader(CLIENT, this.#terms), this.#world.clock.nowMs);
  }

  /** Applies a response, and sends the next long poll. */
  #receive(response: LeaderResponse, countFromMs: number): void {
    const { nowMs } = this.#world.clock;
    const { token, remainingMs, leaseMs, index, deadlineMonotonicNs } = response;
    this.responses += 1;
    this.#poll = {
      index,
      afterNs: deadlineMonotonicNs === null ? null : BigInt(deadlineMonotonicNs),
      sentMs: nowMs,
      untilMs: nowMs + (token === null ? WAITER_POLL_MS : Math.min(MAX_HOLDER_POLL_MS, leaseMs / 3)),
      readStopwatch: this.#application.startStopwatch(),
      end: this.#application.trackWait(CLIENT),
    };
    if (token === null) return void (this.#hold = null);
    const stopAtMs = countFromMs + remainingMs - leaseMs / 4;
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
