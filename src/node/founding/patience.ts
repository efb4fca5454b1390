/** The wait for answers of the group lease's store, which a pod that has to end gives up: one may take long. */
import { TenureError } from "../../base/errors.ts";
import { monotonicMs } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";

export const GIVEN_UP = "no answer before the pod had to end";

export class RequestCanceller {
  readonly #clock: Clock;
  #giveUp: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** One request at a time. Rejects with `group_lease_unavailable` when it is given up. */
  track<T>(request: Promise<T>): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    request.then(resolve, reject);
    this.#giveUp = () => reject(new TenureError("group_lease_unavailable", GIVEN_UP));
    return promise;
  }

  /** The request that is under way then is given up. */
  async within(durationMs: number, work: Promise<void>): Promise<void> {
    const cancel = this.#clock.wakeAt(monotonicMs(this.#clock.monotonic() + durationMs), () => this.cancel());
    await work;
    cancel();
  }

  cancel(): void {
    this.#giveUp?.();
  }
}
