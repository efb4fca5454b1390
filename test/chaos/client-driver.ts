/** Drives named locks and shares through the shipped TypeScript client. */
import {
  type Hold,
  LockLostError,
  LockUnknownError,
  run,
  type Step,
  tryRun,
  withLock,
} from "../../clients/typescript/src/index.ts";
import { machineMs } from "../../demo/machine-clock.ts";
import type { GiveUp, Grant, GrantStatus, LockDriver, TryResult, Work } from "./lock-driver.ts";

export class ClientDriver implements LockDriver {
  /** An overrun is expected after SIGSTOP, and harmless: the workload checks its deadline before every write. */
  readonly #options: { readonly url: string; readonly onOverrun: () => void };
  readonly #client: string;

  constructor(port: number, client: string) {
    this.#options = { url: `http://127.0.0.1:${port}`, onOverrun: () => undefined };
    this.#client = client;
  }

  async acquire(lock: string, work: Work, giveUp?: GiveUp): Promise<GiveUp["outcome"] | null> {
    const finished = new AbortController();
    const timer = giveUp === undefined ? undefined : setTimeout(() => finished.abort(), giveUp.afterMs);
    let wasAcquired = false;
    const workOnce = async (hold: Hold): Promise<void> => {
      clearTimeout(timer);
      wasAcquired = true;
      await work(this.#grantOf(hold));
      // Otherwise `run` would call this function again after a lost lock.
      finished.abort();
    };
    await run(workOnce, { ...this.#options, lock, signal: finished.signal });
    // The client has one way to give up: it closes its connection.
    return wasAcquired ? null : "disconnected";
  }

  /** Unlike `acquire`, this allows several concurrent calls for one lock. */
  async withLock(lock: string, work: Work): Promise<void> {
    try {
      await withLock(lock, (hold) => work(this.#grantOf(hold)), { url: this.#options.url });
    } catch (error) {
      if (!(error instanceof LockLostError)) throw error;
    }
  }

  async tryAcquire(lock: string, keepMs: number, work: Work): Promise<TryResult> {
    try {
      const hasRun = await tryRun(lock, (hold) => work(this.#grantOf(hold)), { ...this.#options, keepMs });
      return hasRun ? "acquired" : "refused";
    } catch (error) {
      // The job has run, and has seen the loss of its lock. Its claims are on record like those of any other holder.
      if (error instanceof LockLostError) return "acquired";
      if (error instanceof LockUnknownError) return "unknown";
      throw error;
    }
  }

  async share(set: string, partitions: number, work: Work): Promise<void> {
    // Without a signal, the client would install handlers for SIGTERM and SIGINT.
    const { signal } = new AbortController();
    await run((hold) => work(this.#grantOf(hold)), { ...this.#options, share: set, of: partitions, signal });
  }

  #grantOf(hold: Hold): Grant {
    const status = async (): Promise<GrantStatus> => {
      try {
        return { untilMs: await hold.step(deadlineOf), wanted: hold.wanted };
      } catch (error) {
        if (error instanceof LockLostError) return { untilMs: 0, wanted: false };
        throw error;
      }
    };
    return { lock: hold.name ?? "", token: hold.token, client: this.#client, status };
  }
}

/** The oracle needs the exact deadline, which a step carries but the public type does not declare. */
function deadlineOf(step: Step): number {
  if (!("deadlineMs" in step) || typeof step.deadlineMs !== "number") {
    throw new Error("the client's step has no deadlineMs; update client-driver.ts to read the deadline");
  }
  // The machine clock is read first, so that a pause between the two readings cannot extend the deadline.
  return machineMs() + (step.deadlineMs - performance.now());
}
