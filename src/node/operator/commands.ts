/** Runs an operator command in this pod, at the request of any member. */
import { TenureError } from "../../base/errors.ts";
import type { FencingToken, Member } from "../../base/types.ts";
import { LOCKS_PER_PAGE, type OperatorCommand, type OperatorResult } from "../../ports/operator.ts";
import type { TenureNode } from "../node.ts";
import { byName, locksOfPod, locksOfTable } from "./lock-details.ts";

const PENDING = { kind: "pending" } as const;
const ENDED = { kind: "ended" } as const;

export async function runCommand(node: TenureNode, command: OperatorCommand, from: Member): Promise<OperatorResult> {
  if (command.kind === "revoke") return revoke(node, command.name, command.token, from);
  if (command.kind === "transfer") return transfer(node, command.token, command.to);
  const { source, prefix, after } = command;
  const [local, now] = [node.pod.locks, node.options.clock.now()];
  const isSelected = (name: string): boolean => name > after && name.startsWith(prefix);
  const locks =
    source === "pod" ? locksOfPod(local, node.options.name, isSelected, now) : locksOfTable(local, isSelected, now);
  return { kind: "page", locks: locks.toSorted(byName).slice(0, LOCKS_PER_PAGE) };
}

function revoke(node: TenureNode, name: string, token: FencingToken, from: Member): OperatorResult {
  const { locks } = node.pod;
  const hold = locks.holdOf(name);
  if (hold?.token !== token) return ENDED;
  if (hold.isDraining) {
    // The client has been notified. Unless it extends its deadline, it no longer gets the rest of a drain's timeout.
    locks.expire(hold);
  } else {
    node.observe({ kind: "lockRevoked", name, token, requestedBy: from.name });
    locks.revoke(name, node.options.drainTimeoutMs);
  }
  return PENDING;
}

async function transfer(
  { replica, options }: TenureNode,
  token: FencingToken,
  to: string | null,
): Promise<OperatorResult> {
  const isHeld = (): boolean => replica?.core.lockView(options.clock.now()).held?.tenure.token === token;
  if (to !== null && isHeld() && replica?.seats.needsSeat(to) === true) await replica.seats.request(to);
  if (replica === null || !isHeld()) return ENDED;
  const wasDraining = replica.lock.draining;
  const outcome = replica.lock.transfer(to).then(
    (): OperatorResult => PENDING,
    (error: unknown): OperatorResult => {
      if (!(error instanceof TenureError)) throw error;
      return error.code === "unknown_target" ? { kind: "rejected", message: error.message } : PENDING;
    },
  );
  // An accepted transfer starts its drain synchronously, and a rejected one settles immediately. A drain that is
  // running continues even if its target has failed since.
  return wasDraining || replica.lock.draining ? PENDING : outcome;
}
