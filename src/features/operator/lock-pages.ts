/**
 * Serves the pages of this pod's locks and of its table. All listings share one sorted snapshot of each source,
 * whatever their prefixes, so a page costs little and the memory does not depend on the number of listings.
 *
 * Invariants:
 * - A first page comes from a snapshot that was taken after its request arrived.
 * - Each page has its own turn of the event loop, so that listings cannot hold up heartbeats and renewals.
 */
import { Turnstile } from "../../base/turnstile.ts";
import { monotonicMs } from "../../base/types.ts";
import type { NodeOptions } from "../../node/options.ts";
import type { LocalLocks } from "../locks/pod/local-locks.ts";
import { type ListCommand, type LockDetails, LOCKS_PER_PAGE } from "./api.ts";
import { byName, locksOfPod, locksOfTable } from "./lock-details.ts";
import { CALL_TIMEOUT_MS } from "./peer-calls.ts";

interface Snapshot {
  readonly locks: readonly LockDetails[];
  /** The number of requests that had arrived when it was taken. */
  readonly requests: number;
  readonly cancelExpiry: () => void;
}

export class LockPages {
  readonly #options: Pick<NodeOptions, "clock" | "name">;
  readonly #local: LocalLocks;
  readonly #snapshots = new Map<ListCommand["source"], Snapshot>();
  readonly #turns = new Turnstile();
  #requests = 0;

  constructor(options: Pick<NodeOptions, "clock" | "name">, local: LocalLocks) {
    this.#options = options;
    this.#local = local;
  }

  async read({ source, prefix, after }: ListCommand): Promise<readonly LockDetails[]> {
    const { clock } = this.#options;
    const request = (this.#requests += 1);
    const leave = await this.#turns.enter();
    await new Promise<void>((resolve) => void clock.wakeAt(clock.monotonic(), resolve, true));
    leave();

    const known = this.#snapshots.get(source);
    const isUsable = known !== undefined && (after !== "" || known.requests >= request);
    const { locks } = isUsable ? known : this.#takeSnapshot(source);
    const start = firstIndex(locks, (name) => name > after && name >= prefix);
    return locks.slice(start, start + LOCKS_PER_PAGE).filter(({ name }) => name.startsWith(prefix));
  }

  #takeSnapshot(source: ListCommand["source"]): Snapshot {
    const { clock, name } = this.#options;
    const now = clock.now();
    const locks = source === "pod" ? locksOfPod(this.#local, name, now) : locksOfTable(this.#local, now);

    this.#snapshots.get(source)?.cancelExpiry();
    const expiresAt = monotonicMs(now.monotonicMs + CALL_TIMEOUT_MS);
    const cancelExpiry = clock.wakeAt(expiresAt, () => this.#snapshots.delete(source));
    const snapshot = { locks: locks.toSorted(byName), requests: this.#requests, cancelExpiry };
    this.#snapshots.set(source, snapshot);
    return snapshot;
  }
}

/** A binary search, for a condition that holds from some name onward. */
function firstIndex(locks: readonly LockDetails[], isReached: (name: string) => boolean): number {
  let low = 0;
  let high = locks.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isReached(locks[middle]?.name ?? "")) high = middle;
    else low = middle + 1;
  }
  return low;
}
