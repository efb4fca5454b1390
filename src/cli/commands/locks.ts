/** The commands `locks` and `revoke`. */
import { COMMAND_TIMEOUT_MS } from "../../base/limits.ts";
import type { Environment } from "../../config/environment.ts";
import { callSidecar } from "../client.ts";
import { formatJson, printable } from "../format.ts";
import { lockWarnings, renderLocks } from "../lock-list.ts";
import { print, withProgress } from "../output.ts";

export async function showLocks(env: Environment, prefix: string, asJson: boolean): Promise<number> {
  // The list has a long timeout, so a quick request first finds out whether the sidecar responds at all.
  await callSidecar(env, "/history");

  const request = callSidecar(env, "/cluster/locks", undefined, new URLSearchParams({ prefix }));
  const response = await withProgress("waiting for the list of locks", request, COMMAND_TIMEOUT_MS);
  for (const warning of lockWarnings(response)) console.error(`tenure: ${warning}`);
  return print(asJson ? formatJson(response) : renderLocks(response));
}

export async function revoke(env: Environment, name: string, token: number | null, asJson: boolean): Promise<number> {
  const request = callSidecar(env, "/cluster/revoke", { name, token });
  const response = await withProgress("waiting for the holder to stop or its deadline to pass", request);
  const holder = `${response.client === null ? "" : `process ${response.client} in `}${response.pod}`;
  return print(asJson ? formatJson(response) : printable(`revoked ${name} from ${holder} (token ${response.token})`));
}
