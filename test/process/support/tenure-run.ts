/** Starts tenure-run for one test. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFailed, onTestFinished } from "vitest";
import { missingProgram } from "../../support/example-worker.ts";
import { MAIN, type Sidecar } from "../../support/sidecar.ts";
import { Singleton } from "../../support/singletons.ts";
import { waitFor } from "../../support/timeout.ts";

export const TENURE_RUN = join(MAIN, "..", "tenure-run");

const missing = existsSync(TENURE_RUN) ? missingProgram(["python3"]) : "go, and npm run build";
/** The suffix for the title of a suite that has to be skipped, or "". */
export const NEEDS = missing === null ? "" : ` (needs ${missing})`;
export const STUBBORN = join(import.meta.dirname, "stubborn.py");

export type Environment = Readonly<Record<string, string>>;

/** @param within a command that runs tenure-run */
export function startTenureRun(
  url: string,
  args: readonly string[],
  env: Environment = {},
  within: readonly string[] = [],
): Singleton {
  const singleton = new Singleton([...within, TENURE_RUN, ...args], url, env);
  onTestFinished(() => singleton.stop());
  onTestFailed(() => console.error(singleton.output));
  return singleton;
}

export const urlOf = (sidecar: Sidecar): string => `http://127.0.0.1:${sidecar.ports.api}`;

export async function waitForOutput(singleton: Singleton, text: string): Promise<void> {
  await waitFor(() => expect(singleton.output).toContain(text));
}

export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
