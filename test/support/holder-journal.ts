/**
 * Continuously polls `/leader` on every member of a group, and checks afterward that no two tenures overlapped.
 *
 * A tenure lasts from its first 200 response to the last deadline issued, because an application may act until then. A
 * handover that the application confirms ends earlier, and must be reported through `confirmed`.
 */
import { setTimeout as delay } from "node:timers/promises";
import { present } from "../../src/base/assert.ts";
import type { LocalGroup } from "./local-group.ts";
import { type Claim, title, violationsOf } from "./oracle.ts";
import type { Leader } from "./sidecar.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "./timeout.ts";

const POLL_MS = 10;
const NS_PER_MS = 1_000_000;

export class HolderJournal {
  readonly #tenures = new Map<string, Claim>();
  readonly #violations: string[] = [];
  readonly #confirmed = new Set<number>();
  readonly #stopped = new AbortController();
  readonly #polls: readonly Promise<void>[];

  constructor(group: LocalGroup) {
    this.#polls = group.names.map((name) => this.#poll(group, name));
  }

  /** Waits until the tenure with this token has been observed. */
  async tenure(token: number | null): Promise<Claim> {
    if (token === null) throw new Error("expected a token, but got null");
    return waitFor(
      () =>
        present(
          [...this.#tenures.values()].find((tenure) => tenure.token === token),
          `token ${token} is observed`,
        ),
      WAIT_TIMEOUT_MS,
      POLL_MS,
    );
  }

  /**
   * The application has confirmed that it stopped: the deadlines of this tenure no longer count. The confirmation must
   * name this token, because on a slow machine it could otherwise end a later tenure.
   */
  confirmed(token: number | null): void {
    if (token !== null) this.#confirmed.add(token);
  }

  /** Describes each inconsistent response, and each violation that the oracle finds. */
  violations(): readonly string[] {
    const claims = [...this.#tenures.values()].map((tenure) =>
      this.#confirmed.has(tenure.token) ? { ...tenure, untilMs: tenure.fromMs } : tenure,
    );
    return [...this.#violations, ...violationsOf(claims)];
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
    const key = title({ name: self, token });
    const seen = this.#tenures.get(key);
    this.#tenures.set(key, {
      name: self,
      token,
      fromMs: seen?.fromMs ?? respondedAtMs(response),
      untilMs: Math.max(seen?.untilMs ?? 0, deadlineMs(response)),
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
