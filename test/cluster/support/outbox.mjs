/**
 * An outbox relay without a key that would hide a duplicate. It reads the last row in DATA, and appends the next one
 * a little later. LOCKS lists what it must hold for that: `old`, a directory that stands in for an advisory lock, and
 * `tenure`. With neither, it does no work.
 */
import { randomUUID } from "node:crypto";
import { appendFileSync, mkdirSync, readFileSync, rmdirSync } from "node:fs";
import { createServer, get } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";

const { HOSTNAME: name, DATA: data, LOCKS: locks = "" } = process.env;
const ROWS = `${data}/rows`;
const OLD_LOCK = `${data}/lock`;
const STEP_MS = 100;
/** A row is written well before the deadline. */
const MARGIN_MS = 800;
const url = `http://127.0.0.1:4040/leader?client=${randomUUID()}`;

async function leads() {
  const response = new Promise((resolve, reject) => {
    get(url, { signal: AbortSignal.timeout(STEP_MS * 3) }, (body) => resolve(json(body))).on("error", reject);
  });
  const { isLeader, remainingMs } = await response.catch(() => ({ isLeader: false }));
  return isLeader && remainingMs > MARGIN_MS;
}

function acquireOldLock() {
  try {
    mkdirSync(OLD_LOCK);
    return true;
  } catch {
    return false;
  }
}

async function step() {
  if (locks.includes("tenure") && !(await leads())) return;
  if (locks.includes("old") && !acquireOldLock()) return;
  const { row } = JSON.parse(readFileSync(ROWS, "utf8").trimEnd().split("\n").at(-1) || '{"row":0}');
  await delay(STEP_MS);
  appendFileSync(ROWS, `${JSON.stringify({ row: row + 1, name, locks })}\n`);
  if (locks.includes("old")) rmdirSync(OLD_LOCK);
}

const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());
createServer((_, response) => response.end()).listen(8080);
while (!stop.signal.aborted) {
  if (locks !== "") await step();
  await delay(STEP_MS);
}
process.exit();
