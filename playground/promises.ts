/**
 * A Promise implementation whose callbacks run only when `drainMicrotasks` is called. The build substitutes this module
 * for the global `Promise` and for test/simulation/engine/microtasks.ts, so that a browser runs the simulation one
 * event at a time, as Node.js does. Callbacks run in the order that ECMAScript specifies.
 */
type Job = () => void;
type Settle = (value: unknown) => void;
type Callback = ((value: unknown) => unknown) | null | undefined;

interface Reaction {
  readonly onFulfilled: Callback;
  readonly onRejected: Callback;
  readonly resolve: Settle;
  readonly reject: Settle;
}

const jobs: Job[] = [];

/** Runs all queued callbacks, including those that they enqueue. */
export function drainMicrotasks(): void {
  // The iterator also visits the jobs that are appended during the loop.
  for (const job of jobs) job();
  jobs.length = 0;
}

export function assertOutsideMicrotasks(): void {
  // Unlike the Node.js version, this implementation can settle promises from any calling context.
}

function addJob(job: Job): void {
  jobs.push(job);
}

class DeterministicPromise {
  #state: "pending" | "fulfilled" | "rejected" = "pending";
  #value: unknown;
  #reactions: Reaction[] = [];

  constructor(executor: (resolve: Settle, reject: Settle) => void) {
    const { resolve, reject } = this.#settlers();
    try {
      executor(resolve, reject);
    } catch (error) {
      reject(error);
    }
  }

  // oxlint-disable-next-line unicorn/no-thenable -- this class implements a promise
  then(onFulfilled?: Callback, onRejected?: Callback): DeterministicPromise {
    return new DeterministicPromise((resolve, reject) => {
      const reaction = { onFulfilled, onRejected, resolve, reject };
      if (this.#state === "pending") this.#reactions.push(reaction);
      else this.#react(reaction);
    });
  }

  catch(onRejected: Callback): DeterministicPromise {
    return this.then(undefined, onRejected);
  }

  finally(action: () => unknown): DeterministicPromise {
    return this.then(
      (value) => DeterministicPromise.resolve(action()).then(() => value),
      (error) => DeterministicPromise.resolve(action()).then(() => DeterministicPromise.reject(error)),
    );
  }

  static resolve(value?: unknown): DeterministicPromise {
    return value instanceof DeterministicPromise ? value : new DeterministicPromise((resolve) => resolve(value));
  }

  static reject(error: unknown): DeterministicPromise {
    return new DeterministicPromise((_resolve, reject) => reject(error));
  }

  static withResolvers(): { promise: DeterministicPromise; resolve: Settle; reject: Settle } {
    let settlers: { resolve: Settle; reject: Settle } = { resolve: () => undefined, reject: () => undefined };
    const promise = new DeterministicPromise((resolve, reject) => (settlers = { resolve, reject }));
    return { promise, ...settlers };
  }

  static all(values: readonly unknown[]): DeterministicPromise {
    return new DeterministicPromise((resolve, reject) => {
      const results: unknown[] = [];
      let missing = values.length;
      if (missing === 0) resolve(results);
      for (const [position, value] of values.entries()) {
        DeterministicPromise.resolve(value).then((result) => {
          results[position] = result;
          missing -= 1;
          if (missing === 0) resolve(results);
        }, reject);
      }
    });
  }

  static race(values: readonly unknown[]): DeterministicPromise {
    return new DeterministicPromise((resolve, reject) => {
      for (const value of values) DeterministicPromise.resolve(value).then(resolve, reject);
    });
  }

  static allSettled(values: readonly unknown[]): DeterministicPromise {
    return DeterministicPromise.all(
      values.map((each) =>
        DeterministicPromise.resolve(each).then(
          (value) => ({ status: "fulfilled", value }),
          (reason) => ({ status: "rejected", reason }),
        ),
      ),
    );
  }

  /** Returns resolving functions of which only the first call has an effect. */
  #settlers(): { resolve: Settle; reject: Settle } {
    let isDone = false;
    const once = (action: Settle): Settle => {
      return (value) => {
        if (isDone) return;
        isDone = true;
        action(value);
      };
    };
    const reject = (error: unknown): void => this.#settle("rejected", error);
    const resolve = (value: unknown): void => {
      if (!isThenable(value)) return this.#settle("fulfilled", value);
      // Resolving with a thenable takes two jobs: one to call its `then`, and one to receive its result.
      const next = this.#settlers();
      addJob(() => value.then(next.resolve, next.reject));
    };
    return { resolve: once(resolve), reject: once(reject) };
  }

  #settle(state: "fulfilled" | "rejected", value: unknown): void {
    this.#state = state;
    this.#value = value;
    for (const reaction of this.#reactions) this.#react(reaction);
    this.#reactions = [];
  }

  #react({ onFulfilled, onRejected, resolve, reject }: Reaction): void {
    const [callback, otherwise] = this.#state === "fulfilled" ? [onFulfilled, resolve] : [onRejected, reject];
    addJob(() => {
      if (typeof callback !== "function") return otherwise(this.#value);
      try {
        resolve(callback(this.#value));
      } catch (error) {
        reject(error);
      }
    });
  }
}

function isThenable(value: unknown): value is { then(resolve: Settle, reject: Settle): void } {
  return typeof value === "object" && value !== null && "then" in value && typeof value.then === "function";
}

export { DeterministicPromise as Promise, addJob as queueMicrotask };
