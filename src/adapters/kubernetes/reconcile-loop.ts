/**
 * Runs a task in the background: periodically, on request, and with exponential backoff after a failure. Runs never
 * overlap, and callers never wait for one.
 */
export interface ReconcileLoop {
  /**
   * Runs the task after `delayMs`, replacing the current schedule. During a run, the delay starts when the run ends.
   */
  readonly schedule: (delayMs: number) => void;
  readonly stop: () => void;
}

/** The periodic run repairs external changes, such as a restored backup or a reapplied old manifest. */
const RESYNC_INTERVAL_MS = 30_000;
const FIRST_RETRY_MS = 200;

export function startReconcileLoop(work: () => Promise<void>, onError: (error: unknown) => void): ReconcileLoop {
  let timer: NodeJS.Timeout | undefined;
  let isRunning = false;
  let isStopped = false;
  let requestedDelayMs: number | null = null;
  let retryMs = FIRST_RETRY_MS;

  const arm = (delayMs: number): void => {
    clearTimeout(timer);
    if (!isStopped) timer = setTimeout(() => void run(), delayMs);
  };
  const run = async (): Promise<void> => {
    isRunning = true;
    let nextDelayMs = RESYNC_INTERVAL_MS;
    try {
      await work();
      retryMs = FIRST_RETRY_MS;
    } catch (error) {
      onError(error);
      nextDelayMs = retryMs;
      retryMs = Math.min(2 * retryMs, RESYNC_INTERVAL_MS);
    }
    isRunning = false;
    arm(requestedDelayMs ?? nextDelayMs);
    requestedDelayMs = null;
  };

  return {
    schedule: (delayMs) => {
      retryMs = FIRST_RETRY_MS;
      if (isRunning) requestedDelayMs = delayMs;
      else arm(delayMs);
    },
    stop: () => {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}
