/**
 * `GET /session`: upgrades the connection to newline-delimited JSON (docs/internals/session-protocol.md).
 *
 * This module does the framing and enforces the limits. All sessions share a budget of messages per event loop turn, so
 * that no amount of input delays heartbeats or `/leader`. They also share a limit on unprocessed input. Beyond
 * it, a connection is paused, which applies TCP backpressure to its client.
 */
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { rejectCrossOrigin } from "../../../adapters/api/host.ts";
import { parseClient, pathOf, queryOf } from "../../../adapters/api/request.ts";
import { TenureError } from "../../../base/errors.ts";
import { HTTP_CLOSE_GRACE_MS, MAX_SESSION_MESSAGES_PER_TURN } from "../../../base/limits.ts";
import type { Session, SessionEvent, Sessions } from "./api.ts";
import { SessionInput } from "./input.ts";

/** The unprocessed input of all sessions together. It fits a burst of requests for the default table. */
const MAX_SESSION_INPUT_BYTES = 8_388_608;
/** A session with more unread output is closed. It fits a grant for every request at the default limit. */
const MAX_SESSION_OUTPUT_BYTES = 16_777_216;
export const SESSION_PATH = "/session";
const SESSION_PROTOCOL = "tenure-session";

const ACCEPTED = `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${SESSION_PROTOCOL}\r\n\r\n`;

export class SessionServer {
  readonly #sessions: Sessions;
  readonly #maxSessions: number;
  /** By client ID. */
  readonly #connections = new Map<string, SessionConnection>();
  /** The connections with unprocessed input, in the order in which they are served. */
  readonly #backlog = new Set<SessionConnection>();
  #budget = MAX_SESSION_MESSAGES_PER_TURN;
  #isClosed = false;

  constructor(sessions: Sessions, maxSessions: number) {
    this.#sessions = sessions;
    this.#maxSessions = maxSessions;
  }

  /** A request that is not accepted is served as ordinary HTTP, and gets the response of `rejectionOf`. */
  accepts(req: IncomingMessage): boolean {
    return pathOf(req) === SESSION_PATH && this.#errorOf(req) === null;
  }

  /** The error for a request for SESSION_PATH that was not upgraded. */
  rejectionOf(req: IncomingMessage): TenureError {
    return this.#errorOf(req) ?? upgradeRequired();
  }

