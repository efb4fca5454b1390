/**
 * A minimal Kubernetes API server: HTTPS with a bearer token, individual objects of any kind, and a conflict when
 * `resourceVersion` or `uid` does not match. The pod's service account files are written to var/run/secrets in `root`.
 */
import { randomUUID } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { issue, makeCa } from "./ca.ts";

export interface KubernetesObject {
  readonly metadata: Readonly<Record<string, unknown>> & { readonly name: string };
  readonly [field: string]: unknown;
}

export interface KubernetesServer {
  /** The variables that Kubernetes sets in a pod. */
  readonly env: { readonly KUBERNETES_SERVICE_HOST: string; readonly KUBERNETES_SERVICE_PORT: string };
  /** By path, such as `/api/v1/namespaces/test/secrets/app`. Tests may change them. */
  readonly objects: Map<string, KubernetesObject>;
  /** Every authenticated request, such as `GET /api/v1/…`. */
  readonly requests: string[];
  /** Connections accepted so far. */
  readonly connections: () => number;
  /** Handles a request instead of the server by returning true. */
  intercept: (request: IncomingMessage, response: ServerResponse) => boolean;
  /** How long each request is queued before it is handled, as on a busy server. */
  queueMs: number;
  /** Rotates the accepted token. The pod's token file is updated too, unless `file` is false. */
  readonly renewToken: (options?: { readonly file?: boolean }) => Promise<void>;
  /** Rotates the CA and the server certificate, and updates the pod's CA file. */
  readonly renewCa: () => Promise<void>;
  readonly close: () => Promise<void>;
}

export async function startKubernetesServer(root: string): Promise<KubernetesServer> {
  const directory = join(root, "var/run/secrets/kubernetes.io/serviceaccount");
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, "namespace"), "test");
  const objects = new Map<string, KubernetesObject>();
  const requests: string[] = [];
  let token = "";
  let version = 0;
  let connections = 0;

  const put = (path: string, object: KubernetesObject, old?: KubernetesObject): [number, object] => {
    const uid = old?.metadata["uid"] ?? randomUUID();
    version += 1;
    const stored = { ...object, metadata: { ...object.metadata, uid, resourceVersion: String(version) } };
    objects.set(path, stored);
    return [old === undefined ? 201 : 200, stored];
  };

  const handle = async (request: IncomingMessage): Promise<[number, object]> => {
    const { method = "", url = "", headers } = request;
    if (headers.authorization !== `Bearer ${token}`) return failure(401, "Unauthorized");
    requests.push(`${method} ${url}`);
    const old = objects.get(url);
    if (method === "POST") {
      const object = merge(null, await json(request)) as KubernetesObject;
      const path = `${url}/${object.metadata.name}`;
      return objects.has(path) ? failure(409, `"${object.metadata.name}" already exists`) : put(path, object);
    }
    if (old === undefined) return failure(404, "not found");
    if (method === "GET") return [200, old];
    const body = (await json(request)) as KubernetesObject;
    for (const field of ["uid", "resourceVersion"]) {
      const named = body.metadata?.[field];
      if (named !== undefined && named !== old.metadata[field]) return failure(409, "the object has been modified");
    }
    const isPatch = method === "PATCH" && headers["content-type"] === "application/merge-patch+json";
    return put(url, isPatch ? (merge(old, body) as KubernetesObject) : body, old);
  };

  const server = createServer((request, response) => {
    if (fake.intercept(request, response)) return;
    const write = ([status, body]: [number, object]): void =>
      void response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
    // A request that the client has aborted is dropped from the queue.
    setTimeout(() => request.destroyed || void handle(request).then(write), fake.queueMs);
  });
  server.on("secureConnection", () => (connections += 1));
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
  });
  // As long as a real API server's. With the Node.js default of 5 s, each request would need a new connection.
  server.keepAliveTimeout = 180_000;

  const fake: KubernetesServer = {
    env: { KUBERNETES_SERVICE_HOST: "localhost", KUBERNETES_SERVICE_PORT: "" },
    objects,
    requests,
    connections: () => connections,
    intercept: () => false,
    queueMs: 0,
    renewToken: async ({ file = true } = {}) => {
      token = randomUUID();
      if (file) await writeFile(join(directory, "token"), token);
    },
    renewCa: async () => {
      const ca = await makeCa();
      const { certPem: cert, keyPem: key } = await issue(ca, { dnsNames: ["localhost"] });
      server.setSecureContext({ cert, key });
      server.closeAllConnections();
      await writeFile(join(directory, "ca.crt"), ca.certPem);
    },
    close: async () => {
      const closed = new Promise((resolve) => server.close(resolve));
      // This includes sockets that are still in the TLS handshake, which closeAllConnections would miss.
      for (const socket of sockets) socket.destroy();
      await closed;
    },
  };
  await fake.renewCa();
  await fake.renewToken();
  await new Promise<void>((resolve) => server.listen(0, "localhost", resolve));
  const { port } = server.address() as AddressInfo;
  return Object.assign(fake, { env: { ...fake.env, KUBERNETES_SERVICE_PORT: String(port) } });
}

function failure(code: number, message: string): [number, object] {
  return [code, { kind: "Status", status: "Failure", code, message }];
}

/** RFC 7396. */
function merge(target: unknown, patch: unknown): unknown {
  if (typeof patch !== "object" || patch === null || Array.isArray(patch)) return patch;
  const result = new Map(Object.entries(typeof target === "object" && target !== null ? target : {}));
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) result.delete(name);
    else result.set(name, merge(result.get(name), value));
  }
  return Object.fromEntries(result);
}
