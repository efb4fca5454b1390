/**
 * The helper process in each pod's network namespace. It runs a DNS server, proxies peer connections, and sends
 * requests on behalf of the test bed, which runs in another namespace. It does not delay or alter traffic until it
 * receives a command.
 */
import { renameSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { connect } from "node:tls";
import { unreachable } from "../../src/base/assert.ts";
import { messageOf } from "../../src/base/errors.ts";
import { REDIRECT_NOWHERE } from "../support/redirect-connections.ts";
import { SERVICE } from "../support/local-group.ts";
import { startDnsServer } from "../support/dns-server.ts";
import type { AgentResponse, AgentCounts, AgentCommand, AgentRequest, HttpResult } from "./agent-protocol.ts";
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
}: AgentCommand & { readonly do: "peers" }): Promise<void> {
  const cables: Record<string, number> = isStrict ? { ...REDIRECT_NOWHERE } : {};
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

function fetchFrom(port: number, path: string): Promise<HttpResult> {
  return new Promise((resolve, reject) => {
    const sent = get({ host: "127.0.0.1", port, path, agent: false, timeout: TIMEOUT_MS }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
      response.once("error", reject);
      response.once("end", () =>
        resolve({ status: response.statusCode ?? 0, date: response.headers.date ?? null, text }),
      );
    });
    sent.once("timeout", () => sent.destroy(new Error(`${path}: no response within ${TIMEOUT_MS} ms`)));
    sent.once("error", reject);
  });
}

/** No client certificate is needed: a TLS 1.3 handshake completes for the client before the server validates it. */
function fingerprintAt(host: string, port: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, rejectUnauthorized: false, timeout: TIMEOUT_MS }, () => {
      const { fingerprint256 } = socket.getPeerCertificate();
      socket.destroy();
      resolve(fingerprint256);
    });
    socket.once("timeout", () => socket.destroy(new Error("timed out waiting for the certificate")));
    socket.once("error", reject);
  });
}

async function execute(command: AgentCommand): Promise<AgentCounts | HttpResult | string | null> {
  switch (command.do) {
    case "peers":
      await setPeers(command);
      return null;
    case "delay":
      delay = command;
      return null;
    case "drop":
      for (const link of links.values()) link.drop();
      return null;
    case "counts":
      return countsNow();
    case "get":
      return fetchFrom(command.port, command.path);
    case "certificate":
      return fingerprintAt(command.host, command.port);
    default:
      return unreachable(command);
  }
}

function respond(response: AgentResponse): void {
  if (process.connected) process.send?.(response);
}

process.on("message", ({ id, command }: AgentRequest) => {
  execute(command).then(
    (result) => respond({ id, result }),
    (error: unknown) => respond({ id, error: messageOf(error) }),
  );
});
process.on("disconnect", () => process.exit(0));
