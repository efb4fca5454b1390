/**
 * A proxy between a worker and its sidecar's lock API, which records each response before forwarding it. Its port stays
 * the same when the sidecar restarts.
 */
import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from "node:http";
import type { WorkerJournal } from "../../support/worker-journal.ts";
import type { Leader } from "../../support/sidecar.ts";

const NS_PER_MS = 1_000_000;

export class LockRelay {
  readonly #worker: string;
  readonly #record: WorkerJournal;
  readonly #apiPort: () => number;
  readonly #server: Server;

  private constructor(worker: string, record: WorkerJournal, apiPort: () => number) {
    this.#worker = worker;
    this.#record = record;
    this.#apiPort = apiPort;
    this.#server = createServer((req, res) => this.#pass(req, res));
  }

  /** `apiPort` throws while the sidecar is down. */
  static async start(worker: string, record: WorkerJournal, apiPort: () => number): Promise<LockRelay> {
    const relay = new LockRelay(worker, record, apiPort);
    await new Promise<void>((resolve) => void relay.#server.listen(0, "127.0.0.1", resolve));
    return relay;
  }

  get url(): string {
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("the relay is not listening");
    return `http://127.0.0.1:${address.port}`;
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise<void>((resolve) => void this.#server.close(() => resolve()));
  }

  #pass(req: IncomingMessage, res: ServerResponse): void {
    const abort = (): void => {
      res.destroy();
    };
    let port: number;
    try {
      port = this.#apiPort();
    } catch {
      return abort();
    }
    const { method, url: path, headers } = req;
    const sentMs = nowMs();
    const upstream = request({ host: "127.0.0.1", port, method, path, headers, agent: false }, (response) => {
      response.on("error", abort);
      if (path === "/watch") this.#passEvents(response, res);
      else this.#passWhole(response, res, path ?? "", sentMs);
    });
    upstream.on("error", abort);
    res.on("close", () => upstream.destroy());
    req.pipe(upstream);
  }

  #passWhole(response: IncomingMessage, res: ServerResponse, path: string, sentMs: number): void {
    const chunks: Buffer[] = [];
    response.on("data", (chunk: Buffer) => chunks.push(chunk));
    response.on("end", () => {
      const body = Buffer.concat(chunks);
      const status = response.statusCode ?? 0;
      if (path.startsWith("/leader")) this.#recordResponse(body.toString());
      if (path.startsWith("/resign")) this.#record.resignations.push({ worker: this.#worker, atMs: sentMs, status });
      res.writeHead(status, response.headers);
      res.end(body);
    });
  }

  #passEvents(response: IncomingMessage, res: ServerResponse): void {
    res.writeHead(response.statusCode ?? 0, response.headers);
    let text = "";
    response.setEncoding("utf8").on("data", (chunk: string) => {
      text += chunk;
      const lines = text.split("\n");
      text = lines.pop() ?? "";
      for (const line of lines) if (line.startsWith("data: ")) this.#recordResponse(line.slice("data: ".length));
      res.write(chunk);
    });
    response.on("end", () => res.end());
  }

  #recordResponse(text: string): void {
    const { isLeader, token, deadlineMonotonicNs } = JSON.parse(text) as Leader;
    const deadlineMs = deadlineMonotonicNs === null ? null : Number(deadlineMonotonicNs) / NS_PER_MS;
    this.#record.responses.push({ worker: this.#worker, atMs: nowMs(), isLeader, token, deadlineMs });
  }
}

function nowMs(): number {
  return Number(process.hrtime.bigint()) / NS_PER_MS;
}
