/**
 * A worker that appends a row to the file JOURNAL for each task. Its arguments are its name, its release and the
 * duration of its last task, which begins with SIGTERM. A release named `closed` never opens its port, and one named
 * `crash` exits after its first task. Times are in ms on CLOCK_MONOTONIC.
 */
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout as delay } from "node:timers/promises";

const { HOSTNAME: name, JOURNAL: journal, TENURE_TOKEN: token } = process.env;
const [worker, release, lastTaskMs = "0"] = process.argv.slice(2);
const TASK_MS = 250;
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

async function runTask(durationMs) {
  const fromMs = nowMs();
  await delay(durationMs);
  const row = { worker, release, name, token: Number(token), fromMs, untilMs: nowMs() };
  appendFileSync(journal, `${JSON.stringify(row)}\n`);
}

const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());
if (release !== "closed") createServer((_, response) => response.end()).listen(8080);

while (!stop.signal.aborted) {
  await runTask(TASK_MS);
  if (release === "crash") process.exit(1);
}
await runTask(Number(lastTaskMs));
process.exit();
