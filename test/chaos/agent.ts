/**
 * The helper in each pod's network: it has a DNS server, links through a proxy, and asks questions for the test-bed,
 * which is in another network. Without orders it delays and changes nothing.
 */
import { renameSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { connect } from "node:tls";
import { unreachable } from "../../src/base/assert.ts";
import { messageOf } from "../../src/base/errors.ts";
import { NOWHERE } from "../support/cables.ts";
import { SERVICE } from "../support/local-group.ts";
import { startDnsServer } from "../support/dns-server.ts";
import type { AgentAnswer, AgentCounts, AgentOrder, AgentQuestion, Got } from "./agent-talk.ts";
import { type Delay, Link } from "../support/link.ts";

const TIMEOUT_MS = 3_000;

const dns = await startDnsServer();
const links = new Map<string, Link>();
let delay: Delay = { minMs: 0, maxMs: 0 };

async function setPeers({
  peers,
  proxied,
  cablesFile,
  isStrict,
}: AgentOrder & { readonly do: "peers" }): Promise<void> {
  const cables: Record<string, number> = isStrict ? { ...NOWHERE } : {};
  for (const { name, host, port } of peers) {
    if (!proxied.includes(name)) continue;
    const link = links.get(name) ?? (await Link.open(() => delay));
    links.set(name, link);
    link.target = { host, port };
    cables[`${host}:${port}`] = link.port;
  }
  writeFileSync(`${cablesFile}.new`, JSON.stringify(cables));
  renameSync(`${cablesFile}.new`, cablesFile);
  dns.setPeers(SERVICE, peers);
}

function countsNow(): AgentCounts {
  const all = [...links.values()];
  return {
    dnsAddress: dns.address,
    delayedChunks: all.reduce((sum, link) => sum + link.delayedChunks, 0),
    connections: all.reduce((sum, link) => sum + link.connections, 0),
  };
}

function fetchFrom(port: number, path: string): Promise<Got> {
  return new Promise((resolve, reject) => {
    const sent = get({ host: "127.0.0.1", port, path, agent: false, timeout: TIMEOUT_MS }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
      response.once("error", reject);
      response.once("end", () =>
        resolve({ status: response.statusCode ?? 0, date: response.headers.date ?? null, text }),
      );
    });
    sent.once("timeout", () => sent.destroy(new Error(`${path}: no answer in ${TIMEOUT_MS} ms`)));
    sent.once("error", reject);
  });
}

/** TLS 1.3 shows the server's certificate before it asks for ours. */
function fingerprintAt(host: string, port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, rejectUnauthorized: false, timeout: TIMEOUT_MS }, () => {
      const { fingerprint256 } = socket.getPeerCertificate();
      socket.destroy();
      resolve(fingerprint256);
    });
    socket.once("timeout", () => socket.destroy(new Error("no certificate in time")));
    socket.once("error", reject);
  });
}

async function carryOut(order: AgentOrder): Promise<AgentCounts | Got | string | null> {
  switch (order.do) {
    case "peers":
      await setPeers(order);
      return null;
    case "delay":
      delay = order;
      return null;
    case "drop":
      for (const link of links.values()) link.drop();
      return null;
    case "counts":
      return countsNow();
    case "get":
      return fetchFrom(order.port, order.path);
    case "certificate":
      return fingerprintAt(order.host, order.port);
    default:
      return unreachable(order);
  }
}

function tell(answer: AgentAnswer): void {
  if (process.connected) process.send?.(answer);
}

process.on("message", ({ id, order }: AgentQuestion) => {
  carryOut(order).then(
    (result) => tell({ id, result }),
    (error: unknown) => tell({ id, error: messageOf(error) }),
  );
});
process.on("disconnect", () => process.exit(0));
