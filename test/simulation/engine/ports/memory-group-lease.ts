/**
 * An in-memory group lease: one versioned object that many stores read and write. The caller controls when each request
 * takes effect, is lost or times out.
 */
import { TenureError } from "../../../../src/base/errors.ts";
import type { GroupLeaseStore, VersionedGroupRecord, GroupRecord } from "../../../../src/ports/group-lease.ts";

/** The timing of one request. A delay of `Infinity` means that the request or the response is lost. */
export interface RequestTiming {
  /** The delay until the request takes effect, which it does even after the timeout. */
  readonly requestMs: number;
  /** The delay of the response. */
  readonly responseMs: number;
  /** The request is rejected if no response has arrived by then. */
  readonly timeoutMs: number;
}

export const IMMEDIATE: RequestTiming = { requestMs: 0, responseMs: 0, timeoutMs: 0 };
/** The request never reaches the API server. */
export const UNREACHABLE: RequestTiming = { requestMs: Infinity, responseMs: 0, timeoutMs: 0 };
/** The request takes effect, but the pod receives no response. */
export const RESPONSE_LOST: RequestTiming = { requestMs: 0, responseMs: Infinity, timeoutMs: 0 };

export type After = (delayMs: number, action: () => void) => void;

const WITHOUT_DELAY: After = (_delayMs, action) => queueMicrotask(action);

export class MemoryGroupLease {
  readonly #after: After;
  #object: VersionedGroupRecord | null = null;
  #isForeign = false;
  #writes = 0;
  #installation = 0;
  /** Returns what a read finds after a store has written this record. */
  stored: (written: GroupRecord) => GroupRecord = (written) => written;

  /** @param after runs `action` after `delayMs`; by default, delays are ignored */
  constructor(after: After = WITHOUT_DELAY) {
    this.#after = after;
  }

  get object(): VersionedGroupRecord | null {
    return this.#object;
  }

  /** Overwrites the object unconditionally. Null clears the record; "foreign" simulates another program's Lease. */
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

  /** Creates the store of one pod. `timingOf` is called once for each request. */
  connect(timingOf: (request: "read" | "write") => RequestTiming = () => IMMEDIATE): GroupLeaseStore {
    let isClosed = false;
    const submit = <T>(request: "read" | "write", apply: () => T): Promise<T> => {
      if (isClosed) return Promise.reject(unavailable("the store is closed"));
      return this.#send(timingOf(request), apply);
    };
    return {
      read: () => submit("read", () => this.#read()),
      write: (record, version) => submit("write", () => this.#write(record, version)),
      close: () => void (isClosed = true),
    };
  }

  #read(): VersionedGroupRecord | null {
    if (this.#isForeign) throw new TenureError("group_lease_foreign", "the object belongs to another election");
    return this.#object;
  }

  #write(record: GroupRecord, version: string | null): string | null {
    return version === (this.#object?.version ?? null) ? this.put(this.stored(record)) : null;
  }

  #send<T>({ requestMs, responseMs, timeoutMs }: RequestTiming, apply: () => T): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const respondsInTime = requestMs + responseMs <= timeoutMs;
    const installation = this.#installation;
    const arrive = (): void => {
      if (installation !== this.#installation) return;
      let respond: () => void;
      try {
        const result = apply();
        respond = () => resolve(result);
      } catch (error) {
        respond = () => reject(error);
      }
      if (respondsInTime) this.#after(responseMs, respond);
    };
    if (requestMs < Infinity) this.#after(requestMs, arrive);
    if (!respondsInTime) this.#after(timeoutMs, () => reject(unavailable("request timed out")));
    return promise;
  }
}

function unavailable(reason: string): TenureError {
  return new TenureError("group_lease_unavailable", reason);
}
