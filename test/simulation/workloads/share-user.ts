/**
 * A client that requests a share of a set and works under every lock that it is assigned, each until the last deadline
 * that it received. It releases revoked locks after a delay.
 *
 * During the fault phase it may exit, crash, or use a different partition count than the other clients.
 */
import type { LongPollQuery } from "../../../src/adapters/api/request.ts";
import type { ShareResponse } from "../../../src/features/locks/api.ts";
import type { Response } from "./api-connection.ts";
import { LockProgram, LONG_POLL_MS, renewalMs, type Session } from "./lock-program.ts";
import type { Hold } from "../invariants/named-lock-checks.ts";
import { SessionProcess } from "./session-process.ts";

/** The conflicting partition count that a few sessions use, and to which a resize changes the set. */
export const OTHER_PARTITIONS = 5;
/** The longest delay before a revoked lock is released, in multiples of `paceMs`. */
export const REVOCATION_PACES = 0.5;

interface Membership extends Session {
  readonly of: number;
  readonly holds: Map<string, Hold>;
  /** Holds whose release has been scheduled. */
  readonly releasing: WeakSet<Hold>;
}

export class ShareUser extends LockProgram<Membership> {
  #count = this.env.swarm.workload.partitions;

  get isRequesting(): boolean {
    return this.session !== null;
  }

  /** The number of partitions under which it is working. */
  get partitions(): number {
    const { namedLocks } = this.env.checks;
    return [...(this.session?.holds.values() ?? [])].filter((hold) => namedLocks.isActive(hold)).length;
  }

  finish(): void {
    if (this.finishMultiplexed()) return;
    const holds = [...(this.session?.holds.values() ?? [])];
    this.end();
    for (const hold of holds) this.release(hold, 0);
  }

  /** Ends the current session gracefully. The following ones use this partition count. */
  resize(count: number): void {
    this.#count = count;
    this.finish();
  }

  protected begin(session: Session): void {
    const { prng, isFaultPhase, swarm } = this.env;
    const partitions = this.#count;
    const of = isFaultPhase && prng.happens(0.1) ? OTHER_PARTITIONS : partitions;
    const membership: Membership = { ...session, of, holds: new Map(), releasing: new WeakSet() };
    this.session = membership;
    if (isFaultPhase) {
      const lifetimeMs = prng.exponential(swarm.paceMs * (of === partitions ? prng.pick([10, 100]) : 10));
      this.later(membership, lifetimeMs, () => (prng.happens(0.5) ? this.finish() : this.end()));
    }
    const usesSession = prng.happens(0.5) && !SessionProcess.of(this.machine, this.env).hasShare();
    if (usesSession) this.#requestInSession(membership);
    else this.#request(membership, null);
  }

  #requestInSession(membership: Membership): void {
    const { prng, swarm, counters } = this.env;
    const releaseSoon = (hold: Hold): void =>
      this.later(membership, prng.between(0, REVOCATION_PACES * swarm.paceMs), () => {
        membership.multiplexed?.process.releasePartition(membership.multiplexed.request, hold);
      });
    // Work that overruns keeps its share from being granted anything, until it returns some time after its deadline.
    const releaseLate = (hold: Hold): void =>
      this.later(membership, REVOCATION_PACES * swarm.paceMs, () => {
        if (this.env.checks.namedLocks.isActive(hold)) return releaseLate(hold);
        membership.multiplexed?.process.releasePartition(membership.multiplexed.request, hold);
      });
    this.multiplex(membership, {
      name: "shared",
      of: membership.of,
      isTry: false,
      isFifo: false,
      onGranted: (hold) => {
        counters.partitionGranted += 1;
        membership.holds.set(hold.lock, hold);
      },
      onWanted: releaseSoon,
      onLost: (hold) => {
        if (prng.happens(0.7))
          this.later(membership, 0, () => this.finishWork(membership, hold, () => releaseSoon(hold)));
        else releaseLate(hold);
      },
      onEnded: () => this.later(membership, swarm.paceMs / 2, () => this.end()),
    });
  }

  #request(membership: Membership, poll: LongPollQuery | null): void {
    this.send(membership, (connection) => {
      connection.share("shared", membership.of, poll, (response) => this.#onResponse(membership, response));
    });
  }

  #onResponse(membership: Membership, response: Response<ShareResponse>): void {
    const { prng, checks, swarm, counters } = this.env;
    const { client, of, holds, releasing } = membership;
    if (response.kind !== "ok") {
      if (response.kind === "refused") counters.shareRefused += 1;
      const retry = (): void => this.#request(membership, null);
      return this.later(membership, swarm.paceMs / 2, prng.happens(0.5) ? retry : () => this.end());
    }
    const { body, deadline } = response;
    const releaseSoon = (hold: Hold): void => {
      if (releasing.has(hold)) return;
      releasing.add(hold);
      this.later(membership, prng.between(0, REVOCATION_PACES * swarm.paceMs), () => this.release(hold, 0));
    };
    for (const { name: lock, token, wanted } of body.locks) {
      if (deadline === null) throw new Error(`a share has ${lock} but no deadline`);
      const hold = checks.namedLocks.onGrant({ machine: this.machine, client, lock, token, deadline, of });
      if (holds.get(lock) !== hold) counters.partitionGranted += 1;
      holds.set(lock, hold);
      if (wanted && !releasing.has(hold)) counters.partitionRevoked += 1;
      if (wanted) releaseSoon(hold);
    }
    const isDraining = body.reason === "draining" || body.reason === "ineligible";
    if (isDraining && prng.happens(0.7)) for (const hold of holds.values()) releaseSoon(hold);
    const waitMs = deadline === null ? LONG_POLL_MS : renewalMs(body.remainingMs, swarm.paceMs);
    this.later(membership, 0, () => this.#request(membership, { index: body.index, waitMs }));
  }
}
