/**
 * An application that does only what the README describes: it polls POLL_URL twice per second, works until its
 * deadline, and never resigns. Without POLL_URL, it stays ready but never polls. It exits STOP_MS after SIGTERM.
 * Times are in ms on CLOCK_MONOTONIC.
 */
import { randomUUID } from "node:crypto";
import { appendFileSync } from "node:fs";
import { createServer, get } from "node:http";
import { json } from "node:stream/consumers";

const { HOSTNAME: name, JOURNAL: journal, POLL_URL: template, STOP_MS: stopMs = "0" } = process.env;
const POLL_MS = 500;
const STEP_MS = 100;
const url = template?.replace("$ID", randomUUID());
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;
const record = (fields) => appendFileSync(journal, `${JSON.stringify({ name, ...fields })}\n`);

let untilMs = 0;

/** `fetch` would take several times as much CPU time, in every pod. */
const request = () =>
  new Promise((resolve, reject) => {
    get(url, { signal: AbortSignal.timeout(1_000) }, (response) => resolve(json(response))).on("error", reject);
  });

async function poll() {
  const sentMs = nowMs();
  const { isLeader, remainingMs, token } = await request().catch(() => ({ isLeader: false }));
  const fromMs = nowMs();
  untilMs = isLeader ? sentMs + remainingMs : 0;
  if (fromMs < untilMs) record({ report: "claim", token, fromMs, untilMs });
  setTimeout(() => void poll(), sentMs + POLL_MS - fromMs);
}

process.once("SIGTERM", () => setTimeout(() => process.exit(), Number(stopMs)));
// The second port is that of OpenTelemetry's exporter, which the sidecar must leave free.
for (const port of [8080, 9464]) createServer((_, response) => response.end()).listen(port);
record({ startedMs: nowMs() });
setInterval(() => {
  const stepMs = nowMs();
  if (stepMs < untilMs) record({ stepMs });
}, STEP_MS);
if (url !== undefined) await poll();
