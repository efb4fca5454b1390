/**
 * Maps connections to client sessions. A client with an ID counts as connected while any connection on which it sent a
 * request is open.
 */
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { Application } from "../../ports/application.ts";
import { parseClient } from "./request.ts";

/**
 * Client names that one connection keeps connected. A pooled connection may carry a new name with every request, so the
 * least recently used name counts as disconnected.
 */
export const MAX_CLIENTS_PER_CONNECTION = 64;

export interface ClientTracker {
  /** Returns the request's client ID or null, and ties the connection to that client. Throws `query_invalid`. */
  clientIdOf(req: IncomingMessage, query: URLSearchParams): string | null;
}

const lastClients = new WeakMap<Socket, string>();

/** Returns the client ID that was last sent on the connection, to any tracker. */
export function lastClientOf(socket: Socket): string | null {
  return lastClients.get(socket) ?? null;
}

const holderQueries = new WeakMap<Socket, readonly (() => readonly string[])[]>();

/** Identifies the clients that the connection keeps connected, and that hold a lock. */
export function holdersOn(socket: Socket): readonly string[] {
  return holderQueries.get(socket)?.flatMap((query) => query()) ?? [];
}

/** @param scope Distinguishes the trackers, because a client is connected to each one separately. */
export function createClientTracker(
  sessions: Pick<Application, "trackConnection" | "isHolder">,
  scope: "leader" | "locks",
): ClientTracker {
  /** A proxy may put several clients on one connection. Maps each name to its disconnect, least recently used first. */
  const clientsBySocket = new WeakMap<Socket, Map<string, () => void>>();
  const track = (socket: Socket): Map<string, () => void> => {
    const clients = new Map<string, () => void>();
    clientsBySocket.set(socket, clients);
    const holders = () => [...clients.keys()].flatMap((name) => (sessions.isHolder(name) ? `${scope}/${name}` : []));
    holderQueries.set(socket, [...(holderQueries.get(socket) ?? []), holders]);
    socket.once("close", () => {
      for (const disconnect of clients.values()) disconnect();
    });
    return clients;
  };

  return {
    clientIdOf({ socket }, query) {
      const name = parseClient(query);
      if (name === null || socket.destroyed) return name;
      lastClients.set(socket, name);

      const clients = clientsBySocket.get(socket) ?? track(socket);
      if (clients.size === 1 && clients.has(name)) return name;
      const disconnect = clients.get(name) ?? sessions.trackConnection(name);
      clients.delete(name);
      clients.set(name, disconnect);

      for (const [oldest, disconnectOldest] of clients) {
        if (clients.size <= MAX_CLIENTS_PER_CONNECTION) break;
        clients.delete(oldest);
        disconnectOldest();
      }
      return name;
    },
  };
}

/**
 * Whether the client has closed its connection since sending the request. Such a client may have polled again and
 * received a new deadline, so its resignation is stale. A close that arrived together with the request becomes visible
 * only one event loop iteration later.
 */
export function hasDisconnected({ socket }: IncomingMessage): Promise<boolean> {
  return new Promise((resolve) => {
    setImmediate(() => setImmediate(() => resolve(socket.destroyed)));
  });
}
