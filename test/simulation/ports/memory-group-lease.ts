/**
 * The group lease in memory: one object that many stores read and write. The test decides when a request takes effect,
 * is lost or fails.
 */
import { TenureError } from "../../../src/base/errors.ts";
import type { GroupLeaseStore, GroupObject, GroupRecord } from "../../../src/ports/group-lease.ts";

/** What happens to one request. `Infinity` in one of the first two: it is lost on that way. */
export interface Journey {
  /** From the pod to the object. The write takes effect even if the pod has given up. */
  readonly thereMs: number;
  /** From the object back to the pod. */
  readonly backMs: number;
  /** Without an answer until then, the request is rejected. */
  readonly patienceMs: number;
}

export const PROMPT: Journey = { thereMs: 0, backMs: 0, patienceMs: 0 };
/** The API server is away: nothing arrives. */
export const AWAY: Journey = { thereMs: Infinity, backMs: 0, patienceMs: 0 };
/** A write happens, and the pod never learns of it. */
export const ANSWER_LOST: Journey = { thereMs: 0, backMs: Infinity, patienceMs: 0 };

export type After = (delayMs: number, action: () => void) => void;

const AT_ONCE: After = (_delayMs, action) => queueMicrotask(action);

export class MemoryGroupLease {
  readonly #after: After;
  #object: GroupObject | null = null;
  #isForeign = false;
  #writes = 0;
  #installation = 0;

  /** @param after calls `action` back once `delayMs` have passed; if left out, delays count as nothing */
  constructor(after: After = AT_ONCE) {
    this.#after = after;
  }

  /** The object as it is now. */
  get object(): GroupObject | null {
    return this.#object;
  }

  /** Somebody else writes it, whatever its version; null empties it, "foreign" is another program's election. */
  put(record: GroupRecord | null | "foreign"): string {
    this.#writes += 1;
    this.#isForeign = record === "foreign";
    this.#object = { version: String(this.#writes), record: record === "foreign" ? null : record };
    return this.#object.version;
  }

  delete(): void {
    this.#object = null;
    this.#isForeign = false;
  }

  /** Deletes the object with its namespace, so requests that are still in flight have no effect. */
  uninstall(): void {
    this.delete();
    this.#installation += 1;
  }

  /** The store of one pod. `travel` is asked once for each request. */
  connect(travel: (request: "read" | "write") => Journey = () => PROMPT): GroupLeaseStore {
    let isClosed = false;
    const ask = <T>(request: "read" | "write", land: () => T): Promise<T> => {
      if (isClosed) return Promise.reject(unavailable("the store is closed"));
      return this.#send(travel(request), land);
    };
    return {
      read: () => ask("read", () => this.#read()),
      write: (record, version) => ask("write", () => this.#write(record, version)),
      close: () => void (isClosed = true),
    };
  }

  #read(): GroupObject | null {
    if (this.#isForeign) throw new TenureError("group_lease_foreign", "the object belongs to another election");
    return this.#object;
  }

  #write(record: GroupRecord, version: string | null): string | null {
    return version === (this.#object?.version ?? null) ? this.put(record) : null;
  }

  #send<T>({ thereMs, backMs, patienceMs }: Journey, land: () => T): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const isAnswered = thereMs + backMs <= patienceMs;
    const installation = this.#installation;
    const arrive = (): void => {
      if (installation !== this.#installation) return;
      let answer: () => void;
      try {
        const result = land();
        answer = () => resolve(result);
      } catch (error) {
        answer = () => reject(error);
      }
      if (isAnswered) this.#after(backMs, answer);
    };
    if (thereMs < Infinity) this.#after(thereMs, arrive);
    if (!isAnswered) this.#after(patienceMs, () => reject(unavailable("no answer")));
    return promise;
  }
}

function unavailable(why: string): TenureError {
  return new TenureError("group_lease_unavailable", why);
}
