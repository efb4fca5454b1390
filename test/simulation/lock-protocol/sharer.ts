/**
 * A client that requests a share of a set and works under all its partitions. It releases the ones that are revoked,
 * leaves and returns at random, and may crash, in which case it counts as active until its last issued deadline.
 */
import type { FencingToken } from "../../../src/base/types.ts";
import type { ShareInterest } from "../../../src/lock-protocol/interest.ts";
import type { LockPod } from "./pod.ts";

const PARTITIONS = 6;
const shareOf = (client: string): ShareInterest => ({
  kind: "share",
  set: "shared/",
  size: PARTITIONS,
  client,
  more: true,
});
/** Per poll. */
const LEAVE_PROBABILITY = 0.05;
const RETURN_PROBABILITY = 0.3;

export class Sharer {
  readonly pod: LockPod;
  readonly #name: string;
  #incarnations = 0;
  /** The current client ID, or null while no client process is running. */
  #client: string | null = null;
  readonly #holds = new Map<string, FencingToken>();

  constructor(pod: LockPod, name: string) {
    this.pod = pod;
    this.#name = name;
  }

  start(): void {
    const { agenda, prng, options } = this.pod.world;
    agenda.after(prng.exponential(options.workMs), () => {
      if (this.pod.isRunning) this.#act();
      this.start();
    });
  }

  #act(): void {
    const { prng, options } = this.pod.world;
    if (this.#client === null) {
      if (!prng.happens(RETURN_PROBABILITY)) return;
      this.#incarnations += 1;
      this.#client = `${this.#name}/${this.#incarnations}`;
    }
    const client = this.#client;
    this.pod.stepLocks({ kind: "request", interest: shareOf(client) });
    this.#poll(client);
    if (!prng.happens(LEAVE_PROBABILITY)) return;
    this.#client = null;
    this.pod.stepLocks({ kind: "cancel", interest: shareOf(client) });
    const isCrash = prng.happens(options.crashes);
    for (const [lock, token] of this.#holds) {
      const until = this.pod.locks.holdOf(lock)?.issuedDeadline ?? null;
      // The pod releases the locks of a crashed client when their deadlines have passed.
      if (!isCrash || until === null) this.#release(lock, token);
      else this.pod.whenMonotonic(until, () => this.#release(lock, token));
    }
    this.#holds.clear();
  }

  #poll(client: string): void {
    const { world, clock, locks, now } = this.pod;
    const { locks: held = [], deadline = null } = locks.issueShareStatus(shareOf(client), now) ?? {};
    const names = new Set(held.map(({ name }) => name));
    for (const lock of this.#holds.keys()) if (!names.has(lock)) this.#holds.delete(lock);
    if (deadline === null) return;
    for (const { name, token, wanted } of held) {
      if (this.#holds.get(name) !== token) world.onAcquire(name, this, token, null);
      this.#holds.set(name, token);
      world.onDeadline(name, this, clock.whenMonotonic(deadline, world.agenda.nowMs));
      if (!wanted) continue;
      this.#holds.delete(name);
      this.#release(name, token);
    }
  }

  #release(lock: string, token: FencingToken): void {
    this.pod.world.onStop(lock, this, token);
    this.pod.stepLocks({ kind: "release", name: lock, token, keepMs: 0 });
  }
}
