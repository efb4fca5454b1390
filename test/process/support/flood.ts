/**
 * A worker thread that runs, against a test sidecar, all the attacks that any pod in the cluster could mount. It runs
 * them concurrently until it is terminated.
 */
import { connect, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { connect as connectTls, createServer } from "node:tls";
import { isMainThread, Worker, workerData } from "node:worker_threads";
import { costlyChain } from "../../support/costly-chain.ts";

export interface Target {
  readonly peers: number;
  readonly ops: number;
  /** The address at which the worker impersonates a peer. */
  readonly impostor: { readonly host: string; readonly port: number };
  readonly bytesPerSecond: number;
}

/** Stop the worker with `terminate`. */
export function startFlood(target: Target): Worker {
  return new Worker(new URL(import.meta.url), { workerData: target });
}

interface Attack {
  readonly times: number;
  /** Includes the TCP overhead. */
  readonly bytes: number;
  readonly port: "peers" | "ops";
  readonly begin: (socket: Socket) => void;
}

const SCRAPE = "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n";
const CONNECTION_BYTES = 400;
/** How long each connection is left open. Several thousand are open at a time. */
const LINGER_MS = 5_000;

const withChain = (length: number): ((socket: Socket) => void) => {
  const { certPem: cert, keyPem: key } = costlyChain(length);
  return (socket) => {
    connectTls({ socket, cert, key, rejectUnauthorized: false }).on("error", () => undefined);
  };
};
const sending =
  (text: string): ((socket: Socket) => void) =>
  (socket) =>
    void socket.write(text);

function attacks(): readonly Attack[] {
  return [
    { times: 1, bytes: 95_000, port: "peers", begin: withChain(70) },
    { times: 5, bytes: 9_000, port: "peers", begin: withChain(5) },
    { times: 20, bytes: CONNECTION_BYTES, port: "peers", begin: () => undefined },
    { times: 5, bytes: 2_000, port: "peers", begin: sending("\0".repeat(1_600)) },
    // These sockets never read, so the responses accumulate in the sidecar.
    { times: 1, bytes: 65_000, port: "ops", begin: sending(SCRAPE.repeat(1_900)) },
    { times: 60, bytes: CONNECTION_BYTES, port: "ops", begin: sending(SCRAPE.repeat(3)) },
    { times: 60, bytes: CONNECTION_BYTES, port: "ops", begin: sending(SCRAPE.replace("\r\n\r\n", "\r\nX: ")) },
    {
      times: 60,
      bytes: CONNECTION_BYTES,
      port: "ops",
      begin: sending("POST /healthz HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n"),
    },
  ];
}

function impersonate({ impostor }: Target): void {
  const { certPem: cert, keyPem: key } = costlyChain(5);
  const server = createServer({ cert, key });
  server.on("secureConnection", (socket) => socket.destroy());
  server.on("tlsClientError", () => undefined);
  server.listen(impostor);
}

async function flood(target: Target): Promise<never> {
  const round = attacks().flatMap((attack) => Array.from({ length: attack.times }, () => attack));
  const startMs = performance.now();
  let sentBytes = 0;
  for (let at = 0; ; at += 1) {
    const attack = round[at % round.length];
    if (attack === undefined) throw new Error("expected at least one attack");
    const socket = connect({ host: "127.0.0.1", port: target[attack.port], localAddress: `127.0.0.${2 + (at % 7)}` });
    socket.on("error", () => undefined);
    socket.once("connect", () => attack.begin(socket));
    setTimeout(() => socket.destroy(), LINGER_MS);
    sentBytes += attack.bytes;
    await delay(Math.max(0, startMs + (1_000 * sentBytes) / target.bytesPerSecond - performance.now()));
  }
}

if (!isMainThread) {
  impersonate(workerData as Target);
  await flood(workerData as Target);
}
