/** The phases of a pod's life. ARCHITECTURE.md has a diagram of them. */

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

export class Lifecycle {
  #phase: Phase = "starting";

  get phase(): Phase {
    return this.#phase;
  }

  /** Whether the pod is running without a group, and is not about to enter one. */
  get needsGroup(): boolean {
    return this.#phase === "searching" || this.#phase === "waiting";
  }

  /** A leaving pod can only fail, and a failure is final, so the work that still completes then changes nothing. */
  enter(phase: Phase): void {
    if (this.#phase === "failed" || (this.#phase === "leaving" && phase !== "failed")) return;
    this.#phase = phase;
  }
}
