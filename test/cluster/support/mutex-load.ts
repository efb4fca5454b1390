/**
 * Acquires a lock that all pods share and a lock of its own, up to four times a second, and reports the outcomes to the
 * journal. With the argument `lead`, it also campaigns for leadership. shop.ts bundles it with the client library.
 */
import { createSocket } from "node:dgram";
import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { elect, withLock } from "../../../clients/typescript/src/index.ts";

const { JOURNAL: journal = "", TIMEOUT_MS: timeout = "" } = process.env;
const PAUSE_MS = 250;
const HOLD_MS = 5;
const name = hostname();
const socket = createSocket("udp4");
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** Times are in ms on CLOCK_MONOTONIC, which all nodes of the test cluster share. */
export type MutexCall = { readonly name: string; readonly lock: string; readonly calledMs: number } & (
  | { readonly token: number; readonly fromMs: number; readonly untilMs: number }
  | { readonly error: string }
);

async function call(lock: string): Promise<MutexCall> {
  const start = { name, lock, calledMs: nowMs() };
  try {
    return await withLock(
      lock,
      async ({ token }) => {
        const fromMs = nowMs();
        await delay(HOLD_MS);
        return { ...start, token, fromMs, untilMs: nowMs() };
      },
      { timeoutMs: Number(timeout) },
    );
  } catch (error) {
    return { ...start, error: String(error) };
  }
}

function report(record: object): Promise<unknown> {
  return new Promise((resolve) => socket.send(JSON.stringify(record), 9999, journal, resolve));
}

const stopping = new AbortController();
process.once("SIGTERM", () => stopping.abort());
const election = process.argv.includes("lead")
  ? elect({ onElected: ({ token }) => report({ name, elected: token, atMs: nowMs() }) })
  : null;
while (!stopping.signal.aborted) {
  for (const lock of ["orders/42", `pods/${name}`]) await report(await call(lock));
  await delay(PAUSE_MS);
}
await election?.close();
socket.close();
