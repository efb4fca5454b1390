/**
 * The commands `recover` and `raise-tokens`, whose rules are in ../recover.ts and ../raise-tokens.ts. They access the
 * group lease directly, so that the lock API offers the application no way to end a group.
 */
import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { openGroupLease } from "../../adapters/group-lease-store/open.ts";
import type { Environment } from "../../config/environment.ts";
import { readSettings } from "../../config/read-settings.ts";
import { callSidecar } from "../client.ts";
import { renderConfigErrors } from "../config-errors.ts";
import { printable } from "../format.ts";
import { EXIT, print } from "../output.ts";
import { type RaiseResult, raiseTokens } from "../raise-tokens.ts";
import { type LeaseCommandOptions, recover, type RecoverResult } from "../recover.ts";

type Result = RecoverResult | RaiseResult;

const EXIT_STATUS: Readonly<Record<Result["kind"], number>> = {
  released: EXIT.ok,
  raised: EXIT.ok,
  unchanged: EXIT.ok,
  refused: EXIT.failure,
  pending: EXIT.failure,
  unconfirmed: EXIT.usage,
};

export function recoverGroup(env: Environment, confirmation: string | undefined): Promise<number> {
  return withGroupLease(env, confirmation, recover);
}

export function raiseGroupTokens(env: Environment, token: number, confirmation: string | undefined): Promise<number> {
  return withGroupLease(env, confirmation, (options) => raiseTokens({ ...options, token, wallMs: Date.now }));
}

async function withGroupLease(
  env: Environment,
  confirmation: string | undefined,
  command: (options: LeaseCommandOptions) => Promise<Result>,
): Promise<number> {
  const result = readSettings(env, hostname());
  if (result.kind === "faults") {
    console.error(`tenure: this command needs the sidecar's environment\n${renderConfigErrors(result.faults)}`);
    return EXIT.usage;
  }

  const store = await openGroupLease(result.settings.groupLease, result.settings.group);
  const { kind, message } = await command({
    store,
    cluster: () => callSidecar(env, "/cluster"),
    confirmation,
    sleep: delay,
    onProgress: console.error,
  }).finally(() => store.close());

  if (EXIT_STATUS[kind] === EXIT.ok) return print(message);
  console.error(message.split("\n").map(printable).join("\n"));
  return EXIT_STATUS[kind];
}
