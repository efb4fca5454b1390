/**
 * Monitors a group under attack. The leader must keep its tenure, and memory must stay bounded. Any response other than
 * status 200 with the original token is recorded as an anomaly.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { LocalGroup } from "../../support/local-group.ts";
import type { Leader, Sidecar } from "../../support/sidecar.ts";

const POLL_MS = 20;
const MIB = 1_048_576;
/**
 * The allowed memory growth across all attacks, which is a quarter of the chart's limit. Typical growth is a third of
 * this, including garbage that V8 has not collected yet.
 */
const MAX_GROWTH_MIB = 64;

export class TenureGuard {
  readonly holder: Sidecar;
  readonly #token: number;
  readonly #residentBytes: ReadonlyMap<Sidecar, number>;
  readonly #anomalies: string[] = [];
  readonly #stopped = new AbortController();
  #completedPolls = 0;
  #polls: Promise<void> = Promise.resolve();

  private constructor(holder: Sidecar, token: number, residentBytes: ReadonlyMap<Sidecar, number>) {
    this.holder = holder;
    this.#token = token;
    this.#residentBytes = residentBytes;
  }

  /**
   * Call this after a warm-up. The first use of each feature loads code, and the heap needs time to reach its steady
   * size. Neither is a leak.
   */
  static async of(group: LocalGroup): Promise<TenureGuard> {
    const holder = await group.untilAgreed();
    const { token } = await holder.leader();
    if (token === null) throw new Error(`${holder.name} lost its lease before the attack started`);
    const resident = group.members.map(async (member) => [member, await member.residentBytes()] as const);
    const guard = new TenureGuard(holder, token, new Map(await Promise.all(resident)));
    guard.#polls = guard.#poll();
    return guard;
  }

  /** Describes the problems so far. It is also a problem if no poll has completed. */
  async problems(): Promise<readonly string[]> {
    const grown: string[] = [];
    for (const [member, before] of this.#residentBytes) {
      if (!member.running) continue;
      const mib = ((await member.residentBytes()) - before) / MIB;
      if (mib > MAX_GROWTH_MIB) grown.push(`${member.name} grew by ${Math.round(mib)} MiB`);
    }
    const idle = this.#completedPolls === 0 ? ["no poll of the leader has completed"] : [];
    return [...this.#anomalies, ...grown, ...idle];
  }

  /** Waits for the response to a request that was sent after this call. */
  async awaitPoll(): Promise<void> {
    const seen = this.#completedPolls;
    while (this.#completedPolls < seen + 2) await delay(POLL_MS, undefined, { signal: this.#stopped.signal });
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#polls;
  }

  async #poll(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      try {
        const { status, text } = await this.holder.request("GET", "/leader", { signal });
        const response = JSON.parse(text) as Leader;
        if (status !== 200 || response.token !== this.#token) this.#anomalies.push(`${status} ${text}`);
      } catch (error) {
        if (!signal.aborted) this.#anomalies.push(String(error));
      }
      this.#completedPolls += 1;
      await delay(POLL_MS);
    }
  }
}
