/**
 * Sends JSON requests to the Kubernetes API server, with the rights of this pod. Answers are `unknown`: the caller
 * checks them. Every failure is a `TenureError` with a code that begins with `kubernetes_`.
 */
import { Agent, request, type RequestOptions } from "node:https";
import * as v from "valibot";
import { messageOf, TenureError, type ErrorCode } from "../base/errors.ts";
import {
  KUBERNETES_IDLE_MS,
  KUBERNETES_TIMEOUT_MS,
  MAX_KUBERNETES_ANSWER_BYTES,
  MAX_LOG_TEXT_LENGTH,
} from "../base/limits.ts";
import { exchange, type HttpResponse } from "../net/exchange.ts";
import { sendHedged, type Send } from "./hedged-request.ts";

/** Paths begin at the server's root, such as `/api/v1/namespaces/default/secrets/app`. */
export interface KubernetesApi {
  /** The namespace of this pod. */
  readonly namespace: string;
  readonly get: (path: string) => Promise<unknown>;
  readonly create: (path: string, body: object) => Promise<unknown>;
  /**
   * A JSON merge patch: fields that it names are set, or removed by null. A conflict if `metadata` names a
   * `resourceVersion` or `uid` that is no longer the object's.
   */
  readonly patch: (path: string, body: object) => Promise<unknown>;
}

export interface KubernetesOptions {
  /** For a whole request, from the connection to the last byte of the answer; KUBERNETES_TIMEOUT_MS if left out. */
  readonly timeoutMs?: number;
  /** Where `/var/run/secrets/kubernetes.io/serviceaccount` is, for tests. */
  readonly root?: string;
}

/** Loads the client library. Does not connect yet. */
export async function connectToKubernetes({
  timeoutMs = KUBERNETES_TIMEOUT_MS,
  root,
}: KubernetesOptions = {}): Promise<KubernetesApi> {
  const { KubeConfig } = await import("@kubernetes/client-node/dist/config.js");
  const agent = new Agent({ keepAlive: true, timeout: KUBERNETES_IDLE_MS });
  // A new one for each request: it keeps the first token for a minute, and the first CA for ever.
  const readConfig = (): InstanceType<typeof KubeConfig> => {
    const config = new KubeConfig();
    config.loadFromCluster(root);
    return config;
  };

  const ask = async (method: string, path: string, body?: object, type = "application/json"): Promise<unknown> => {
    const what = `${method} ${path}`;
    let answer: HttpResponse;
    try {
      const config = readConfig();
      const options: RequestOptions = { headers: { accept: "application/json", "content-type": type } };
      await config.applyToHTTPSOptions(options);
      const url = new URL(path, config.getCurrentCluster()?.server);
      const send: Send = (signal, isRepeated) => {
        const sent = request(url, { ...options, method, agent: isRepeated ? false : agent, signal });
        return exchange(sent, body, MAX_KUBERNETES_ANSWER_BYTES);
      };
      answer = await sendHedged(send, timeoutMs);
    } catch (error) {
      throw new TenureError("kubernetes_unreachable", `${what}: ${messageOf(error)}`, { cause: error });
    }
    return read(what, answer);
  };

  const config = readConfig();
  const namespace = config.getContextObject(config.getCurrentContext())?.namespace;
  if (namespace === undefined) {
    throw new TenureError("kubernetes_unreachable", "This is no pod with a service account's token.");
  }
  return {
    namespace,
    get: (path) => ask("GET", path),
    create: (path, body) => ask("POST", path, body),
    patch: (path, body) => ask("PATCH", path, body, "application/merge-patch+json"),
  };
}

const Refusal = v.object({ kind: v.literal("Status"), message: v.string() });

function read(what: string, { status, text }: HttpResponse): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    value = null;
  }
  if (status >= 200 && status < 300 && value !== null) return value;
  if (v.is(Refusal, value)) {
    throw new TenureError(codeOf(status), `${what}: ${status}, ${value.message.slice(0, MAX_LOG_TEXT_LENGTH)}`);
  }
  // The server says this before it looks at the request: when it has too many, and when it shuts down.
  if (status === 429) {
    throw new TenureError("kubernetes_unreachable", `${what}: 429, ${text.trim().slice(0, MAX_LOG_TEXT_LENGTH)}`);
  }
  // From something on the way, whose 404 does not mean that the object is missing.
  throw new TenureError("kubernetes_unreachable", `${what}: ${status}, and no answer of an API server`);
}

function codeOf(status: number): ErrorCode {
  if (status === 404) return "kubernetes_not_found";
  if (status === 409) return "kubernetes_conflict";
  // Too many requests, or one that took too long, are no refusal.
  const isRefused = status >= 400 && status < 500 && status !== 408 && status !== 429;
  return isRefused ? "kubernetes_forbidden" : "kubernetes_unreachable";
}
