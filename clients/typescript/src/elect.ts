import { describeError } from "./errors.ts";
import type { ActiveHold, Hold, HoldOptions } from "./hold.ts";
import { serveLock } from "./leader-loop.ts";
import { invoke, log } from "./log.ts";
import { COMMON_OPTIONS, type OptionNames, rejectUnknownOptions } from "./options.ts";
import { type SidecarOptions, transportFor } from "./sidecar.ts";
import { checkContinuous, checkLockName, checkPositiveDuration, checkStopTime } from "./validation.ts";
import { Condition, onAbort } from "./waiting.ts";

/** Keeps a callback that always fails from monopolizing the lock. */
const PAUSE_AFTER_FAILURE_MS = 1_000;

export interface ElectOptions extends HoldOptions, SidecarOptions {
  /** The name of the lock. Without a name, the election uses the default lock. */
  readonly lock?: string | undefined;
  /**
   * Set this if the event loop is never blocked for seconds. A frozen leader is then replaced within 5 s instead of
   * 20 s. It applies only to the default lock.
   */
  readonly continuous?: boolean | undefined;
  /** Called when this process becomes the leader. An error is logged, and ends this term of leadership. */
  readonly onElected?: ((hold: Hold) => unknown) | undefined;
  /** Called when leadership ends, after `onElected` has settled. The lock is released once it has settled too. */
  readonly onRevoked?: (() => unknown) | undefined;
}

const OPTIONS: OptionNames<ElectOptions> = {
  ...COMMON_OPTIONS,
  lock: true,
  continuous: true,
  onElected: true,
  onRevoked: true,
};

export interface Election {
  /** Whether this process is the leader. Every read compares the deadline with the clock. */
  readonly isLeader: boolean;
  /** Leaves the election. Resolves after `onRevoked` and the release of the lock, so a callback must not await it. */
  close(): Promise<void>;
}

/** Campaigns for leadership in the background until the election is closed. It installs no signal handlers. */
export function elect(options: ElectOptions = {}): Election {
  rejectUnknownOptions("elect", options, OPTIONS);
  const { lock, continuous, maxHoldMs, onElected, onRevoked } = options;
  if (lock !== undefined) checkLockName(lock);
  checkContinuous(continuous, lock);
  const stopMs = checkStopTime(options.stopMs);
  checkPositiveDuration("maxHoldMs", maxHoldMs);
  const transport = transportFor(options.url);
  const closing = new AbortController();
  const { signal } = closing;
  let current: ActiveHold | null = null;

  const lead = async (hold: ActiveHold): Promise<void> => {
    current = hold;
    if (await invoke("onElected", () => onElected?.(hold))) await hold.wait();
    else hold.resign();
    await invoke("onRevoked", () => onRevoked?.());
  };
  const campaign = async (): Promise<void> => {
    const closed = new Condition();
    onAbort(signal, closed.notify);
    while (!signal.aborted) {
      const spec = { name: lock, stopMs, isContinuous: continuous, startedMs: performance.now() };
      // The loop handles lost locks itself. It returns only when the election is closed or `onElected` has failed.
      await serveLock(transport, spec, lead, { signal, maxHoldMs, onOverrun: logOverrun });
      if (!signal.aborted) await closed.wait(PAUSE_AFTER_FAILURE_MS);
    }
  };
  const ended = campaign().catch((error: unknown) => log(`the election has ended: ${describeError(error)}`));

  return {
    get isLeader() {
      return current?.isHeld ?? false;
    },
    close() {
      closing.abort();
      return ended;
    },
  };
}

function logOverrun(): void {
  log("an election callback was still running at the lock's deadline; another process may now be the leader");
}
