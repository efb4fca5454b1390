/**
 * Polls each sidecar's status ten times per second for the screen. The last status of an unresponsive sidecar is kept,
 * so that the user can watch the lease of a paused holder expire.
 */
import { machineMsOf } from "./machine-clock.ts";
import type { Pod } from "./pod.ts";

export const POLL_INTERVAL_MS = 100;

export interface SidecarStatus {
  /** The Raft role, as the member reports it. */
  readonly role: string;
  readonly term: number;
  /** The token and deadline that the sidecar reported, or null if it reported none. */
  readonly token: number | null;
  /** In milliseconds on the machine's monotonic clock. */
  readonly deadlineMs: number | null;
  /** The `reason` field of the sidecar's leader status. */
  readonly reason: string;
}

export class StatusPoller {
  readonly #pods: readonly Pod[];
  readonly #statuses = new Map<string, SidecarStatus>();
  readonly #inFlight = new Set<string>();
  #timer: NodeJS.Timeout | null = null;

  constructor(pods: readonly Pod[]) {
    this.#pods = pods;
  }

  start(): void {
    this.#timer = setInterval(() => {
      for (const pod of this.#pods) void this.#poll(pod);
    }, POLL_INTERVAL_MS);
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  /** Returns null until the sidecar has responded once. */
  statusOf(name: string): SidecarStatus | null {
    return this.#statuses.get(name) ?? null;
  }

  async #poll({ name, isResponsive, sidecar }: Pod): Promise<void> {
    if (!isResponsive || sidecar === null || this.#inFlight.has(name)) return;
    this.#inFlight.add(name);
    try {
      const { members, standing: status } = await sidecar.cluster();
      const role = members.find((member) => member.self)?.role ?? "starting";
      const { token, deadlineMonotonicNs, term, reason } = status;
      this.#statuses.set(name, { role, term, token, deadlineMs: machineMsOf(deadlineMonotonicNs), reason });
    } catch {
      // The sidecar was just killed or is still starting. The next poll retries.
    } finally {
      this.#inFlight.delete(name);
    }
  }
}
