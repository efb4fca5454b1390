/**
 * Pods of another version of the peer protocol. Their group may have a holder although the object does not show it, so
 * nothing is founded beside them, whatever the object says (docs/internals/group-lease.md#g6).
 */
import { type MonotonicMs, monotonicMs } from "../../base/types.ts";
import type { ProbeResult } from "../../ports/transport.ts";

/** Some rounds of questions: a single one may get no answer from a pod that is only slow. */
const ROUNDS_MS = 3_000;

export class IncompatiblePeers {
  readonly #quietMs: number;
  /** The pods that answered so, by name or else address, with the address. They may be out of reach, and still hold. */
  readonly #pods = new Map<string, string>();
  /** Until when a pod's word counts that it is in no group. Then it cannot hold, as after a rollback that got stuck. */
  readonly #outsiders = new Map<string, MonotonicMs>();
  /** The lock of such a pod may last until then. What this pod knows itself, and what others have told it. */
  #heldUntil = monotonicMs(0);
  #toldUntil = monotonicMs(0);
  /** Until when such a pod may be at an address that has given no clear answer yet. */
  readonly #doubts = new Map<string, MonotonicMs>();
  /** The lock of one that ran in this pod may last until then. */
  #ranUntil = monotonicMs(0);
  /** Until when there may be any, while nobody was asked: DNS may not answer. */
  #unaskedUntil = monotonicMs(0);

  /** @param leaseDurationMs after a pod was killed, its application may act for as long */
  constructor(leaseDurationMs: number) {
    this.#quietMs = leaseDurationMs + ROUNDS_MS;
  }

  /** Whether a pod of another protocol may hold the lock. In doubt, it may. */
  mayHold(now: MonotonicMs): boolean {
    const doubts = [this.#ranUntil, this.#unaskedUntil, ...this.#doubts.values()];
    return this.isNear(now) || doubts.some((until) => now < until);
  }

  /** Whether this pod knows of one, by itself or from others. */
  isNear(now: MonotonicMs): boolean {
    return this.waitMs(now) > 0 || now < this.#toldUntil;
  }

  /** Their names, or else addresses. */
  get pods(): readonly string[] {
    return [...this.#pods.keys()];
  }

  /** For how long this pod waits because of what it has heard itself: others must not send it back. */
  waitMs(now: MonotonicMs): number {
    return this.#pods.size > 0 ? this.#quietMs : Math.max(0, this.#heldUntil - now);
  }

  /** Such a sidecar ran in this pod before, and its lock was promised for so long. */
  ranHere(promiseMs: number, now: MonotonicMs): void {
    this.#ranUntil = monotonicMs(now + promiseMs);
  }

  /** A search begins: earlier answers may be out of date. */
  begin(now: MonotonicMs): void {
    this.#doubts.clear();
    this.#unaskedUntil = monotonicMs(now + ROUNDS_MS);
  }

  /** What was heard at each address that the service lists. */
  answered(answers: ReadonlyMap<string, ProbeResult | null>, now: MonotonicMs): void {
    this.#unaskedUntil = now;
    for (const address of this.#doubts.keys()) if (!answers.has(address)) this.#doubts.delete(address);
    for (const [pod, address] of this.#pods) if (!answers.has(address)) this.#pods.delete(pod);
    for (const [address, answer] of answers) this.#hear(address, answer, now);
  }

  /** A pod of that name speaks this protocol. There is one pod of a name, so the one before it has ended. */
  replaced(name: string): void {
    this.#pods.delete(name);
  }

  /** It says that it is in no group. To be said again and again: its own protocol may take it into one. */
  ruleOut(name: string, now: MonotonicMs): void {
    for (const [pod, until] of this.#outsiders) if (now >= until) this.#outsiders.delete(pod);
    // Only names that the service has led to, because strangers may say many.
    if (this.#pods.delete(name) || this.#outsiders.has(name)) this.#outsiders.set(name, monotonicMs(now + ROUNDS_MS));
  }

  #hear(address: string, answer: ProbeResult | null, now: MonotonicMs): void {
    if (answer?.kind === "unclear") {
      if (!this.#doubts.has(address)) this.#doubts.set(address, monotonicMs(now + ROUNDS_MS));
      return;
    }
    this.#doubts.set(address, now);
    for (const [pod, at] of this.#pods) if (at === address) this.#pods.delete(pod);
    if (answer?.kind === "otherProtocol" && now >= (this.#outsiders.get(answer.name ?? "") ?? 0)) {
      this.#pods.set(answer.name ?? address, address);
      this.#heldUntil = monotonicMs(Math.max(this.#heldUntil, now + this.#quietMs));
    }
    if (answer?.kind === "peer" && answer.waitMs !== undefined) {
      this.#toldUntil = monotonicMs(Math.max(this.#toldUntil, now + answer.waitMs));
    }
  }
}
