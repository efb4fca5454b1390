/**
 * A client that requests a share of a set and works under every lock that it is assigned, each until the last deadline
 * that it received. It releases revoked locks after a delay.
 *
 * During the fault phase it may exit, crash, or use a different partition count than the other clients.
 */
import type { LongPollQuery } from "../../src/api/request.ts";
import { shareName } from "../../src/lock-protocol/name.ts";
import type { ShareResponse } from "../../src/ports/named-locks.ts";
import type { Response } from "./api-connection.ts";
import { LockProgram, LONG_POLL_MS, renewalMs, type Session } from "./lock-program.ts";
import type { Hold } from "./invariants/named-lock-checks.ts";

/** The partition count of the set, and the conflicting count that a few sessions use. */
export const PARTITIONS = 8;
const OTHER_PARTITIONS = 5;
/** The longest delay before a revoked lock is released, in multiples of `paceMs`. */
export const REVOCATION_PACES = 0.5;

interface Membership extends Session {
  readonly of: number;
  readonly holds: Map<string, Hold>;
  /** Holds whose release has been scheduled. */
  readonly releasing: WeakSet<Hold>;
}

export class ShareUser extends LockProgram<Membership> {
  /** The number of partitions under which it is working. */
  get partitions(): number {
    const { namedLocks } = this.around.checks;
    return [...(this.session?.holds.values() ?? [])].filter((hold) => namedLocks.isActive(hold)).length;
  }

  finish(): void {
    const holds = [...(this.session?.holds.values() ?? [])];
    this.end();
    for (const hold of holds) this.release(hold, 0);
  }

  protected begin(session: Session): void {
    const { chance, stormy, swarm } = this.around;
    const of = stormy && chance.happens(0.1) ? OTHER_PARTITIONS : PARTITIONS;
    const membership: Membership = { ...session, of, holds: new Map(), releasing: new WeakSet() };
    this.session = membership;
    if (stormy) {
      const lifetimeMs = chance.exponential(swarm.paceMs * (of === PARTITIONS ? chance.pick([10, 100]) : 10));
      this.later(membership, lifetimeMs, () => (chance.happens(0.5) ? this.finish() : this.end()));
    }
    this.#request(membership, null);
  }

  #request(membership: Membership, poll: LongPollQuery | null): void {
    this.send(membership, (connection) => {
      connection.share(shareName("shared", membership.of), poll, (response) => this.#onResponse(membership, response));
    });
  }

  #onResponse(membership: Membership, response: Response<ShareResponse>): void {
    const { chance, checks, swarm, tally } = this.around;
    const { client, of, holds, releasing } = membership;
    if (response.kind !== "answer") {
      if (response.kind === "refused") tally.shareRefused += 1;
      const retry = (): void => this.#request(membership, null);
      return this.later(membership, swarm.paceMs / 2, chance.happens(0.5) ? retry : () => this.end());
    }
    const { answer, deadline } = response;
    const releaseSoon = (hold: Hold): void => {
      if (releasing.has(hold)) return;
      releasing.add(hold);
      this.later(membership, chance.between(0, REVOCATION_PACES * swarm.paceMs), () => this.release(hold, 0));
    };
    for (const { name: lock, token, wanted } of answer.locks) {
      if (deadline === null) throw new Error(`a share has ${lock} but no deadline`);
      const hold = checks.namedLocks.granted({ machine: this.machine, client, lock, token, deadline, of });
      if (holds.get(lock) !== hold) tally.partitionGranted += 1;
      holds.set(lock, hold);
      if (wanted && !releasing.has(hold)) tally.partitionRevoked += 1;
      if (wanted) releaseSoon(hold);
    }
    const isDraining = answer.reason === "draining" || answer.reason === "ineligible";
    if (isDraining && chance.happens(0.7)) for (const hold of holds.values()) releaseSoon(hold);
    const waitMs = deadline === null ? LONG_POLL_MS : renewalMs(answer.remainingMs, swarm.paceMs);
    this.later(membership, 0, () => this.#request(membership, { index: answer.index, waitMs }));
  }
}
