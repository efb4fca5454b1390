/**
 * A group with an example worker beside each sidecar, and the store that the workers write to. Every response to a
 * worker and every write is recorded.
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { FencedFile } from "../../../examples/store/fenced-file.ts";
import { createStore } from "../../../examples/store/http-store.ts";
import { WorkerJournal, type RecordedWrite } from "../../support/worker-journal.ts";
import { ExampleWorker } from "../../support/example-worker.ts";
import type { LocalGroup } from "../../support/local-group.ts";
import { LockRelay } from "./lock-relay.ts";
import { monotonicMs } from "../../support/process-test.ts";
import type { Sidecar } from "../../support/sidecar.ts";

/** A worker counts as active after this many writes. */
const WRITES = 3;
/** Much shorter than any deadline, so that a per-read socket timeout never ends the request. */
const DRIP_MS = 50;
/** Long enough for a worker to react to a signal, but shorter than its time for a step. */
const SLOW_WRITE_MS = 200;

export class ExampleFixture {
  readonly record = new WorkerJournal();
  readonly group: LocalGroup;
  readonly #command: readonly string[];
  readonly #file: FencedFile;
  readonly #workers = new Map<string, ExampleWorker>();
  readonly #relays = new Map<string, LockRelay>();
  readonly #server: Server;
  /** The response to each worker's latest write. */
  readonly #responses = new Map<string, ServerResponse>();
  /** Responses to this worker are sent byte by byte and never complete. */
  #stalled: string | null = null;
  /** Runs before the next write is answered. */
  #beforeResponse: ((worker: string) => Promise<void>) | null = null;

  private constructor(group: LocalGroup, command: readonly string[]) {
    this.group = group;
    this.#command = command;
    const file = new FencedFile(join(group.directory, "fenced.json"));
    this.#file = file;
    this.#server = createStore({
      read: () => file.read(),
      claim: (token) => file.claim(token),
      write: (token, value) => this.#write(token, value),
    });
    this.#server.prependListener("request", (req: IncomingMessage, res: ServerResponse) => {
      const worker = req.url?.slice(1) ?? "";
      this.#responses.set(worker, res);
      res.once("close", () => this.#ended(worker));
    });
  }

  static async start(group: LocalGroup, command: readonly string[]): Promise<ExampleFixture> {
    const fixture = new ExampleFixture(group, command);
    await new Promise<void>((resolve) => void fixture.#server.listen(0, "127.0.0.1", resolve));
    for (const name of group.names) {
      fixture.#relays.set(name, await LockRelay.start(name, fixture.record, () => group.member(name).ports.api));
      fixture.startWorker(name);
    }
    return fixture;
  }

  startWorker(name: string): void {
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("the store is not listening");
    const tenureUrl = this.#relays.get(name)?.url ?? "";
    const storeUrl = `http://127.0.0.1:${address.port}/${name}`;
    const worker = new ExampleWorker(name, this.#command, {
      HOSTNAME: name,
      TENURE_URL: tenureUrl,
      STORE_URL: storeUrl,
    });
    this.#workers.set(name, worker);
  }

  worker(name: string): ExampleWorker {
    const worker = this.#workers.get(name);
    if (worker === undefined) throw new Error(`no worker was started for ${name}`);
    return worker;
  }

  /** Waits until a worker is active with a token above `token`. */
  async acting(token: number): Promise<{ readonly holder: Sidecar; readonly token: number }> {
    const last = await this.group.until(`an active worker with a token above ${token}`, () => {
      const newer = this.record.writes.filter((write) => write.token > token);
      return newer.length >= WRITES ? (newer.at(-1) ?? null) : null;
    });
    return { holder: this.group.member(last.worker), token: last.token };
  }

  /** Makes this worker's next write hang, and waits for that write. */
  stallWrite(worker: string): Promise<RecordedWrite> {
    this.#stalled = worker;
    const known = this.record.writes.length;
    return this.group.until(`a stalled write from ${worker}`, () => {
      const fresh = this.record.writes.slice(known);
      return fresh.find((write) => write.worker === worker && write.endedMs === null) ?? null;
    });
  }

  /** Sends SIGTERM to a worker during its write, and returns whether the worker has waited for the response. */
  terminateDuringWrite(): Promise<boolean> {
    return new Promise((resolve) => {
      this.#beforeResponse = async (worker) => {
        this.#beforeResponse = null;
        this.worker(worker).signal("SIGTERM");
        await delay(SLOW_WRITE_MS);
        resolve(this.#responses.get(worker)?.destroyed === false);
      };
    });
  }

  unstall(): void {
    this.#stalled = null;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#workers.values()].map((worker) => worker.stop()));
    await Promise.all([...this.#relays.values()].map((relay) => relay.close()));
    this.#server.closeAllConnections();
    await new Promise<void>((resolve) => void this.#server.close(() => resolve()));
  }

  /** Returns the output of all workers. */
  logs(): string {
    return [...this.#workers.values()].map(({ name, output }) => `--- worker of ${name}\n${output}`).join("\n");
  }

  async #write(token: number, value: string): Promise<boolean> {
    const [worker = ""] = value.split(" ");
    this.record.writes.push({ worker, token, atMs: monotonicMs(), endedMs: null });
    await this.#beforeResponse?.(worker);
    if (worker !== this.#stalled) return this.#file.write(token, value);
    drip(this.#responses.get(worker));
    // The request ends only when the worker aborts it.
    return new Promise(() => {});
  }

  /** A worker has at most one write in flight. */
  #ended(worker: string): void {
    const open = this.record.writes.findLast((write) => write.worker === worker);
    if (open !== undefined) open.endedMs ??= monotonicMs();
  }
}

function drip(res: ServerResponse | undefined): void {
  res?.socket?.write("HTTP/1.1 204 No Content\r\nSlow: ");
  const drops = setInterval(() => res?.socket?.write("."), DRIP_MS);
  res?.once("close", () => clearInterval(drops));
}
