/** Reads what the kubelet publishes about this pod in the service account's volume. That needs no API request. */
import { type FSWatcher, readFileSync, watch } from "node:fs";

/** A watcher normally reports a change of the pod's labels at once. Sandboxes such as gVisor deliver no such events. */
export const POD_LABEL_RELOAD_INTERVAL_MS = 15_000;
export const SERVICE_ACCOUNT_DIRECTORY = "/var/run/secrets/kubernetes.io/serviceaccount";

/** Returns null if the volume is not mounted. */
export function readPodNamespace(): string | null {
  return readText(`${SERVICE_ACCOUNT_DIRECTORY}/namespace`);
}

/** The values of tenure/eligible and tenure/promoted. A value is empty while the pod has no such label. */
export interface PodLabels {
  readonly eligible: string;
  /** Null if the volume lacks the file. */
  readonly promoted: string | null;
}

/**
 * Calls `listener` before it returns, and again after each change. Does nothing if the volume lacks the file for
 * tenure/eligible. Returns a function that ends the calls.
 *
 * The kubelet replaces a symbolic link in the directory, so a watcher of the file itself would miss the change.
 */
export function watchPodLabels(
  listener: (labels: PodLabels) => void,
  directory = SERVICE_ACCOUNT_DIRECTORY,
): () => void {
  let last: PodLabels | null = null;
  const reload = (): void => {
    const eligible = readText(`${directory}/eligible`);
    // A read can fail while the kubelet replaces the files, which must not end a promotion.
    const promoted = readText(`${directory}/promoted`) ?? last?.promoted ?? null;
    if (eligible === null || (eligible === last?.eligible && promoted === last.promoted)) return;
    last = { eligible, promoted };
    listener(last);
  };

  if (readText(`${directory}/eligible`) === null) return () => undefined;
  const watcher = tryToWatch(directory, reload);
  const timer = setInterval(reload, POD_LABEL_RELOAD_INTERVAL_MS).unref();
  reload();
  return () => {
    watcher?.close();
    clearInterval(timer);
  };
}

/** Returns null if the node has run out of inotify instances, for example. The timer then finds the change. */
function tryToWatch(directory: string, listener: () => void): FSWatcher | null {
  try {
    return watch(directory, { persistent: false }, listener).on("error", listener);
  } catch {
    return null;
  }
}

function readText(path: string): string | null {
  try {
    return readFileSync(path, "utf8").trim();
  } catch {
    return null;
  }
}
