/**
 * What a request says besides its body.
 *
 * The query of a question: who asks, `?client=ID`, and how long it waits, `?index=N&wait=30s`. What is not exactly that
 * is refused, because a client whose wait is silently taken for another polls in a busy loop. Other parameters are
 * ignored, so that a later version may add some.
 *
 * Which connections belong to which process of this pod. A process that names itself, `?client=ID`, is there while one
 * of the connections on which it has asked is open.
 */
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { TenureError } from "../base/errors.ts";
import { DEFAULT_WAIT_MS, MAX_CLIENT_LENGTH, MAX_CLIENTS_PER_CONNECTION, MAX_WAIT_MS } from "../base/limits.ts";
import type { Application } from "../ports/application.ts";

export interface Callers {
  /** The name of the process that asks; null: it has none. Throws `query_invalid`. */
  nameOf(req: IncomingMessage, query: URLSearchParams): string | null;
}

export function createCallers(processes: Pick<Application, "connects">): Callers {
  /** A proxy may put several clients on one connection. Maps each name to its disconnect, least recently used first. */
  const known = new WeakMap<Socket, Map<string, () => void>>();
  const track = (socket: Socket): Map<string, () => void> => {
    const names = new Map<string, () => void>();
    known.set(socket, names);
    socket.once("close", () => {
      for (const disconnect of names.values()) disconnect();
    });
    return names;
  };
  return {
    nameOf({ socket }, query) {
      const name = parseClient(query);
      if (name === null || socket.destroyed) return name;
      const names = known.get(socket) ?? track(socket);
      const disconnect = names.get(name) ?? processes.connects(name);
      names.delete(name);
      names.set(name, disconnect);
      for (const [oldest, disconnectOldest] of names) {
        if (names.size <= MAX_CLIENTS_PER_CONNECTION) break;
        names.delete(oldest);
        disconnectOldest();
      }
      return name;
    },
  };
}

export interface LongPollQuery {
  /** The change counter that the client has seen. */
  readonly index: number;
  readonly waitMs: number;
}

const CLIENT = new RegExp(`^[\\w.-]{1,${MAX_CLIENT_LENGTH}}$`);
const DIGITS = /^\d{1,16}$/;
const DURATION = /^(\d{1,9})(ms|s|m)$/;
const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000 };
const WAIT_ALLOWED = `a duration such as 30s or 500ms, from 0s to ${MAX_WAIT_MS / 1_000}s`;

/** The name that a process has given itself; null: none. Throws `query_invalid`. */
export function parseClient(query: URLSearchParams): string | null {
  const client = only(query, "client");
  if (client === null || CLIENT.test(client)) return client;
  throw refused("client", client, `1 to ${MAX_CLIENT_LENGTH} of the letters A-Z and a-z, digits, and . _ -`);
}

/** Null when it asks for no long poll. Throws `query_invalid`. */
export function parseLongPoll(query: URLSearchParams): LongPollQuery | null {
  const index = only(query, "index");
  const wait = only(query, "wait");
  if (index === null) {
    if (wait !== null) throw refused("wait", wait, "to be given together with index, the change counter last seen");
    return null;
  }
  return { index: parseIndex(index), waitMs: wait === null ? DEFAULT_WAIT_MS : parseSpan("wait", wait) };
}

/** How an answer about a named lock is waited for. Without either, for a moment only. */
export interface LockQuery {
  /** How long to wait for somebody who can say who has the lock, without standing in line. */
  readonly tryMs: number | null;
  readonly poll: LongPollQuery | null;
}

/** Throws `query_invalid`. */
export function parseLockQuery(query: URLSearchParams): LockQuery {
  const given = only(query, "try");
  const poll = parseLongPoll(query);
  if (given !== null && poll !== null) throw refused("try", given, "to be given without index");
  return { tryMs: given === null ? null : parseSpan("try", given), poll };
}

function parseIndex(given: string): number {
  const index = DIGITS.test(given) ? Number(given) : Number.NaN;
  if (!Number.isSafeInteger(index)) throw refused("index", given, "an integer from 0 to 2^53 - 1");
  return index;
}

function parseSpan(name: "wait" | "try", given: string): number {
  const [, digits, unit] = DURATION.exec(given) ?? [];
  const unitMs = unit === undefined ? undefined : UNIT_MS[unit];
  if (digits === undefined || unitMs === undefined) {
    const hint = DIGITS.test(given) ? " (the unit is missing)" : "";
    throw refused(name, given, WAIT_ALLOWED + hint);
  }
  const waitMs = Number(digits) * unitMs;
  if (waitMs > MAX_WAIT_MS) throw refused(name, given, WAIT_ALLOWED);
  return waitMs;
}

function only(parameters: URLSearchParams, name: string): string | null {
  const value = parameters.get(name);
  if (value === null) return null;
  const all = parameters.getAll(name);
  if (all.length > 1) throw refused(name, all.join(", "), "one value");
  return value;
}

function refused(name: string, given: string, allowed: string): TenureError {
  return new TenureError("query_invalid", `${name} is ${JSON.stringify(given.slice(0, 64))}; allowed: ${allowed}`);
}

/** Behind the `?`. */
export function queryOf({ url = "" }: IncomingMessage): URLSearchParams {
  const mark = url.indexOf("?");
  return new URLSearchParams(mark < 0 ? "" : url.slice(mark + 1));
}

/** Before the `?`. A request target may be a whole URL. */
export function pathOf({ url = "" }: IncomingMessage): string {
  const [path = ""] = url.replace(/^https?:\/\/[^/?#]*/iu, "").split("?", 1);
  return path;
}

/**
 * Whether the client has closed its connection since it asked. One that did may have been told "leader" again, so that
 * its word is out of date. What came together with the request is seen one turn of the event loop later.
 */
export function hasDisconnected({ socket }: IncomingMessage): Promise<boolean> {
  return new Promise((resolve) => {
    setImmediate(() => setImmediate(() => resolve(socket.destroyed)));
  });
}
