/**
 * A minimal JSON client for the Kubernetes API server that authenticates with the pod's service account. Responses are
 * `unknown`, and the caller validates them. Every failure is a `TenureError` whose code starts with `kubernetes_`.
 */
import { existsSync } from "node:fs";
import { request, type RequestOptions } from "node:https";
import type { KubernetesObject, V1Status } from "@kubernetes/client-node";
import * as v from "valibot";
import { assert } from "../../base/assert.ts";
import { messageOf, TenureError, type ErrorCode } from "../../base/errors.ts";
import { parseJson } from "../../base/json.ts";
import { KUBERNETES_TIMEOUT_MS, MAX_LOG_TEXT_LENGTH } from "../../base/limits.ts";
import { VERSION } from "../../base/version.ts";
import { exchange, type HttpResponse } from "../net/exchange.ts";
import { BackgroundReads, shouldReconnect } from "./background-reads.ts";
import { ConnectionPool } from "./connection-pool.ts";
import { isRefusal, sendHedged, type Send } from "./hedged-request.ts";
import { SERVICE_ACCOUNT_DIRECTORY } from "./pod-files.ts";

/** Maximum response size from the Kubernetes API server. Only single objects of a few KiB are requested. */
const MAX_KUBERNETES_RESPONSE_BYTES = 1_048_576;

export type { V1Lease, V1LeaseSpec, V1ObjectMeta } from "@kubernetes/client-node";

/** A model of the client library as it is sent, with times as strings. In a merge patch, null removes a field. */
export type Wire<T> = T extends Date ? string : { readonly [K in keyof T]: Wire<T[K]> | null | undefined };
/** The validators for some fields of a model. */
export type Fields<T> = { readonly [K in keyof T]?: v.GenericSchema<Wire<T[K]> | undefined, unknown> };

/** Paths are relative to the server's root, for example `/api/v1/namespaces/default/secrets/app`. */
export interface KubernetesApi {
  /** The namespace of this pod. */
  readonly namespace: string;
  /** A background read is neither hedged nor repeated, and may fail without a request (background-reads.ts). */
  readonly get: (path: string, options?: { readonly isBackground?: boolean }) => Promise<unknown>;
  readonly create: <T = KubernetesObject>(path: string, body: NoInfer<Wire<T>> & object) => Promise<unknown>;
  /** Applies a JSON merge patch. Fails with `kubernetes_conflict` if its `resourceVersion` or `uid` is outdated. */
  readonly patch: <T = KubernetesObject>(path: string, body: NoInfer<Wire<T>> & object) => Promise<unknown>;
}

export interface KubernetesOptions {
  /** Covers a whole request, from connecting to the last byte of the response. Defaults to KUBERNETES_TIMEOUT_MS. */
  readonly timeoutMs?: number;
  /** A path prefix for the service account directory, for tests. */
  readonly root?: string;
}

interface Call {
  readonly body?: object;
  readonly type?: string;
  readonly isBackground?: boolean;
}

const SERVICE_ACCOUNT_FILES = ["token", "ca.crt", "namespace"];

/**
 * Loads the client library and the service account. The first request opens the connection. Throws
 * `kubernetes_unreachable` if the service account is not mounted.
 */
export async function connectToKubernetes({
  timeoutMs = KUBERNETES_TIMEOUT_MS,
  root = "",
}: KubernetesOptions = {}): Promise<KubernetesApi> {
  requireServiceAccount(`${root}${SERVICE_ACCOUNT_DIRECTORY}`);
  const { KubeConfig } = await import("@kubernetes/client-node/dist/config.js");
  const pool = new ConnectionPool();
  const backgroundReads = new BackgroundReads();
  // Reload for each request: a KubeConfig caches the token for a minute and the CA forever, and both can be rotated.
  const readConfig = (): InstanceType<typeof KubeConfig> => {
    const config = new KubeConfig();
    config.loadFromCluster(root);
    return config;
  };

  const call = async (method: string, path: string, details: Call): Promise<unknown> => {
    const { type = "application/json", isBackground = false } = details;
    const operation = `${method} ${path}`;
    let response: HttpResponse;
    try {
      const config = readConfig();
      const options: RequestOptions = {
        headers: { accept: "application/json", "content-type": type, "user-agent": `tenure/${VERSION}` },
        // Like client-go, trust every certificate in ca.crt, even an intermediate CA whose root is not in the file.
        allowPartialTrustChain: true,
      };
      await config.applyToHTTPSOptions(options);
      const url = new URL(path, config.getCurrentCluster()?.server);
      const send = createSender(pool, url, { ...options, method }, details);
      response = isBackground
        ? await backgroundReads.read(() => send(AbortSignal.timeout(timeoutMs), false))
        : await sendHedged(send, timeoutMs);
    } catch (error) {
      throw new TenureError("kubernetes_unreachable", `${operation}: ${messageOf(error)}`, { cause: error });
    }
    return parseResponse(operation, response);
  };

  const config = readConfig();
  const namespace = config.getContextObject(config.getCurrentContext())?.namespace;
  assert(namespace !== undefined, "the service account must have a namespace file");
  return {
    namespace,
    get: (path, options = {}) => call("GET", path, options),
    create: (path, body) => call("POST", path, { body }),
    patch: (path, body) => call("PATCH", path, { body, type: "application/merge-patch+json" }),
  };
}

