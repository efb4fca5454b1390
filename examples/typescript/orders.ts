/**
 * A web service that handles one request per order at a time, across all replicas: `POST /orders/7`.
 *
 * STORE_URL is the address of a store that checks fencing tokens.
 */
import { createServer, type ServerResponse } from "node:http";
// In your project: import { LockTimeoutError, withLock } from "tenure-client";
import { LockTimeoutError, type Step, withLock } from "../../clients/typescript/src/index.ts";

const { STORE_URL: store = "http://127.0.0.1:8080/", PORT: port = "3000" } = process.env;

async function save(order: string, { token, signal }: Step): Promise<void> {
  const headers = { "Fencing-Token": String(token) };
  const response = await fetch(new URL(order, store), { method: "PUT", headers, body: "paid", signal });
  if (!response.ok) throw new Error(await response.text());
}

async function pay(order: string, response: ServerResponse): Promise<void> {
  try {
    await withLock(order, (hold) => hold.step((step) => save(order, step)), { timeoutMs: 10_000 });
    response.writeHead(204).end();
  } catch (error) {
    // After a timeout the function has not run, so the caller can safely retry.
    response.writeHead(error instanceof LockTimeoutError ? 503 : 500).end(`${String(error)}\n`);
  }
}

createServer(({ method, url = "" }, response) => {
  if (method === "POST" && /^\/orders\/\d{1,18}$/u.test(url)) void pay(url.slice(1), response);
  else response.writeHead(404).end();
}).listen(Number(port));
