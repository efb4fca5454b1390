/** The commands `transfer` and `resign`. */
import { setTimeout as delay } from "node:timers/promises";
import { TenureError } from "../../base/errors.ts";
import type { Environment } from "../../config/environment.ts";
import type { ClusterResponse } from "../../ports/application.ts";
import { callSidecar } from "../client.ts";
import { formatJson, printable } from "../format.ts";
import { type Holder, holderOf } from "../holder.ts";
import { EXIT, print, withProgress } from "../output.ts";

/** How long the CLI waits for the next holder after a release, in addition to three lease durations. */
const SUCCESSOR_WATCH_MS = 5_000;
const POLL_INTERVAL_MS = 50;

export async function handOver(
  env: Environment,
  command: "transfer" | "resign",
  to: string | undefined,
  asJson: boolean,
): Promise<number> {
  const before = await callSidecar(env, "/cluster");
  const { leaseDurationMs, self } = before;
  const hasWarned = to !== undefined && warnIfIdle(to, before, before);

  const from = await withProgress("waiting for the application to stop", release(env, command, to, self));
  const successor = await waitForSuccessor(env, 3 * leaseDurationMs + SUCCESSOR_WATCH_MS);
  const holder = successor?.holder;

  // A follower learns whether another pod is idle only while that pod leads, which may be too brief to observe.
  if (!hasWarned && successor !== undefined && holder) {
    if (to === undefined || to === holder.name) warnIfIdle(holder.name, successor.cluster, before);
    else {
      const causes = "Either no application in it is requesting leadership, or it failed to take over";
      console.error(printable(`tenure: warning: ${to} is not the leader. ${causes}`));
    }
  }

  const next =
    holder === undefined
      ? "its sidecar is shutting down, so run status in another pod to see the next leader"
      : `${holder?.name ?? "no pod"} holds it now`;
  const text = printable(`${from} released the lock; ${next}`);
  print(asJson ? formatJson({ released: true, from, holder: holder ?? null }) : text);
  return holder === null ? EXIT.noHolder : EXIT.ok;
}

/** Returns the pod that released the lock. `resign` makes a statement about this pod, so it is never forwarded. */
async function release(
  env: Environment,
  command: "transfer" | "resign",
  to: string | undefined,
  self: string,
): Promise<string> {
  try {
    await callSidecar(env, `/${command}`, { to });
    return self;
  } catch (error) {
    if (command === "resign" || !(error instanceof TenureError) || error.code !== "not_holder") throw error;
    return (await callSidecar(env, "/cluster/transfer", { to })).from;
  }
}

/** Warns if `current` shows that the successor is idle, unless the leader in `before` was too. Returns true if so. */
function warnIfIdle(successor: string, current: ClusterResponse, before: ClusterResponse): boolean {
  const leader = before.members.find(({ name }) => name === before.standing.name);
  const next = current.members.find(({ name }) => name === successor);
  if (leader === undefined || leader.wantsLeadership === false) return false;
  if (next?.wantsLeadership !== false || next.eligible === false || next.locksOnly === true) return false;
  const warning =
    `tenure: warning: no application in ${successor} is requesting leadership. The handover interrupts the ` +
    `leader's work, and leadership then moves on to a pod that requests it, possibly ${leader.name} again`;
  console.error(printable(warning));
  return true;
}

/** Polls for the next holder, which is null on timeout. Returns undefined if the sidecar became unreachable first. */
async function waitForSuccessor(
  env: Environment,
  timeoutMs: number,
): Promise<{ holder: Holder | null; cluster: ClusterResponse } | undefined> {
  const deadline = performance.now() + timeoutMs;
  try {
    for (;;) {
      const cluster = await callSidecar(env, "/cluster");
      if (cluster.standing.name !== null) {
        return { holder: holderOf(cluster, await callSidecar(env, "/history")), cluster };
      }
      if (performance.now() >= deadline) return { holder: null, cluster };
      await delay(POLL_INTERVAL_MS);
    }
  } catch (error) {
    if (error instanceof TenureError) return undefined;
    throw error;
  }
}
