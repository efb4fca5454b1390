/** The command `status`. */
import { messageOf, TenureError } from "../../base/errors.ts";
import type { Environment } from "../../config/environment.ts";
import type { LockListResponse } from "../../features/locks/api.ts";
import { callSidecar } from "../client.ts";
import { formatJson, printable } from "../format.ts";
import { holderOf } from "../holder.ts";
import { EXIT, print } from "../output.ts";
import { renderStatus } from "../status.ts";

export async function showStatus(env: Environment, asJson: boolean): Promise<number> {
  const cluster = await callSidecar(env, "/cluster");
  const history = await callSidecar(env, "/history");
  const holder = holderOf(cluster, history);
  const locks = await fetchLocks(env);
  const document = { holder, leader: cluster.standing, cluster, history, locks };
  print(asJson ? formatJson(document) : renderStatus(cluster, history, locks));
  return holder === null ? EXIT.noHolder : EXIT.ok;
}

/** Returns undefined if the list of named locks cannot be read. */
async function fetchLocks(env: Environment): Promise<LockListResponse | undefined> {
  try {
    return await callSidecar(env, "/locks");
  } catch (error) {
    if (!(error instanceof TenureError) || !["sidecar_unreachable", "too_many_commands"].includes(error.code))
      throw error;
    const reason = printable(messageOf(error.cause ?? error));
    console.error(`tenure: the status omits the named locks (${reason}); list them with: tenure locks [PREFIX]`);
    return undefined;
  }
}
