/**
 * When the lock API closes an idle connection. An open connection shows that a silent client is still alive, so closing
 * it can move that client's locks while its work continues.
 */
import { HTTP_KEEP_ALIVE_TIMEOUT_MS } from "../../base/limits.ts";
import { pickEvictionVictim } from "../net/eviction.ts";
import type { HttpConnection } from "../net/http-port.ts";
import { holdersOn, lastClientOf } from "./client-connections.ts";

/** The idle timeout if clients never time out. A timer of Node.js cannot run for 25 days. */
export const MAX_KEEP_ALIVE_TIMEOUT_MS = 24 * 86_400_000;
/** Connection pools close a connection a few seconds before the announced time. */
const POOL_MARGIN_MS = 5_000;
/** The newest connections may not have had the time to send a request. */
const NEW_FRACTION = 1 / 8;

/**
 * Returns a keep-alive timeout that outlasts the timeouts of a silent client, where 0 means none. The result is always
 * finite, because `fetch` closes a connection after 4 s unless the server announces a time.
 */
export function keepAliveMsFor(clientTimeoutsMs: readonly number[]): number {
  if (clientTimeoutsMs.includes(0)) return MAX_KEEP_ALIVE_TIMEOUT_MS;
  return Math.max(HTTP_KEEP_ALIVE_TIMEOUT_MS, ...clientTimeoutsMs.map((ms) => Math.ceil(ms) + POOL_MARGIN_MS));
}

/**
 * Returns the connection that has most likely been leaked: the least used idle one of the client that has the most.
 * Age alone would select the leader's connection, and all clients in a pod have the same address.
 */
export function pickLeakedConnection(oldestFirst: readonly HttpConnection[]): HttpConnection | undefined {
  const idle = oldestFirst
    .slice(0, -Math.ceil(NEW_FRACTION * oldestFirst.length))
    .filter(({ requests }) => requests === 0)
    .toSorted((a, b) => a.totalRequests - b.totalRequests);
  return pickEvictionVictim(withoutLastOfHolders(idle), ({ socket }) => lastClientOf(socket)) ?? oldestFirst[0];
}

export interface IdleLimits {
  readonly longIdleMs: number;
  readonly maxLongIdleConnections: number;
}

/**
 * Returns the connections beyond the limit on those that have been idle for long. A holder's come last, because its
 * pool may yet close the one that remains. Otherwise the client that has the most loses its least recently used ones.
 */
export function pickSurplus(connections: readonly HttpConnection[], limits: IdleLimits): readonly HttpConnection[] {
  const idleBeforeMs = performance.now() - limits.longIdleMs;
  const idle = connections
    .filter(({ requests, respondedAtMs }) => requests === 0 && respondedAtMs <= idleBeforeMs)
    .toSorted((a, b) => a.respondedAtMs - b.respondedAtMs);
  if (idle.length <= limits.maxLongIdleConnections) return [];

  const byClient = Map.groupBy(withoutLastOfHolders(idle), ({ socket }) => lastClientOf(socket));
  return [...byClient.values()]
    .flatMap((own) => own.map((connection, at) => ({ connection, newer: own.length - at - 1 })))
    .map((each) => ({ ...each, isOfHolder: holdersOn(each.connection.socket).length > 0 }))
    .toSorted((a, b) => Number(a.isOfHolder) - Number(b.isOfHolder) || b.newer - a.newer)
    .slice(0, idle.length - limits.maxLongIdleConnections)
    .map(({ connection }) => connection);
}

/** Omits each holder's last connection in the list, whichever client has used that connection most recently. */
function withoutLastOfHolders(connections: readonly HttpConnection[]): readonly HttpConnection[] {
  const lastByHolder = new Map<string, HttpConnection>();
  for (const each of connections) for (const holder of holdersOn(each.socket)) lastByHolder.set(holder, each);
  const needed = new Set(lastByHolder.values());
  return connections.filter((each) => !needed.has(each));
}
