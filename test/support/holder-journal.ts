/**
 * Continuously polls `/leader` on every member of a group, and checks afterward that no two tenures overlapped.
 *
 * A tenure lasts from its first 200 response to the last deadline issued, because an application may act until then. A
 * handover that the application confirms ends earlier, and must be reported through `confirmed`.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { LocalGroup } from "./local-group.ts";
import type { Leader } from "./sidecar.ts";

const POLL_MS = 10;
const NS_PER_MS = 1_000_000;

export interface Tenure {
  readonly name: string;
  readonly token: number;
  /** When the first response was generated, as opposed to received. */
  readonly firstResponseMs: number;
  readonly lastDeadlineMs: number;
}

export class HolderJournal {
  readonly #byToken = new Map<number, Tenure>();
  readonly #violations: string[] = [];
  readonly #confirmed = new Set<number>();
  readonly #stopped = new AbortController();
  readonly #polls: readonly Promise<void>[];

  constructor(group: LocalGroup) {
    this.#polls = group.names.map((name) => this.#poll(group, name));
  }

  /** Sorted by token. */
  get tenures(): readonly Tenure[] {
    return [...this.#byToken.values()].toSorted((a, b) => a.token - b.token);
  }

  /** Waits until the tenure with this token has been observed. */
  async tenure(token: number | null): Promise<Tenure> {
    if (token === null) throw new Error("expected a token, but got null");
    for (;;) {
      const found = this.#byToken.get(token);
      if (found !== undefined) return found;
      await delay(POLL_MS, undefined, { signal: this.#stopped.signal });
    }
  }

  /** The application has confirmed that it stopped: the deadlines of this tenure no longer count. */
  confirmed(token: number | null): void {
    if (token !== null) this.#confirmed.add(token);
  }

  /** Describes each violation of mutual exclusion. */
  violations(): readonly string[] {
    const tenures = this.tenures;
    const overlaps = tenures.flatMap((later, position) => {
      const earlier = tenures[position - 1];
      if (earlier === undefined || this.#confirmed.has(earlier.token)) return [];
      if (later.firstResponseMs > earlier.lastDeadlineMs) return [];
      const overlapMs = Math.round(earlier.lastDeadlineMs - later.firstResponseMs);
      return [`${later.name} held ${overlapMs} ms before the deadline given to ${earlier.name} (token ${later.token})`];
    });
    return [...this.#violations, ...overlaps];
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#polls);
  }

  async #poll(group: LocalGroup, name: string): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      const member = group.members.find((running) => running.name === name);
      try {
        const response = await member?.request("GET", "/leader", { signal });
        if (response !== undefined) this.#record(response.status, JSON.parse(response.text) as Leader);
      } catch {
        // A member that has not started or has exited does not count as a leader.
      }
      await delay(POLL_MS);
    }
  }

  #record(status: number, response: Leader): void {
    const { isLeader, token, remainingMs, self } = response;
    if ((status === 200) !== isLeader) this.#violations.push(`${self} answered ${status} with isLeader ${isLeader}`);
    if (!isLeader || token === null) return;
    if (remainingMs < 0) this.#violations.push(`${self} reported leadership ${-remainingMs} ms after its deadline`);
    const seen = this.#byToken.get(token);
    if (seen !== undefined && seen.name !== self) this.#violations.push(`${seen.name} and ${self} had token ${token}`);
    this.#byToken.set(token, {
      name: self,
      token,
      firstResponseMs: seen?.firstResponseMs ?? respondedAtMs(response),
      lastDeadlineMs: Math.max(seen?.lastDeadlineMs ?? 0, deadlineMs(response)),
    });
  }
}

/** When the leader generated the response. The result may be up to 1 ms late, but never early. */
export function respondedAtMs({ deadlineMonotonicNs, remainingMs }: Leader): number {
  if (deadlineMonotonicNs === null) throw new Error("expected a leader's response, which has a deadline");
  return Number(deadlineMonotonicNs) / NS_PER_MS - remainingMs;
}

export function deadlineMs({ deadlineMonotonicNs }: Leader): number {
  if (deadlineMonotonicNs === null) throw new Error("expected a leader's response, which has a deadline");
  return Number(deadlineMonotonicNs) / NS_PER_MS;
}
