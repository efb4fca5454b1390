/**
 * Releases a group whose pods keep running: a deserted one (G10), or one in which an operator has raised the token
 * ceiling (G8). The Raft leader demotes the other voters (membership/policy.ts), releases the group as the last member
 * of a shutdown would, and starts again without a group.
 *
 * Invariants: only a sole voter releases the group, because any other voters could elect a leader without it; and it
 * does so only after every deadline of the default lock has passed.
 */
import type { Now } from "../base/types.ts";
import type { Release } from "./group-lease/release.ts";
import type { NodeParts } from "./parts.ts";
import type { Replica } from "./replica.ts";
import { finalTermsOf } from "./shutdown/departure.ts";
import { Sleeper } from "./timers/sleeper.ts";
import { reachesLease, type Witness } from "./witness.ts";

export class EarlyRelease {
  readonly #options: NodeParts;
  readonly #witness: Witness | null;
  #isStopped = false;

  constructor(options: NodeParts, witness: Witness | null) {
    this.#options = options;
    this.#witness = witness;
  }

  /** Why this Raft leader would release the group now if it were the only voter, or null. */
  reason(replica: Replica, now: Now): "raisingTokens" | "groupDeserted" | null {
    const { groupLease, replicas } = this.#options;
    if (this.#isStopped || replicas.isInTransition || !replica.core.isWaitOver(now)) return null;
    // Without the API server, no group could follow this one.
    if (!reachesLease(groupLease, now)) return null;
    // The release would wait for the result of that write, and entering its group would wait for the release.
    if (groupLease.isBootstrapping) return null;

    if (replica.groupLease.isCeilingRaised) return "raisingTokens";
    return this.#witness?.isGroupDeserted(replica, now) === true ? "groupDeserted" : null;
  }

  /** Call this after each batch of the core. Returns whether the release has begun. */
  beginIfDue(replica: Replica, now: Now): boolean {
    const kind = replica.core.isSoleVoter ? this.reason(replica, now) : null;
    if (kind === null) return false;
    this.#options.node.observer.observe({ kind, groupId: replica.groupId });
    void this.#options.replicas.resetAfter(() => this.#release(replica));
    return true;
  }

  /** Begins no further release. One that is in progress ends with its current attempt. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves to false if the pod has stopped without knowing that the Lease has the release. */
  async #release(replica: Replica): Promise<boolean> {
    const { node, replicas, groupLease } = this.#options;
    const { clock } = node;
    // The replica has stopped, so this deadline is the last.
    const deadline = replica.lock.outstandingDeadline(clock.now()) ?? -Infinity;
    while (clock.monotonic() < deadline) await new Sleeper(clock).sleep(deadline - clock.monotonic());

    const release: Release = { kind: "release", ticket: null, ...finalTermsOf(replica, this.#options) };
    await replicas.storeEnding(release);
    let isDone = await groupLease.release(release);
    while (!isDone && !this.#isStopped) isDone = await groupLease.release(release);
    if (!isDone) node.observer.observe({ kind: "releaseAbandoned", groupId: replica.groupId });
    if (!this.#isStopped) groupLease.start();
    return isDone;
  }
}