/**
 * An attempt that does not return an object resets the pool, so that no failure ties the client to one server. Only a
 * background read usually keeps its connection to an overloaded server.
 */
function createSender(pool: ConnectionPool, url: URL, options: RequestOptions, { body, isBackground }: Call): Send {
  const send: Send = async (signal, isHedge) => {
    const outgoing = request(url, { ...options, agent: isHedge ? false : pool.agent, signal });
    const response = await exchange(outgoing, body, MAX_KUBERNETES_RESPONSE_BYTES).catch((error: unknown) => {
      pool.reset();
      throw error;
    });
    if (isSuccess(response.status, parseJson(response.text))) return response;
    if (isBackground !== true || !isRefusal(response) || shouldReconnect()) pool.reset();
    // Some callers do not retry a denial, but a server that is being replaced denies valid requests too.
    const isDenied = response.status === 401 || response.status === 403;
    return isDenied && outgoing.reusedSocket ? send(signal, isHedge) : response;
  };
  return send;
}

function requireServiceAccount(directory: string): void {
  const missing = SERVICE_ACCOUNT_FILES.filter((name) => !existsSync(`${directory}/${name}`));
  if (missing.length === 0) return;
  throw new TenureError(
    "kubernetes_unreachable",
    `Cannot authenticate to the Kubernetes API server: ${directory} is missing ${missing.join(", ")}. ` +
      "Set automountServiceAccountToken: true in the pod spec, or mount a projected volume at that path with the " +
      "sources serviceAccountToken (token), configMap kube-root-ca.crt (ca.crt) and downwardAPI metadata.namespace " +
      "(namespace).",
  );
}

const StatusSchema = v.object({ kind: v.literal("Status"), message: v.string() } satisfies Fields<V1Status>);
const ObjectSchema = v.object({ metadata: v.object({ name: v.string() }) } satisfies Fields<KubernetesObject>);
/** The server's own message is only "Unauthorized". */
const CAUSES_OF_401 =
  " (the API server is shutting down, the token has expired, or the pod or its service account was deleted)";

function isSuccess(status: number, value: unknown): boolean {
  return status >= 200 && status < 300 && v.is(ObjectSchema, value);
}

function parseResponse(operation: string, { status, text }: HttpResponse): unknown {
  const value = parseJson(text);
  if (isSuccess(status, value)) return value;
  if (v.is(StatusSchema, value)) {
    const message = value.message.slice(0, MAX_LOG_TEXT_LENGTH) + (status === 401 ? CAUSES_OF_401 : "");
    throw new TenureError(codeOf(status), `${operation}: ${status}, ${message}`);
  }
  // An overloaded or terminating API server sends a plain-text 429 before it processes the request.
  if (status === 429) {
    throw new TenureError("kubernetes_unreachable", `${operation}: 429, ${text.trim().slice(0, MAX_LOG_TEXT_LENGTH)}`);
  }
  // This response came from an intermediary such as a proxy, so even a 404 does not mean that the object is missing.
  throw new TenureError(
    "kubernetes_unreachable",
    `${operation}: ${status}, but the body is not a Kubernetes API response`,
  );
}

function codeOf(status: number): ErrorCode {
  if (status === 404) return "kubernetes_not_found";
  if (status === 409) return "kubernetes_conflict";
  // Timeouts (408) and throttling (429) are transient.
  const isRejected = status >= 400 && status < 500 && status !== 408 && status !== 429;
  return isRejected ? "kubernetes_forbidden" : "kubernetes_unreachable";
}
