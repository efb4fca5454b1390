/**
 * A process that asks for a share of a set, and works under all locks of it that it gets. It gives back what is wanted,
 * comes and goes, and may crash at work: then it acts until the last deadline that it was told.
 */
import type { FencingToken } from "../../../src/base/types.ts";
import { shareName } from "../../../src/lock-protocol/name.ts";
import type { LockPod } from "./pod.ts";

/** Into how many locks the set is shared out. */
const SHARED = 6;
const SHARE = shareName("shared", SHARED);
/** Parts of all looks. */
const LEAVES = 0.05;
const RETURNS = 0.3;

export class Sharer {
  readonly pod: LockPod;
  readonly #name: string;
  #lives = 0;
  /** Under which name it asks; null: it does not. */
  #client: string | null = null;
  readonly #holds = new Map<string, FencingToken>();

  constructor(pod: LockPod, name: string) {
    this.pod = pod;
    this.#name = name;
  }

  live(): void {
    const { agenda, chance, options } = this.pod.world;
    agenda.after(chance.exponential(options.workMs), () => {
      if (this.pod.isRunning) this.#act();
      this.live();
    });
  }

  #act(): void {
    const { chance, options } = this.pod.world;
    if (this.#client === null) {
      if (!chance.happens(RETURNS)) return;
      this.#lives += 1;
      this.#client = `${this.#name}/${this.#lives}`;
    }
    const client = this.#client;
    this.pod.ask({ kind: "ask", name: SHARE, client, wants: "lock" });
    this.#look(client);
    if (!chance.happens(LEAVES)) return;
    this.#client = null;
    this.pod.ask({ kind: "leave", name: SHARE, client });
    const isCrash = chance.happens(options.crashes);
    for (const [lock, token] of this.#holds) {
      const until = this.pod.locks.holdOf(lock)?.issuedDeadline ?? null;
      // Of one that has crashed, its pod gives back each lock when the deadline has passed.
      if (!isCrash || until === null) this.#giveBack(lock, token);
      else this.pod.whenMonotonic(until, () => this.#giveBack(lock, token));
    }
    this.#holds.clear();
  }

  #look(client: string): void {
    const { world, clock, locks, now } = this.pod;
    const { locks: held = [], deadline = null } = locks.issueShareStatus(SHARE, client, now) ?? {};
    const names = new Set(held.map(({ name }) => name));
    for (const lock of this.#holds.keys()) if (!names.has(lock)) this.#holds.delete(lock);
    if (deadline === null) return;
    for (const { name, token, wanted } of held) {
      if (this.#holds.get(name) !== token) world.begins(name, this, token, null);
      this.#holds.set(name, token);
      world.acts(name, this, clock.whenMonotonic(deadline, world.agenda.nowMs));
      if (!wanted) continue;
      this.#holds.delete(name);
      this.#giveBack(name, token);
    }
  }

  #giveBack(lock: string, token: FencingToken): void {
    this.pod.world.stops(lock, this, token);
    this.pod.ask({ kind: "giveBack", name: lock, token, keepMs: 0 });
  }
}
