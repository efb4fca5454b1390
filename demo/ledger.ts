/**
 * The resource that the lock protects: an append-only ledger served over HTTP. The ledger implements fencing by
 * rejecting any write whose token is lower than the highest token it has accepted. It knows nothing about leases.
 */
import { createWriteStream, type WriteStream } from "node:fs";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { json } from "node:stream/consumers";
import * as v from "valibot";
import type { WriteAttempt, Entry, Rejection, Stop } from "./history.ts";
import { machineMs } from "./machine-clock.ts";

const instant = v.pipe(v.number(), v.finite());
const common = {
  worker: v.pipe(v.string(), v.minLength(1), v.maxLength(64)),
  token: v.pipe(v.number(), v.safeInteger(), v.minValue(1)),
};
const attemptSchema = v.strictObject({ ...common, decidedAtMs: instant, fromMs: instant, untilMs: instant });
const stopSchema = v.object({ ...common, atMs: instant });

export interface LedgerEvents {
  written(entry: Entry): void;
  stopped(stop: Stop): void;
}

export class Ledger {
  readonly #events: LedgerEvents;
  readonly #file: WriteStream;
  readonly #server: Server;
  readonly rejections = new Map<Rejection, number>();
  #highest = 0;
  #length = 0;

  private constructor(path: string, events: LedgerEvents) {
    this.#events = events;
    this.#file = createWriteStream(path, { flags: "a" });
    this.#server = createServer((req, res) => void this.#serve(req, res));
  }

  /** Listens on a free loopback port, and appends accepted writes to the file at `path`. */
  static async open(path: string, events: LedgerEvents): Promise<Ledger> {
    const ledger = new Ledger(path, events);
    await new Promise<void>((resolve, reject) => {
      ledger.#server.once("error", reject);
      ledger.#file.once("error", reject);
      ledger.#server.listen(0, "127.0.0.1", resolve);
    });
    return ledger;
  }

  get url(): string {
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("the ledger is not listening");
    return `http://127.0.0.1:${address.port}`;
  }

  get highestToken(): number {
    return this.#highest;
  }

  /** The number of accepted writes. */
  get length(): number {
    return this.#length;
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise<void>((resolve) => void this.#server.close(() => resolve()));
    await new Promise<void>((resolve) => void this.#file.end(() => resolve()));
  }

  async #serve(req: IncomingMessage, res: ServerResponse): Promise<void> {
    try {
      const body: unknown = await json(req).catch((error: unknown) => {
        if (!(error instanceof SyntaxError)) throw error;
      });
      const { url } = req;
      if (req.method !== "POST" || (url !== "/entries" && url !== "/stops")) return respond(res, 404, {});
      if (url === "/entries") this.#append(body, res);
      else this.#stop(body, res);
    } catch {
      // The worker disconnected in the middle of its request.
      res.destroy();
    }
  }

  #append(body: unknown, res: ServerResponse): void {
    const parsed = v.safeParse(attemptSchema, body);
    if (!parsed.success) return this.#reject("invalid request", null, res);
    const attempt = parsed.output;
    if (attempt.token < this.#highest) return this.#reject("stale token", attempt, res);
    this.#highest = attempt.token;
    this.#length += 1;
    const entry: Entry = { ...attempt, atMs: machineMs(), rejection: null };
    this.#file.write(`${JSON.stringify({ position: this.#length, ...entry })}\n`);
    this.#events.written(entry);
    respond(res, 201, { position: this.#length });
  }

  #reject(rejection: Rejection, attempt: WriteAttempt | null, res: ServerResponse): void {
    this.rejections.set(rejection, (this.rejections.get(rejection) ?? 0) + 1);
    if (attempt !== null) this.#events.written({ ...attempt, atMs: machineMs(), rejection });
    respond(res, attempt === null ? 400 : 409, { rejection, highestToken: this.#highest });
  }

  #stop(body: unknown, res: ServerResponse): void {
    const parsed = v.safeParse(stopSchema, body);
    if (!parsed.success) return respond(res, 400, {});
    this.#events.stopped(parsed.output);
    respond(res, 200, {});
  }
}

function respond(res: ServerResponse, status: number, body: object): void {
  res.writeHead(status, { "Content-Type": "application/json" });
  res.end(JSON.stringify(body));
}