  /** Takes over the socket of an accepted request. */
  upgrade(req: IncomingMessage, socket: Duplex): void {
    const client = this.#validate(req);
    this.#connections.get(client)?.close();
    socket.write(ACCEPTED);
    const connection: SessionConnection = new SessionConnection(socket, {
      open: (send) => this.#sessions.openSession(client, send),
      onInput: () => this.#serve(connection),
      mayReadAhead: () => this.#backlogBytes < MAX_SESSION_INPUT_BYTES,
      onClose: () => {
        this.#connections.delete(client);
        this.#backlog.delete(connection);
      },
    });
    this.#connections.set(client, connection);
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections.values()) connection.close();
  }

  #errorOf(req: IncomingMessage): TenureError | null {
    try {
      this.#validate(req);
      return null;
    } catch (error) {
      if (error instanceof TenureError) return error;
      throw error;
    }
  }

  /** Returns the client ID, or throws the reason why the request cannot open a session. */
  #validate(req: IncomingMessage): string {
    rejectCrossOrigin(req);
    const { upgrade, "content-length": length = "0", "transfer-encoding": encoding } = req.headers;
    const hasBody = length !== "0" || encoding !== undefined;
    if (req.method !== "GET" || hasBody || upgrade?.toLowerCase() !== SESSION_PROTOCOL) throw upgradeRequired();
    const client = parseClient(queryOf(req));
    if (client === null) throw new TenureError("query_invalid", "a session requires a client ID: /session?client=ID");
    if (this.#isClosed) throw new TenureError("shutting_down", "the sidecar is shutting down");
    if (this.#connections.size >= this.#maxSessions && !this.#connections.has(client)) {
      throw new TenureError("too_many_waiters", `this pod already has ${this.#maxSessions} sessions, the limit`);
    }
    return client;
  }

  get #backlogBytes(): number {
    let bytes = 0;
    for (const connection of this.#backlog) bytes += connection.inputBytes;
    return bytes;
  }

  #serve(connection: SessionConnection): void {
    const before = this.#budget;
    if (before > 0) {
      // With equal parts of the budget, a renewal does not wait a whole turn for each session that has a backlog.
      const part = Math.ceil(MAX_SESSION_MESSAGES_PER_TURN / Math.max(1, this.#backlog.size));
      this.#budget -= connection.process(Math.min(before, part));
      this.#backlog.delete(connection);
    }
    if (connection.hasInput) this.#backlog.add(connection);
    if (before === MAX_SESSION_MESSAGES_PER_TURN && this.#budget < before) setImmediate(() => this.#nextTurn());
  }

  #nextTurn(): void {
    this.#budget = MAX_SESSION_MESSAGES_PER_TURN;
    for (const connection of this.#backlog) {
      if (this.#budget <= 0) return;
      this.#serve(connection);
    }
  }
}

function upgradeRequired(): TenureError {
  const headers = `"Connection: Upgrade" and "Upgrade: ${SESSION_PROTOCOL}"`;
  return new TenureError("upgrade_required", `a session requires a GET request with no body, and ${headers}`);
}

interface ConnectionOptions {
  readonly open: (send: (event: SessionEvent) => void) => Session;
  /** Input has arrived, and `process` has to be called. */
  readonly onInput: () => void;
  /** Whether more input may be read before the existing input has been processed. */
  readonly mayReadAhead: () => boolean;
  readonly onClose: () => void;
}

class SessionConnection {
  readonly #socket: Duplex;
  readonly #mayReadAhead: () => boolean;
  readonly #onClose: () => void;
  readonly #session: Session;
  readonly #input = new SessionInput();
  #output = "";
  #hasEnded = false;
  #isClosed = false;

  constructor(socket: Duplex, { open, onInput, mayReadAhead, onClose }: ConnectionOptions) {
    this.#socket = socket;
    this.#mayReadAhead = mayReadAhead;
    this.#onClose = onClose;
    this.#session = open((event) => this.#send(event));

    socket.on("data", (chunk: Buffer) => {
      if (this.#isClosed) return;
      this.#input.append(chunk);
      // This renewal is answered even if the budget of the turn has been spent.
      const renewal = this.#input.takeOvertaking();
      if (renewal !== null) this.#session.receive([renewal]);
      if (this.hasInput) onInput();
      if (this.hasInput && !mayReadAhead()) socket.pause();
    });

    // A client may release its locks and exit at once, so its remaining input is processed first.
    socket.on("end", () => this.#endAfterInput());
    const onBroken = (): void => {
      this.#input.keepReleases();
      this.#endAfterInput();
    };
    socket.on("error", onBroken);
    socket.on("close", onBroken);
  }

  get hasInput(): boolean {
    return !this.#isClosed && !this.#input.isEmpty;
  }

  get inputBytes(): number {
    return this.#input.bytes;
  }

  /** Passes up to `limit` lines to the session, and returns their number. */
  process(limit: number): number {
    const { messages, error, lines } = this.#input.take(limit);
    if (messages.length > 0) this.#session.receive(messages);
    if (error !== null) this.#fail(error);
    else if (!this.hasInput && this.#hasEnded) this.close();
    else if (!this.hasInput || this.#mayReadAhead()) this.#socket.resume();
    return lines;
  }

  /** Ends the session immediately, and the connection once its output has been written. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#session.close();
    this.#onClose();
    if (this.#socket.destroyed) return;
    this.#socket.end(this.#output, () => this.#socket.destroy());
    setTimeout(() => this.#socket.destroy(), HTTP_CLOSE_GRACE_MS).unref();
  }

  #endAfterInput(): void {
    this.#hasEnded = true;
    if (!this.hasInput) this.close();
  }

  #fail({ code, message }: TenureError): void {
    this.#send({ event: "error", code, message });
    this.close();
  }

  /** Events that are produced together share one write, but a `renewed` does not wait for those that follow it. */
  #send(event: SessionEvent): void {
    if (this.#output === "") queueMicrotask(() => this.#flush());
    this.#output += `${JSON.stringify(event)}\n`;
    if (event.event === "renewed") this.#write();
    // The session cannot be closed from within its own call.
    if (event.event === "error" && event.id === undefined) queueMicrotask(() => this.close());
  }

  #write(): void {
    if (this.#output === "" || this.#isClosed || this.#socket.destroyed) return;
    // For a string, `writableLength` would count UTF-16 code units instead of bytes.
    this.#socket.write(Buffer.from(this.#output));
    this.#output = "";
  }

  #flush(): void {
    if (this.#isClosed || this.#socket.destroyed) return;
    this.#write();
    if (this.#socket.writableLength <= MAX_SESSION_OUTPUT_BYTES) return;
    this.#socket.destroy();
    this.close();
  }
}
