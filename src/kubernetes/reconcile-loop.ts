/**
 * Does a piece of work from time to time, never twice at once: soon when it is asked to, and again after a pause that
 * grows when it has failed. Nobody ever waits for it.
 */
export interface ReconcileLoop {
  /** Something has changed: do it after this delay, whatever was planned. */
  readonly again: (delayMs: number) => void;
  readonly stop: () => void;
}

/** Others may undo what was done: a restored backup, a tool that applies an old manifest. */
const EVERY_MS = 30_000;
const FIRST_RETRY_MS = 200;

export function startReconcileLoop(work: () => Promise<void>, failed: (error: unknown) => void): ReconcileLoop {
  let timer: NodeJS.Timeout | undefined;
  let isRunning = false;
  let isStopped = false;
  let askedMs: number | null = null;
  let retryMs = FIRST_RETRY_MS;

  const plan = (delayMs: number): void => {
    clearTimeout(timer);
    if (!isStopped) timer = setTimeout(() => void run(), delayMs);
  };
  const run = async (): Promise<void> => {
    isRunning = true;
    let pauseMs = EVERY_MS;
    try {
      await work();
      retryMs = FIRST_RETRY_MS;
    } catch (error) {
      failed(error);
      pauseMs = retryMs;
      retryMs = Math.min(2 * retryMs, EVERY_MS);
    }
    isRunning = false;
    plan(askedMs ?? pauseMs);
    askedMs = null;
  };

  return {
    again: (delayMs) => {
      retryMs = FIRST_RETRY_MS;
      if (isRunning) askedMs = delayMs;
      else plan(delayMs);
    },
    stop: () => {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}
