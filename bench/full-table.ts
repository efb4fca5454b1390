/**
 * Whether a full lock table outlasts leader crashes and handovers. One application holds every lock through the
 * TypeScript client, which is the worst case: its pod reports them all to each new leader, one message at a time. The
 * sidecars have the chart's defaults, including TLS, and each link between them has a delay.
 */
import { setTimeout as delay } from "node:timers/promises";
import { LockHolder } from "../test/process/support/lock-holder.ts";
import type { LocalGroup } from "../test/support/local-group.ts";
import type { Sidecar } from "../test/support/sidecar.ts";
import { withGroup } from "./group.ts";
import { type Row, rowOf, scalarRow } from "./statistics.ts";

/** In each direction. */
const DELAY_MS = 5;
/** Longer than the TTL of a named lock, so that a hold that was not renewed after a leader change has expired. */
const SETTLE_MS = 6_000;
const MIB = 1_048_576;

class FullTable {
  lost = 0;
  peakMib = 0;
  readonly #group: LocalGroup;
  readonly #size: number;
  readonly #holder: Sidecar;
  readonly #application: LockHolder;

  constructor(group: LocalGroup, holder: Sidecar, size: number) {
    this.#group = group;
    this.#size = size;
    this.#holder = holder;
    this.#application = new LockHolder(holder, ({ kind }) => (this.lost += Number(kind === "lost")));
  }

  /** Requests all locks in one burst, and returns the time until they are held. */
  async fill(): Promise<number> {
    // The first lock waits for the end of the new group's grace period.
    const [first = "", ...others] = Array.from(
      { length: this.#size },
      (_, at) => `tenants/${crypto.randomUUID()}-${at}`,
    );
    this.#application.send({ do: "acquire", names: [first] });
    await this.#until("the first lock", () => this.#application.tokens.size === 1);
    const fromMs = performance.now();
    this.#application.send({ do: "acquire", names: others });
    await this.#until("all locks", () => this.#application.tokens.size + this.lost === this.#size);
    return performance.now() - fromMs;
  }

  /** Hands over to a pod other than the holder's, then kills that pod. Returns the time until the table is rebuilt. */
  async handOverAndCrash(): Promise<number> {
    const group = this.#group;
    const leader = await group.untilFormed();
    const successor = group.othersThan(leader).find((pod) => pod !== this.#holder) ?? leader;
    await leader.request("POST", "/resign", { body: { to: successor.name } });
    await this.#settle();
    const crashed = await group.untilFormed();
    if (crashed === this.#holder) throw new Error(`the handover to ${successor.name} has failed`);
    await this.#sampleMemory();
    const fromMs = performance.now();
    await crashed.crash();
    await this.#until("a complete table", async () => (await this.#countHeld()) + this.lost >= this.#size);
    const rebuiltMs = performance.now() - fromMs;
    await group.startMember(crashed.name);
    await this.#settle();
    return rebuiltMs;
  }

  stop(): Promise<void> {
    return this.#application.crash();
  }

  async #countHeld(): Promise<number> {
    const { name } = await this.#holder.leader();
    const leader = this.#group.members.find((pod) => pod.name === name);
    return (await leader?.metric('tenure_locks{state="held"}').catch(() => 0)) ?? 0;
  }

  async #settle(): Promise<void> {
    const untilMs = performance.now() + SETTLE_MS;
    await this.#until("the group to settle", () => performance.now() >= untilMs);
  }

  async #until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    await this.#group.until(what, async () => {
      await delay(200);
      await this.#sampleMemory();
      return (await isDone()) || null;
    });
  }

  async #sampleMemory(): Promise<void> {
    for (const pod of this.#group.members) this.peakMib = Math.max(this.peakMib, (await pod.residentBytes()) / MIB);
  }
}

export async function measureFullTable(size: number, rounds: number, log: (text: string) => void): Promise<Row[]> {
  log(`${size} locks in one pod, through ${rounds} handovers and leader crashes …`);
  const measure = async (group: LocalGroup): Promise<Row[]> => {
    const [holder] = group.othersThan(await group.untilFormed());
    if (holder === undefined) throw new Error("expected a follower");
    const table = new FullTable(group, holder, size);
    try {
      const fillMs = await table.fill();
      const rebuilds: number[] = [];
      while (rebuilds.length < rounds && table.lost === 0) rebuilds.push(await table.handOverAndCrash());
      return [
        scalarRow(`${size} locks: acquired in one burst`, `${fillMs.toFixed(0)} ms`, ""),
        scalarRow(`${size} locks: lost in a handover or a leader crash`, String(table.lost), "0", rebuilds.length),
        ...(rebuilds.length === 0 ? [] : [rowOf(`${size} locks: leader crash to complete table`, rebuilds, "ms", "")]),
        scalarRow(`${size} locks: peak resident memory of a sidecar`, `${table.peakMib.toFixed(0)} MiB`, "256 MiB"),
      ];
    } finally {
      await table.stop();
    }
  };
  return withGroup(measure, { delayMs: DELAY_MS, env: { TENURE_MAX_LOCKS: String(size) } });
}
