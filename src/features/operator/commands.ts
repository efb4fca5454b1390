/** Runs an operator command that changes the state of this pod, at the request of any member. */
import { TenureError } from "../../base/errors.ts";
import type { FencingToken, Member } from "../../base/types.ts";
import type { TenureNode } from "../../node/node.ts";
import { maxDrainMsOf } from "../../node/options.ts";
import type { LocalLocks } from "../locks/pod/local-locks.ts";
import type { ListCommand, OperatorCommand, OperatorResult } from "./api.ts";
import { CALL_TIMEOUT_MS } from "./peer-calls.ts";

const PENDING = { kind: "pending" } as const;
const ENDED = { kind: "ended" } as const;

export async function runCommand(
  node: TenureNode,
  local: LocalLocks,
  command: Exclude<OperatorCommand, ListCommand>,
  from: Member,
): Promise<OperatorResult> {
  if (command.kind === "revoke") return revoke(node, local, command.name, command.token, from);
  return transfer(node, command.token, command.to);
}

function revoke(node: TenureNode, locks: LocalLocks, name: string, token: FencingToken, from: Member): OperatorResult {
  const hold = locks.holdOf(name);
  if (hold?.token !== token) return ENDED;
  if (hold.isDraining) {
    // The client has been notified. Unless it extends its deadline, it no longer gets the rest of a drain's timeout.
    locks.requests.expire(hold);
  } else {
    node.observe({ kind: "lockRevoked", name, token, requestedBy: from.name });
    locks.requests.revoke(name, maxDrainMsOf(node.options));
  }
  return PENDING;
}

function transfer({ replica, options }: TenureNode, token: FencingToken, to: string | null): OperatorResult {
  if (replica?.core.lockView(options.clock.now()).held?.tenure.token !== token) return ENDED;
  try {
    replica.handovers.poll(token, to, CALL_TIMEOUT_MS);
  } catch (error) {
    if (!(error instanceof TenureError)) throw error;
    if (error.code === "unknown_target") return { kind: "rejected", message: error.message };
  }
  return PENDING;
}
