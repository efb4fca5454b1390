/** A proxy for a test's API server, which delays the first PATCH request until the test has changed the object. */
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { type ApiServer, TOKEN } from "../../chart/support/api-server.ts";

export interface PatchProxy {
  readonly kubeconfig: string;
  /** The status of each PATCH request so far. */
  readonly statuses: readonly number[];
}

export async function startPatchProxy(server: ApiServer, interfere: () => Promise<unknown>): Promise<PatchProxy> {
  const ca = readFileSync(join(server.directory, "certificates", "apiserver.crt"));
  const statuses: number[] = [];
  let interference: Promise<unknown> | null = null;
  const forward = async (incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> => {
    const { method, url: path } = incoming;
    if (method === "PATCH") await (interference ??= interfere());
    const headers = { ...incoming.headers, authorization: `Bearer ${TOKEN}` };
    const upstream = request({ host: "127.0.0.1", port: server.port, method, path, headers, ca }, (response) => {
      const status = response.statusCode ?? 0;
      if (method === "PATCH") statuses.push(status);
      outgoing.writeHead(status, response.headers).flushHeaders();
      response.on("error", () => outgoing.destroy()).pipe(outgoing);
    });
    incoming.pipe(upstream.on("error", () => outgoing.destroy()));
  };
  const proxy = createServer((incoming, outgoing) => void forward(incoming, outgoing)).listen(0, "127.0.0.1");
  onTestFinished(() => proxy.close().closeAllConnections());
  await once(proxy, "listening");
  const address = proxy.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const kubeconfig = join(server.directory, "proxy-kubeconfig");
  const config = {
    clusters: [{ name: "proxy", cluster: { server: `http://127.0.0.1:${port}` } }],
    contexts: [{ name: "proxy", context: { cluster: "proxy" } }],
    "current-context": "proxy",
  };
  writeFileSync(kubeconfig, JSON.stringify(config));
  return { kubeconfig, statuses };
}
