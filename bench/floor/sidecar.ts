/**
 * The sidecar of the floor in bench/idle.ts: only the I/O that an idle group cannot avoid. The leader exchanges
 * heartbeats with the followers over mutual TLS, and ends the long polls of `/leader` when a majority has replied.
 *
 * FLOOR_TLS_DIR contains the certificate. FLOOR_FOLLOWERS, a list of ports, makes this process the leader.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer as createHttpServer, type ServerResponse } from "node:http";
import type { AddressInfo, Server } from "node:net";
import { join } from "node:path";
import { connect, createServer as createTlsServer, type TLSSocket } from "node:tls";

const HOST = "127.0.0.1";
const HEARTBEAT_MS = 400;
const USABLE_LEASE_MS = 1_636;
const FOLLOWER_WAIT_MS = 10_000;
const METRIC_LINES = 200;

interface Heartbeat {
  readonly round: number;
}

const readPem = (name: string): Buffer => readFileSync(join(process.env["FLOOR_TLS_DIR"] ?? "", name));
const credentials = { key: readPem("tls.key"), cert: readPem("tls.crt"), ca: readPem("ca.crt") };
const followerPorts = process.env["FLOOR_FOLLOWERS"]?.split(",").map(Number) ?? [];
const isLeader = followerPorts.length > 0;
let polls: ServerResponse[] = [];
let current = { round: 0, sentMs: 0, replies: 0 };
let deadlineMs = 0;

function send(socket: TLSSocket, heartbeat: Heartbeat): void {
  socket.write(`${JSON.stringify(heartbeat)}\n`);
}

/** A heartbeat is written in one piece, and is far smaller than a TLS record. */
function receive(socket: TLSSocket, handle: (heartbeat: Heartbeat) => void): void {
  socket.setNoDelay(true).setEncoding("utf8");
  socket.on("error", () => socket.destroy());
  socket.on("data", (text: string) => {
    for (const line of text.trimEnd().split("\n")) handle(JSON.parse(line) as Heartbeat);
  });
}

function sendStatus(res: ServerResponse): void {
  const remainingMs = Math.max(0, Math.floor(deadlineMs - performance.now()));
  res.statusCode = isLeader ? 200 : 503;
  res.setHeader("Content-Type", "application/json").end(JSON.stringify({ isLeader, remainingMs }));
}

function onReply({ round }: Heartbeat): void {
  if (round !== current.round) return;
  current.replies += 1;
  if (current.replies !== Math.ceil(followerPorts.length / 2)) return;
  deadlineMs = current.sentMs + USABLE_LEASE_MS;
  for (const res of polls) sendStatus(res);
  polls = [];
}

function lead(): void {
  // The followers' certificates are verified against the CA, but name pods rather than the loopback address.
  const options = { ...credentials, host: HOST, checkServerIdentity: (): undefined => undefined };
  const sockets = followerPorts.map((port) => connect({ ...options, port }));
  for (const socket of sockets) receive(socket, onReply);
  setInterval(() => {
    current = { round: current.round + 1, sentMs: performance.now(), replies: 0 };
    for (const socket of sockets) send(socket, { round: current.round });
  }, HEARTBEAT_MS);
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, HOST), "listening");
  return (server.address() as AddressInfo).port;
}

async function main(): Promise<void> {
  const peers = createTlsServer({ ...credentials, requestCert: true }, (socket) => {
    receive(socket, (heartbeat) => send(socket, heartbeat));
  });
  const api = createHttpServer({ keepAliveTimeout: 2 * FOLLOWER_WAIT_MS }, ({ url = "" }, res) => {
    if (!url.includes("wait=")) sendStatus(res);
    else if (isLeader) polls.push(res);
    else setTimeout(sendStatus, FOLLOWER_WAIT_MS, res);
  });
  const ops = createHttpServer({ keepAliveTimeout: 2 * FOLLOWER_WAIT_MS }, ({ url }, res) => {
    const length = url === "/metrics" ? METRIC_LINES : 1;
    res.end(Array.from({ length }, (_, line) => `floor_${line} ${current.round}\n`).join(""));
  });
  if (isLeader) lead();
  const ports = { peers: await listen(peers), api: await listen(api), ops: await listen(ops) };
  console.log(JSON.stringify({ event: "listening", ...ports }));
}

void main();
