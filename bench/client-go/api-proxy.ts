/**
 * A proxy in front of the test cluster's API server, which imitates the replacement of that server: the open
 * connections stay open but receive only 401, while new connections work. Runs inside `cluster exec`.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from "node:http2";
import { request } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { dirname, join } from "node:path";
import { run } from "./cluster.ts";

const PKI = join(dirname(process.env["KUBECONFIG"] ?? ""), "pki");
const UNAUTHORIZED = { kind: "Status", apiVersion: "v1", message: "Unauthorized", reason: "Unauthorized", code: 401 };
/** As in the API server. With Node's default of 5 s, the proxy would close the sidecars' connections for them. */
const IDLE_TIMEOUT_MS = 90_000;
/** An instant refusal can make a client close its connection, which would hide the fault. */
const REFUSAL_DELAY_MS = 20;
/** The request headers that the API server needs. The others describe the connection or the HTTP version. */
const FORWARDED_HEADERS: ReadonlySet<string> = new Set(["accept", "authorization", "content-type", "user-agent"]);

/** An HTTP/2 request exposes only a stand-in for its socket, so a connection is identified by its source. */
function sourceOf({ remoteAddress, remotePort }: Pick<Socket, "remoteAddress" | "remotePort">): string {
  return `${remoteAddress} ${remotePort}`;
}

export class ApiProxy {
  readonly #upstream: URL;
  /** The API server's own certificate, which the pods trust. */
  readonly #certificate = readFileSync(join(PKI, "apiserver.crt"));
  /** client-go uses HTTP/2, and the sidecar HTTP/1.1. */
  readonly #server = createSecureServer(
    { cert: this.#certificate, key: readFileSync(join(PKI, "apiserver.key")), allowHTTP1: true },
    (incoming, response) => this.#serve(incoming, response),
  );
  readonly #open = new Map<string, Socket>();
  #refused = new Set<string>();

  private constructor(upstream: URL) {
    this.#upstream = upstream;
    Object.assign(this.#server, { keepAliveTimeout: IDLE_TIMEOUT_MS });
    this.#server.on("secureConnection", (socket: Socket) => {
      const source = sourceOf(socket);
      this.#open.set(source, socket);
      this.#refused.delete(source);
      socket.once("close", () => this.#open.delete(source));
    });
  }

  static async start(): Promise<ApiProxy> {
    const server = await run("kubectl", ["config", "view", "--output=jsonpath={.clusters[0].cluster.server}"]);
    const proxy = new ApiProxy(new URL(server));
    await once(proxy.#server.listen(0, proxy.#upstream.hostname), "listening");
    return proxy;
  }

  get url(): URL {
    const { address, port } = this.#server.address() as AddressInfo;
    return new URL(`https://${address}:${port}`);
  }

  refuseOpenConnections(): void {
    this.#refused = new Set(this.#open.keys());
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#open.values()) socket.destroy();
  }

  #serve(incoming: Http2ServerRequest, response: Http2ServerResponse): void {
    if (this.#refused.has(sourceOf(incoming.socket))) {
      incoming.resume();
      const timer = setTimeout(() => {
        response.writeHead(UNAUTHORIZED.code, { "content-type": "application/json" }).end(JSON.stringify(UNAUTHORIZED));
      }, REFUSAL_DELAY_MS);
      response.once("close", () => clearTimeout(timer));
      return;
    }
    const headers = Object.fromEntries(
      Object.entries(incoming.headers).filter(([name]) => FORWARDED_HEADERS.has(name)),
    );
    const options = { path: incoming.url, method: incoming.method, headers, ca: this.#certificate };
    const forwarded = request(this.#upstream, options, (reply) => {
      response.writeHead(reply.statusCode ?? 502, { "content-type": reply.headers["content-type"] ?? "text/plain" });
      reply.on("error", () => response.destroy()).pipe(response);
    });
    forwarded.on("error", () => response.destroy());
    response.on("error", () => forwarded.destroy()).once("close", () => forwarded.destroy());
    incoming.pipe(forwarded);
  }
}
