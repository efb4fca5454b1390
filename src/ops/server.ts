/**
 * The operations port: metrics and probes, for scrapers and the kubelet. The whole cluster can reach it, so nothing
 * here changes anything, and a connection has one answer and a short life.
 *
 * `/healthz` says that the event loop turns and that the node lives. `/readyz` does not fall back when the quorum is
 * lost: that would take the application out of its Service for a fault that restarting cannot cure. `/readyz?wait` is
 * for startup probes: it answers as soon as a new pod is ready.
 */
import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../base/errors.ts";
import { MAX_OPS_CONNECTIONS, OPS_EXCHANGE_TIMEOUT_MS, READY_WAIT_MS, SCRAPE_INTERVAL_MS } from "../base/limits.ts";
import { createHttpPort, type OnFault } from "../net/http-port.ts";
import type { Metrics } from "./metrics.ts";
import { inFormatFor } from "./open-metrics.ts";

const MS_PER_SECOND = 1_000;
const LOOK_EVERY_MS = 50;

export interface OpsServerOptions {
  /** An address of this machine; `::` takes both families. */
  readonly host: string;
  /** 0 takes a free one. */
  readonly port: number;
  /** Latched: has been a member of a committed configuration. */
  readonly ready: () => boolean;
  readonly live: () => boolean;
  readonly metrics: Pick<Metrics, "render">;
  readonly onFault: OnFault;
}

export interface OpsServer {
  readonly port: number;
  /** Lets answers go out for up to HTTP_CLOSE_GRACE_MS, then cuts what is left. */
  close(): Promise<void>;
}

/** Throws `listen_failed`. */
export async function startOpsServer(options: OpsServerOptions): Promise<OpsServer> {
  const { host, port, onFault } = options;
  const text = shareText(options.metrics);
  const bounds = { maxConnections: MAX_OPS_CONNECTIONS, maxRequests: 1, lifetimeMs: OPS_EXCHANGE_TIMEOUT_MS };
  const http = createHttpPort({ name: "operations port", onFault, hasOneAnswer: true, ...bounds }, (req, res) => {
    void answer(req, options, text).then(({ status, headers, body }) => {
      const always = { "Content-Length": Buffer.byteLength(body), "Cache-Control": "no-store", Connection: "close" };
      res.writeHead(status, { "Content-Type": "text/plain; charset=utf-8", ...always, ...headers }).end(body);
    });
  });
  return { port: await http.listen({ host, port }), close: () => http.close() };
}

interface Answer {
  readonly status: number;
  readonly headers?: OutgoingHttpHeaders;
  readonly body: string;
}

async function answer(
  { url = "", method = "", headers }: IncomingMessage,
  { ready, live, onFault }: OpsServerOptions,
  metrics: () => Promise<string>,
): Promise<Answer> {
  const [path = "", query] = url.split("?", 2);
  if (!PATHS.includes(path)) return { status: 404, body: `not found; here are ${PATHS.join(", ")}\n` };
  if (method !== "GET" && method !== "HEAD") {
    return { status: 405, headers: { Allow: "GET, HEAD" }, body: "GET and HEAD only\n" };
  }
  if (path === "/healthz") return probe(live(), "not live\n");
  if (path === "/readyz") {
    if (new URLSearchParams(query).has("wait")) await becomes(ready);
    return probe(ready(), "not yet a member of the group\n");
  }
  try {
    const { contentType, body } = inFormatFor(headers.accept ?? "", await metrics());
    return { status: 200, headers: { "Content-Type": contentType }, body };
  } catch (error) {
    onFault("internal", path, messageOf(error));
    return { status: 500, body: "a fault of tenure; see its log\n" };
  }
}

/** Not later: a pod that waits for its group for long is worth a warning. */
async function becomes(ready: () => boolean): Promise<void> {
  while (!ready() && process.uptime() * MS_PER_SECOND < READY_WAIT_MS) await delay(LOOK_EVERY_MS);
}

const PATHS: readonly string[] = ["/metrics", "/healthz", "/readyz"];

function probe(isWell: boolean, ill: string): Answer {
  return isWell ? { status: 200, body: "ok\n" } : { status: 503, body: ill };
}

/**
 * Scrapes that come together share one text: it is made after the last of them has come, and at most once in
 * SCRAPE_INTERVAL_MS. Rejects with what rendering throws.
 */
function shareText(metrics: Pick<Metrics, "render">): () => Promise<string> {
  let coming: Promise<string> | null = null;
  let nextMs = 0;
  const make = async (): Promise<string> => {
    await delay(Math.max(0, nextMs - performance.now()));
    coming = null;
    nextMs = performance.now() + SCRAPE_INTERVAL_MS;
    return metrics.render();
  };
  return () => (coming ??= make());
}
