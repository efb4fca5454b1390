/**
 * What the application of this pod was told of the lock: until when it may act, and which of its processes has the
 * token.
 *
 * A deadline compares with CLOCK_MONOTONIC, and counts until it has passed.
 */
import type { FencingToken, MonotonicMs, Now } from "../../base/types.ts";
import { endingAt, type Owner, type LeaderStatus } from "./answer.ts";
import type { ClientSessions } from "./processes.ts";

export class IssuedDeadline {
  readonly #processes: ClientSessions;
  #until: MonotonicMs | null = null;
  #owner: Owner | null = null;

  constructor(processes: ClientSessions) {
    this.#processes = processes;
  }

  /** The latest deadline; null: none. */
  get until(): MonotonicMs | null {
    return this.#until;
  }

  /** The first process that asked by name, under the token that it asked for. */
  get owner(): Owner | null {
    return this.#owner;
  }

  /** The application has stopped. */
  clear(): void {
    this.#until = null;
  }

  /** Notes what an application hears. Of the processes with a name, one is told a deadline. */
  issue(standing: LeaderStatus, client: string | null, now: Now): LeaderStatus {
    const { deadline, token } = standing;
    if (deadline === null || token === null) return standing;
    const name = standing.client ?? client;
    if (name !== null && standing.client === null) this.#owner = { token, name };
    if (client !== null && client !== name) return standing;
    if (client === null && name !== null && this.#until !== null && !this.#processes.isAlive(name)) {
      // Else those who ask without a name would keep the lock from the next process.
      return endingAt(this.#until, standing, now);
    }
    if (this.#until === null || deadline > this.#until) this.#until = deadline;
    return { ...standing, client: name };
  }

  /** The process that has this token is gone, and every deadline that it was told has passed. */
  isOwnerGone(token: FencingToken | undefined, now: Now): boolean {
    const goneAt = this.goneAt(token);
    return goneAt !== null && now.monotonicMs >= goneAt;
  }

  /** When the process that has this token is gone, if nothing is heard of it until then. Null: nobody is waited for. */
  goneAt(token: FencingToken | undefined): MonotonicMs | null {
    if (this.#owner === null || this.#owner.token !== token || this.#until === null) return null;
    return this.#processes.expiresAt(this.#owner.name, this.#until);
  }
}
