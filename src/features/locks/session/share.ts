/**
 * One session's share of a set. Each partition is granted, renewed, lost and released like a single lock, under the
 * share's request ID.
 */
import type { TenureError } from "../../../base/errors.ts";
import { MAX_SHARED_LOCKS } from "../../../base/limits.ts";
import type { Now } from "../../../base/types.ts";
import type { ShareInterest } from "../protocol/interest.ts";
import type { ReleaseMessage, ShareMessage } from "./api.ts";
import type { Grant, SessionContext, Waiter } from "./context.ts";
import { type OnEnd, Target } from "./target.ts";

interface Partition {
  readonly grant: Grant;
  /** A lost partition is no longer renewed, but the client may still release it. */
  isLost: boolean;
  /** What the client was last notified of. */
  isWanted: boolean;
}

export class SessionShare extends Target {
  protected interest: ShareInterest;
  /** A share waits whenever it has no partitions. */
  readonly isWaiting = true;
  readonly #request: Waiter;
  /** By name. A partition stays here until the client releases it. */
  readonly #partitions = new Map<string, Partition>();
  #wantsMore = true;

  constructor(context: SessionContext, { id, name, of: size }: ShareMessage, onEnd: OnEnd) {
    super(context, onEnd);
    this.interest = { kind: "share", set: `${name}/`, size, more: true, client: context.client };
    this.#request = { id, reported: null };
  }

  /** Applies the first `share` message or a repetition of it. */
  update({ more = true, held = {}, stopping = {} }: ShareMessage, now: Now): void {
    this.#wantsMore = more;
    for (const [name, token] of Object.entries(stopping)) {
      const grant = { id: this.#request.id, name, token };
      if (this.#partitions.has(name) || this.#partitions.size >= MAX_SHARED_LOCKS) continue;
      this.#partitions.set(name, { grant, isLost: true, isWanted: false });
    }
    for (const [name, token] of Object.entries(held)) this.#resume({ id: this.#request.id, name, token }, now);
    this.refresh(now);
  }

  refresh(now: Now): void {
    const more = this.#wantsMore && !this.#hasOverrun();
    if (more !== this.interest.more) this.interest = { ...this.interest, more };

    const { context, interest } = this;
    const status = context.locks.request(interest) ?? context.locks.shareStatus(interest, now);
    if (status.kind === "refused") return this.#reject(status.error);
    for (const partition of this.#renewed()) {
      if (!context.isRenewable(partition.grant)) this.#lose(partition);
    }
    context.locks.requests.batchEach(context.locks.holdsOf(interest), ({ name, token, issuedDeadline, isWanted }) => {
      if (issuedDeadline === null) this.#accept({ id: this.#request.id, name, token }, now);
      const partition = this.#partitions.get(name);
      if (partition?.isLost !== false || partition.isWanted === isWanted) return;
      partition.isWanted = isWanted;
      context.send({ event: "wanted", id: this.#request.id, name, wanted: isWanted });
    });
  }

  lose(grant: Grant): void {
    const partition = this.#partitions.get(grant.name);
    if (partition?.grant === grant) this.#lose(partition);
  }

  reportObstacles(now: Now): void {
    const { context, interest } = this;
    if (this.#partitions.size > 0) return;
    const status = context.locks.shareStatus(interest, now);
    if (status.kind === "refused") this.#reject(status.error);
    else context.reportObstacle(this.#request, { holder: null, reason: status.reason });
  }

  release({ name, token }: ReleaseMessage, now: Now): void {
    if (name === undefined) return this.#releaseAll();
    const grant = this.#partitions.get(name)?.grant;
    if (grant === undefined || (token !== undefined && token !== grant.token)) return;
    this.#partitions.delete(name);
    this.context.release(grant);
    if (this.#wantsMore && !this.interest.more) this.refresh(now);
  }

  abandon(_id: number, name: string | undefined): void {
    for (const partition of this.#renewed()) {
      if (name !== undefined && name !== partition.grant.name) continue;
      partition.isLost = true;
      this.context.abandon(partition.grant);
    }
  }

  protected get grants(): Iterable<Grant> {
    return [...this.#partitions.values()].map(({ grant }) => grant);
  }

  #renewed(): readonly Partition[] {
    return [...this.#partitions.values()].filter(({ isLost }) => !isLost);
  }

  /** Work that outlasts its hold cannot start again, so the share accepts no partition until that work has returned. */
  #hasOverrun(): boolean {
    return [...this.#partitions.values()].some(({ grant }) => this.context.holdOf(grant) === null);
  }

  #accept(grant: Grant, now: Now): void {
    if (!this.interest.more) return this.context.release(grant);
    if (this.context.grant(grant, now)) this.#partitions.set(grant.name, { grant, isLost: false, isWanted: false });
  }

  #resume(grant: Grant, now: Now): void {
    if (this.#partitions.has(grant.name)) return;
    const share = this.context.holdOf(grant)?.share ?? null;
    const isOwn = share?.set === this.interest.set && share.size === this.interest.size;
    // The release of this share must not end a hold that belongs to another request.
    if (!isOwn && (this.context.holdOf(grant) !== null || this.#partitions.size >= MAX_SHARED_LOCKS))
      return this.context.lose(grant);

    const partition = { grant, isLost: false, isWanted: false };
    this.#partitions.set(grant.name, partition);
    if (!isOwn || !this.context.grant(grant, now)) this.#lose(partition);
  }

  #lose(partition: Partition): void {
    partition.isLost = true;
    this.context.lose(partition.grant);
  }

  /** The request is withdrawn first, or the leader could assign a released partition to it again. */
  #releaseAll(): void {
    const grants = [...this.grants];
    this.#partitions.clear();
    this.onEnd(this.#request.id);
    for (const grant of grants) this.context.release(grant);
  }

  #reject(error: TenureError): void {
    for (const partition of this.#renewed()) this.#lose(partition);
    this.context.reject(this.#request.id, error);
    this.onEnd(this.#request.id);
  }
}
