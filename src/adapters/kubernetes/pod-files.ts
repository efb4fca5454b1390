/** Reads what the kubelet publishes about this pod in the service account's volume. That needs no API request. */
import { readFileSync } from "node:fs";

export const SERVICE_ACCOUNT_DIRECTORY = "/var/run/secrets/kubernetes.io/serviceaccount";

/** Returns null if the volume is not mounted. */
export function readPodNamespace(): string | null {
  return readText(`${SERVICE_ACCOUNT_DIRECTORY}/namespace`);
}

function readText(path: string): string | null {
  try {
    return readFileSync(path, "utf8").trim();
  } catch {
    return null;
  }
}
