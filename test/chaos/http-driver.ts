/**
 * Drives named locks and shares through the HTTP API. Unlike the TypeScript client, it works beside a sidecar whose
 * clock rate is faked, and it uses each grant up to the last deadline it received, even after a 503.
 */
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { machineMs } from "../../demo/machine-clock.ts";
import type { LockResponse, ShareResponse } from "../../src/features/locks/api.ts";
import type { GiveUp, GrantStatus, LockDriver, TryResult, Work } from "./lock-driver.ts";

const POLL_MS = 100;
const LONG_POLL_MS = 2_000;
/** Longer than the 2 s for which the sidecar may hold back a response while it waits for the leader. */
const RESPONSE_TIMEOUT_MS = 3_000;
/** A waiter that has timed out leaves its connection open for a while, as a connection pool does. */
const IDLE_CONNECTION_MS = 1_000;

/** Converts the time in a response to a deadline on the true clock. */
export type DeadlineOf = (
  response: Pick<LockResponse, "deadlineMonotonicNs" | "remainingMs">,
  sentMs: number,
) => number;

interface Reply<Body> {
  readonly body: Body;
  readonly sentMs: number;
}

export class HttpDriver implements LockDriver {
  readonly #agent = new Agent({ keepAlive: true });
  readonly #port: number;
  readonly #client: string;
  readonly #deadlineOf: DeadlineOf;

  constructor(port: number, client: string, deadlineOf: DeadlineOf) {
    this.#port = port;
    this.#client = client;
    this.#deadlineOf = deadlineOf;
  }

  async acquire(lock: string, work: Work, giveUp?: GiveUp): Promise<GiveUp["outcome"] | null> {
    const endMs = machineMs() + (giveUp?.afterMs ?? Number.POSITIVE_INFINITY);
    const disconnects = giveUp?.outcome === "disconnected";
    let index: number | null = null;
    for (let leftMs = endMs - machineMs(); leftMs > 0; leftMs = endMs - machineMs()) {
      const waitMs = Math.ceil(disconnects ? LONG_POLL_MS : Math.min(LONG_POLL_MS, leftMs));
      const timeoutMs = Math.min(waitMs + RESPONSE_TIMEOUT_MS, disconnects ? leftMs : Number.POSITIVE_INFINITY);
      const query: string = index === null ? "" : `&index=${index}&wait=${waitMs}ms`;
      const reply = await this.#requestLock(lock, query, timeoutMs);
      if (reply?.body.isLeader === true) {
        await this.#hold(lock, reply, work, 0);
        return null;
      }
      index = reply?.body.index ?? null;
      if (reply === null) await delay(POLL_MS);
    }
    setTimeout(() => this.#agent.destroy(), disconnects ? 0 : IDLE_CONNECTION_MS);
    return giveUp?.outcome ?? null;
  }

  async tryAcquire(lock: string, keepMs: number, work: Work): Promise<TryResult> {
    const keepUntilMs = machineMs() + keepMs;
    const reply = await this.#requestLock(lock, `&try=${Math.ceil(keepMs / 2)}ms`, keepMs + RESPONSE_TIMEOUT_MS);
    if (reply?.body.isLeader === true) {
      await this.#hold(lock, reply, work, keepUntilMs);
      return "acquired";
    }
    this.#agent.destroy();
    return reply !== null && (reply.body.name !== null || reply.body.reason === "kept") ? "refused" : "unknown";
  }

  async share(set: string, partitions: number, work: Work): Promise<void> {
    /** The latest grant of each partition. It stays after its release, because a response in flight may list it. */
    const grants = new Map<string, { token: number; untilMs: number; wanted: boolean; isFinished: boolean }>();
    const path = `/shares/${encodeURIComponent(set)}?client=${this.#client}`;
    for (; ; await delay(POLL_MS)) {
      const reply = await this.#request<ShareResponse>("PUT", path, RESPONSE_TIMEOUT_MS, { of: partitions });
      if (reply === null) continue;
      if (reply.body.reason === "draining") for (const grant of grants.values()) grant.wanted = true;
      for (const { name: lock, token, wanted } of reply.body.locks) {
        const untilMs = this.#deadlineOf(reply.body, reply.sentMs);
        const known = grants.get(lock);
        if (known?.token === token) {
          Object.assign(known, { untilMs: Math.max(known.untilMs, untilMs), wanted });
          if (known.isFinished) await this.#release(lock, token, 0);
          continue;
        }
        const grant = { token, untilMs, wanted, isFinished: false };
        grants.set(lock, grant);
        void work({ lock, token, client: this.#client, status: () => Promise.resolve(grant) }).then(() => {
          grant.isFinished = true;
          return this.#release(lock, token, 0);
        });
      }
    }
  }

  /** Renews the lock whenever `work` checks its status, and releases it afterwards. */
  async #hold(lock: string, first: Reply<LockResponse>, work: Work, keepUntilMs: number): Promise<void> {
    const { token } = first.body;
    if (token === null) throw new Error(`the sidecar granted "${lock}" without a token`);
    let untilMs = this.#deadlineOf(first.body, first.sentMs);
    const status = async (): Promise<GrantStatus> => {
      const reply = await this.#requestLock(lock, "", Math.max(POLL_MS, untilMs - machineMs()));
      if (reply?.body.token === token) untilMs = Math.max(untilMs, this.#deadlineOf(reply.body, reply.sentMs));
      return { untilMs, wanted: reply?.body.reason === "draining" };
    };
    await work({ lock, token, client: this.#client, status });
    await this.#release(lock, token, keepUntilMs - machineMs());
    this.#agent.destroy();
  }

  /** If the release fails, the lock expires. */
  async #release(lock: string, token: number, keepMs: number): Promise<void> {
    const body = keepMs > 0 ? { token, keepMs: Math.ceil(keepMs) } : { token };
    const path = `/locks/${encodeURIComponent(lock)}/resign?client=${this.#client}`;
    await this.#request("POST", path, RESPONSE_TIMEOUT_MS, body);
  }

  #requestLock(lock: string, query: string, timeoutMs: number): Promise<Reply<LockResponse> | null> {
    return this.#request("PUT", `/locks/${encodeURIComponent(lock)}/leader?client=${this.#client}${query}`, timeoutMs);
  }

  /** Resolves with null if the sidecar is unreachable or too slow. Throws if it rejects the request. */
  async #request<Body>(method: string, path: string, timeoutMs: number, sent?: object): Promise<Reply<Body> | null> {
    const sentMs = machineMs();
    const headers = { "Content-Type": "application/json" };
    const outgoing = request({ host: "127.0.0.1", port: this.#port, method, path, headers, agent: this.#agent });
    const timer = setTimeout(() => outgoing.destroy(new Error("timeout")), timeoutMs);
    let response: IncomingMessage;
    let body: Body & { readonly error?: { readonly code: string } };
    try {
      outgoing.on("error", () => undefined).end(sent === undefined ? undefined : JSON.stringify(sent));
      [response] = (await once(outgoing, "response")) as [IncomingMessage];
      body = (await json(response)) as typeof body;
    } catch {
      return null;
    } finally {
      clearTimeout(timer);
    }
    if (body.error === undefined) return { body, sentMs };
    // A lock may expire before its release arrives.
    if (body.error.code === "not_holder") return null;
    throw new Error(`${method} ${path} failed with status ${response.statusCode}: ${JSON.stringify(body)}`);
  }
}
