/** The locks that this process holds. The sidecar cannot distinguish its calls, so only the client can name them. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { Grant } from "./grant.ts";
import { logOnce } from "./log.ts";
import type { Transport } from "./transport.ts";

/** Undefined is the default lock. */
type LockName = string | undefined;

/** The grants whose functions are running. */
const active = new Set<Grant>();
/** The grants of the functions that the current call is nested in, directly or through callbacks. */
const enclosing = new AsyncLocalStorage<readonly Grant[]>();

export async function runAsHolder<T>(grant: Grant, work: () => T | Promise<T>): Promise<T> {
  active.add(grant);
  try {
    return await enclosing.run([...enclosingGrants(), grant], work);
  } finally {
    active.delete(grant);
  }
}

/** Explains a wait for any of these locks if this process holds all of them, and otherwise returns null. */
export function describeLocalHolder(transport: Transport, names: readonly LockName[]): string | null {
  if (coversAll(enclosingGrants(), transport, names)) return "the caller already holds it, and locks are not reentrant";
  if (!coversAll([...active], transport, names)) return null;
  if (names.length > 1) return `all ${names.length} permits are taken by calls in this process`;
  return "it is held by another call in this process";
}

/** For a call without a timeout. It is not an error, because the holder might not await the call. */
export function warnIfNested(transport: Transport, name: LockName, names: readonly LockName[] = [name]): void {
  if (!coversAll(enclosingGrants(), transport, names)) return;
  logOnce(
    `waiting for ${describeLock(name)}, which the caller already holds. ` +
      "Locks are not reentrant, so this call never ends if the holder awaits it",
    "nested",
  );
}

export function describeLock(name: LockName): string {
  return name === undefined ? "the default lock" : `the lock ${JSON.stringify(name)}`;
}

function enclosingGrants(): readonly Grant[] {
  return enclosing.getStore()?.filter((grant) => active.has(grant)) ?? [];
}

function coversAll(grants: readonly Grant[], transport: Transport, names: readonly LockName[]): boolean {
  return names.every((name) =>
    grants.some((grant) => grant.name === name && grant.transport === transport && !grant.isLost),
  );
}
