/**
 * Compares the throughput of `GET /leader` with a bare node:http server that returns fixed JSON of the same size.
 *
 *     node bench/leader-throughput.ts [rounds]
 *
 * One client alternates between the servers, so that both run under the same machine load. The result is the median
 * of the per-round ratios. This script uses a fake node behind the API; bench/main.ts also measures a real one.
 */
import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { createConnection, type Socket } from "node:net";
import { fileURLToPath } from "node:url";
import { startLockApi } from "../src/api/server.ts";
import { createFakeApplication, type FakeApplication } from "../test/support/fake-application.ts";
import { createFakeLocks } from "../test/support/fake-locks.ts";
import { createFakeOperator } from "../test/support/fake-operator.ts";
import { median } from "./statistics.ts";

const CONNECTIONS = 16;
const ROUND_MS = 700;
const WARM_UP_MS = 1_000;
const TOKEN = 251_301_442_093_057;
const SELF = fileURLToPath(import.meta.url);

export interface LeaderThroughput {
  /** Requests per second, medians over the rounds. */
  readonly tenure: number;
  readonly bare: number;
  /** The median of the per-round ratios of tenure's throughput to the bare server's. */
  readonly ratio: number;
}

/** Measures the lock API with a fake application. Each round takes about 1.5 s. */
export async function measureLeaderThroughput(rounds: number): Promise<LeaderThroughput> {
  const tenure = await startServer("tenure");
  try {
    return await measureServers(tenure.port, rounds);
  } finally {
    tenure.child.disconnect();
  }
}

/** Compares the server on `port`, such as a real sidecar, with a bare server. Each round takes about 1.5 s. */
export async function measureServers(port: number, rounds: number): Promise<LeaderThroughput> {
  const bare = await startServer("bare");
  try {
    await load(port, WARM_UP_MS);
    await load(bare.port, WARM_UP_MS);
    const results: { tenure: number; bare: number }[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const [first, second] = round % 2 === 0 ? [port, bare.port] : [bare.port, port];
      const firstRate = await load(first, ROUND_MS);
      const secondRate = await load(second, ROUND_MS);
      results.push(first === port ? { tenure: firstRate, bare: secondRate } : { tenure: secondRate, bare: firstRate });
    }
    return {
      tenure: median(results.map((result) => result.tenure)),
      bare: median(results.map((result) => result.bare)),
      ratio: median(results.map((result) => result.tenure / result.bare)),
    };
  } finally {
    bare.child.disconnect();
  }
}

async function startServer(kind: "tenure" | "bare"): Promise<{ child: ChildProcess; port: number }> {
  const child = fork(SELF, ["serve", kind]);
  const [port] = (await once(child, "message")) as [number];
  return { child, port };
}

/** Returns the number of responses per second. */
async function load(port: number, durationMs: number): Promise<number> {
  const sockets = Array.from({ length: CONNECTIONS }, () => createConnection(port, "127.0.0.1"));
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  let responses = 0;
  const startMs = performance.now();
  for (const socket of sockets) {
    requestInLoop(socket, port, () => {
      responses += 1;
    });
  }
  await new Promise((resolve) => {
    setTimeout(resolve, durationMs);
  });
  const rate = (responses * 1_000) / (performance.now() - startMs);
  for (const socket of sockets) socket.destroy();
  return rate;
}

/** Responses are small, so a chunk that ends with "}" completes one response. */
function requestInLoop(socket: Socket, port: number, onResponse: () => void): void {
  const request = Buffer.from(`GET /leader HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\n\r\n`);
  socket.setNoDelay(true);
  socket.on("data", (bytes) => {
    if (bytes[bytes.length - 1] !== 0x7d) return;
    onResponse();
    socket.write(request);
  });
  socket.write(request);
}

async function serve(kind: string): Promise<void> {
  const application = createFakeApplication();
  application.hold(TOKEN, 3_600_000);
  const port = kind === "tenure" ? await serveTenure(application) : await serveBare(application);
  process.send?.(port);
  process.once("disconnect", () => process.exit(0));
}

async function serveTenure(application: FakeApplication): Promise<number> {
  const locks = createFakeLocks();
  const where = { host: "127.0.0.1", port: 0, socketPath: null };
  const operator = createFakeOperator(application, locks);
  const api = await startLockApi({ application, overview: application, operator, locks, ...where, onFault: () => {} });
  return api.port;
}

async function serveBare(application: FakeApplication): Promise<number> {
  const body = JSON.stringify(application.leader());
  const headers = { "Content-Type": "application/json", "Content-Length": Buffer.byteLength(body) };
  const server = createServer((_req, res) => {
    res.writeHead(200, headers);
    res.end(body);
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}

if (process.argv[1] === SELF) {
  if (process.argv[2] === "serve") {
    await serve(process.argv[3] ?? "");
  } else {
    const { tenure, bare, ratio } = await measureLeaderThroughput(Number(process.argv[2] ?? 11));
    console.log(
      `GET /leader: ${tenure.toFixed(0)} requests/s; bare node:http: ${bare.toFixed(0)}; ratio ${ratio.toFixed(3)}`,
    );
  }
}
