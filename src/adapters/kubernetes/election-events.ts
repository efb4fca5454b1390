/**
 * Records leader changes as Events on the group's Lease, where `kubectl describe lease` shows them. A group creates at
 * most one Event per EVENT_INTERVAL_MS, so that a flapping lock cannot fill etcd.
 */
import { TenureError } from "../../base/errors.ts";
import type { KubernetesApi } from "./api.ts";
import { createEvent, leaseSubject } from "./create-event.ts";

export interface ElectionEventsOptions {
  readonly api: () => Promise<KubernetesApi>;
  /** The name of the Lease, in this pod's namespace. */
  readonly lease: string;
  readonly pod: string;
  /** Returns the fencing token while this pod holds the lock, and null otherwise. */
  readonly token: () => number | null;
  /** Whether the lock is free, as far as this pod knows. */
  readonly isVacant: () => boolean;
  /** Why the current tenure began, if that is known. */
  readonly cause?: () => string | null;
  /** A predicate for "the group" that names its predecessor, if that is known. */
  readonly replacement?: () => string | null;
}

export class ElectionEvents {
  readonly #options: ElectionEventsOptions;
  /** The token that this pod last announced. Reset once the end of that tenure is announced or another pod leads. */
  #announcedToken: number | null = null;

  constructor(options: ElectionEventsOptions) {
    this.#options = options;
  }

  /**
   * Announces any change since the last call. A conflict means that the group has already created an Event in this
   * interval, and the caller should retry later. If the request is forbidden, the change is not announced again.
   */
  async update(): Promise<void> {
    const { pod, token, isVacant } = this.#options;
    const currentToken = token();
    if (currentToken === this.#announcedToken) return;
    const cause = this.#options.cause?.() ?? null;
    const replacement = cause === "bootstrap" ? (this.#options.replacement?.() ?? null) : null;
    const why =
      (cause === null ? "" : ` (cause: ${cause})`) + (replacement === null ? "" : `. The group ${replacement}`);
    try {
      // If another pod holds the lock, that pod announces the change.
      if (currentToken !== null) await this.#create(`${pod} became leader, with token ${currentToken}${why}`);
      else if (isVacant()) await this.#create(`${pod} stopped leading, and there is no new leader`);
      this.#announcedToken = currentToken;
    } catch (error) {
      if (error instanceof TenureError && error.code === "kubernetes_forbidden") this.#announcedToken = currentToken;
      throw error;
    }
  }

  async #create(message: string): Promise<void> {
    const { lease, pod } = this.#options;
    const api = await this.#options.api();
    const subject = await leaseSubject(api, lease);
    await createEvent(api, { series: lease, subject, pod, type: "Normal", reason: "LeaderElection", message });
  }
}
