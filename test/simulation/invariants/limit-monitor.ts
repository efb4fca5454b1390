/**
 * Counts how often one sidecar process reaches each limit, and checks that it never exceeds one. The monitor sees only
 * messages, effects and events, so the product needs no instrumentation.
 */
import { MAX_JOB_OCCURRENCES } from "../../../src/base/limits.ts";
import type { Member, MemberId } from "../../../src/base/types.ts";
import type { AllLimits } from "../engine/features.ts";
import { type LockMessage, rowCountOf } from "../../../src/features/locks/protocol/message.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import type { PeerMessage } from "../../../src/ports/transport.ts";
import type { Environment } from "../engine/environment.ts";
import type { ObservedStep } from "./checks.ts";
import { LIMIT_EVENTS, type LimitCounter } from "../configuration/limits.ts";
import { check } from "./violation.ts";

/** The size of a leader's send window, in full updates. */
const SEND_WINDOW_UPDATES = 4;

export class LimitMonitor {
  readonly #position: number;
  readonly #limits: AllLimits & { readonly maxJobOccurrences: number };
  readonly #env: Environment;
  /** The newest round that this process has sent. */
  #round = 0;
  /** Whether the current leadership has reserved tokens. Every leadership starts with an empty reserve. */
  #hasReserved = false;
  /** The rows of the updates that each member was sent during one event, in which no acknowledgement can arrive. */
  readonly #bursts = new Map<MemberId, { readonly event: number; readonly rows: number }>();
  /** The holds that timers have released during one event. */
  #releases = { event: 0, count: 0 };

  constructor(position: number, limits: AllLimits, env: Environment) {
    this.#position = position;
    this.#limits = { ...limits, maxJobOccurrences: MAX_JOB_OCCURRENCES };
    this.#env = env;
  }

  onStep(step: ObservedStep): void {
    const { effects, view } = step;
    const { counters } = this.#env;
    this.#onInput(step);
    this.#onAppends(step);
    for (const event of effects.events) {
      if (event.kind === "roleChanged") this.#hasReserved = false;
      if (event.kind === "snapshotTaken" && event.from === "self") counters.logCompacted += 1;
      if (event.kind === "tenureCommitted") this.#measure("historyFull", view.history.length);
      if (event.kind === "jobsDecided" && event.results.some(({ kind }) => kind === "full")) counters.jobTableFull += 1;
    }
    for (const entry of effects.apply) {
      if (entry.kind !== "noop" || entry.job === undefined) continue;
      if (entry.job.evicts !== undefined) counters.jobRecordEvicted += 1;
      this.#measure("jobOccurrencesFull", entry.job.record.occurrences.length);
    }
  }

  onEvent(event: NodeEvent, isInTimer: boolean): void {
    if (event.kind === "lockGivenBack" && isInTimer) this.#onExpiredHold();
    // The simulated transport counts its own overflows, and does not report them to the node.
    if (event.kind === "fault" && event.code === "peer_overflow") this.#env.counters.inputDropped += 1;
  }

  onSend(to: Member, message: PeerMessage): void {
    if (message.kind === "jobRequest") this.#measure("jobRequestFull", message.operations.length);
    if (message.kind === "snapshotPart") this.#measure("snapshotSplit", message.jobs.length);
    if (message.kind === "lockReport") this.#measure("reportFull", rowCountOf(message));
    if (message.kind === "lockUpdate") this.#onUpdate(to, rowCountOf(message));
    if (message.kind === "lockUpdate" && message.renewsAll === true) this.#env.counters.fullRenewal += 1;
    if (message.kind !== "lockTable") return;
    if (message.part < message.parts - 1) this.#measure("tableSplit", message.rows.length);
    for (const { waiting } of message.rows) this.#measure("transferredWaitersFull", waiting.length);
  }

  /** A renewal of all holds is followed by the next report, unless the step has ended with a slice. */
  onLockStep(lastLoopback: LockMessage): void {
    if (lastLoopback.kind === "lockUpdate" && lastLoopback.renewsAll === true)
      this.#env.counters.ownRecoverySliced += 1;
  }

  #onInput({ input, view }: ObservedStep): void {
    if (view.role !== "leader") return;
    if (input.kind === "reserve") {
      if (this.#hasReserved) this.#measure("tokenReserveEmpty", input.entries);
      this.#hasReserved = true;
    }
    if (input.kind !== "message" || input.message.kind !== "appendReply") return;
    const { accepted, term, round } = input.message;
    if (accepted && term === view.term && round <= this.#round - this.#limits.maxOpenRounds)
      this.#env.counters.roundForgotten += 1;
  }

  #onAppends({ effects, before }: ObservedStep): void {
    for (const { message } of effects.send) {
      if (message.kind !== "appendRequest") continue;
      const { round, prevIndex, entries } = message;
      this.#round = round;
      this.#measure("appendFull", entries.length);
      const leavesEntries = prevIndex + entries.length < (before?.lastIndex ?? 0);
      if (leavesEntries && entries.length < this.#limits.maxAppendEntries) this.#env.counters.appendShortened += 1;
    }
  }

  /** A share is released whole, so a turn may exceed the limit. */
  #onExpiredHold(): void {
    const { scheduler, counters } = this.#env;
    const earlier = this.#releases.event === scheduler.events ? this.#releases.count : 0;
    this.#releases = { event: scheduler.events, count: earlier + 1 };
    if (earlier + 1 === this.#limits.maxReleasesPerTurn) counters.releaseTurnFull += 1;
  }

  #onUpdate({ id }: Member, rows: number): void {
    if (rows === 0) return;
    this.#measure("updateFull", rows);
    const { scheduler, counters } = this.#env;
    const burst = this.#bursts.get(id);
    const earlier = burst?.event === scheduler.events ? burst.rows : 0;
    this.#bursts.set(id, { event: scheduler.events, rows: earlier + rows });
    const window = SEND_WINDOW_UPDATES * this.#limits.maxLockRows;
    if (earlier < window && earlier + rows >= window) counters.sendWindowFull += 1;
  }

  #measure(counter: Exclude<LimitCounter, TransportCounter>, size: number): void {
    const name = LIMIT_EVENTS[counter];
    const limit = this.#limits[name];
    if (size < limit) return;
    this.#env.counters[counter] += 1;
    check(size === limit, "bounds", () => `n${this.#position} exceeds ${name}, which is ${limit}, with ${size}`);
  }
}

type TransportCounter = "lockMessageDropped" | "tableUnderBackpressure" | "peerQueueFull";
