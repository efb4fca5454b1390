/**
 * Runs a CLI command in this process, isolated from the test's environment variables, and returns its output and exit
 * status.
 */
import { runCommand } from "../../src/cli/run-command.ts";
import { captureConsole } from "./console.ts";
import { type ApiFixture, startApiFixture } from "./lock-api.ts";
import { suspendTimers } from "./suspend-timers.ts";

export const TOKEN = 251_301_442_093_057;

export interface Outcome {
  readonly status: number;
  readonly out: string;
  readonly err: string;
}

/** Suspends the commands' progress messages, which appear after 500 ms, and their timeouts, until the test ends. */
export function suspendCommandTimers(): void {
  suspendTimers(500);
}

export function runAt(port: number, ...argv: readonly string[]): Promise<Outcome> {
  return run({ TENURE_HTTP_PORT: String(port) }, ...argv);
}

export async function run(env: Readonly<Record<string, string>>, ...argv: readonly string[]): Promise<Outcome> {
  const { result: status, out, err } = await captureConsole(() => runCommand(argv, env, "0.1.0"));
  return { status, out, err };
}

/** The lock API of a pod that holds the lock. */
export async function holding(): Promise<ApiFixture> {
  const fixture = await startApiFixture();
  fixture.application.hold(TOKEN);
  return fixture;
}
