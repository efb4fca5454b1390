/** The phases of a pod's life. ARCHITECTURE.md has a diagram of them. */
import { assert } from "../base/assert.ts";

export type Phase =
  /** The pod reads its disk, which shows whether it is still a member. */
  | "starting"
  /** The pod has no group. It probes its peers and requests to join them, or bootstraps a group. */
  | "searching"
  /** The pod has no group, and reads the Lease until a place may be free. */
  | "waiting"
  /** The pod writes to its disk that it has joined, bootstrapped or left a group. */
  | "changing"
  /** The pod runs a replica. It searches only while that has no Raft leader. */
  | "member"
  /** The pod has received SIGTERM. It completes a change that has begun, and then leaves its group. */
  | "leaving"
  /** A fatal error has been reported. The pod holds no lock, and sends nothing to its peers. */
  | "failed";

/** The phases that may follow each phase: the arrows of the diagram. */
const TRANSITIONS: Readonly<Record<Phase, readonly Phase[]>> = {
  starting: ["searching", "member", "leaving", "failed"],
  searching: ["waiting", "changing", "leaving", "failed"],
  waiting: ["searching", "changing", "leaving", "failed"],
  changing: ["searching", "member", "leaving", "failed"],
  member: ["changing", "leaving", "failed"],
  leaving: ["failed"],
  failed: [],
};

export class Lifecycle {
  #phase: Phase = "starting";

  get phase(): Phase {
    return this.#phase;
  }

  /** Whether the pod is running without a group, and is not about to enter one. */
  get needsGroup(): boolean {
    return this.#phase === "searching" || this.#phase === "waiting";
  }

  /** Work that has begun still completes in a pod that is leaving or has failed, but no longer changes its phase. */
  enter(phase: Phase): void {
    if (TRANSITIONS[this.#phase].includes(phase)) this.#phase = phase;

    const isEnding = this.#phase === "leaving" || this.#phase === "failed";
    assert(this.#phase === phase || isEnding, `a pod cannot go from the phase ${this.#phase} to ${phase}`);
  }
}
