/**
 * The application beside each sidecar. It polls `/leader`, and reports its claims and stops to the journal. Times are
 * in ms on CLOCK_MONOTONIC, which all nodes of the test cluster share.
 */
import { createSocket } from "node:dgram";
import { appendFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";

const { POD: name, JOURNAL: journal, LOCK = "http://127.0.0.1:4040" } = process.env;
const POLL_MS = 100;
const socket = createSocket("udp4");
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

async function sendReport(report) {
  const line = JSON.stringify({ name, ...report });
  console.log(line);
  // An asynchronous append could let a stop overtake the claim before it.
  if (journal.startsWith("/")) appendFileSync(journal, `${line}\n`);
  else await new Promise((resolve) => socket.send(line, 9999, journal, resolve));
}

/** `fetch` would take several times as much CPU time, in every pod. */
const call = (method, path) =>
  new Promise((resolve, reject) => {
    request(`${LOCK}${path}`, { method, signal: AbortSignal.timeout(1_000) }, (response) => resolve(json(response)))
      .on("error", reject)
      .end();
  });

let token = null;
let reportedUntilMs = 0;

/** Reports that the current token will not be used again, then resigns. */
async function stop() {
  if (token !== null) await sendReport({ report: "stop", token, atMs: nowMs() });
  await call("POST", "/resign").catch(() => null);
}

const stopping = new AbortController();
process.once("SIGTERM", () => {
  stopping.abort();
  void stop().then(() => process.exit());
});

// The backend of the leader Service.
createServer((_, response) => response.end(name)).listen(8080);

while (!stopping.signal.aborted) {
  const response = await call("GET", "/leader").catch(() => ({ isLeader: false }));
  if (stopping.signal.aborted) break;
  const untilMs = response.isLeader ? Number(response.deadlineMonotonicNs) / 1e6 : 0;
  const fromMs = nowMs();
  if (untilMs > fromMs && untilMs > reportedUntilMs) {
    ({ token } = response);
    await sendReport({ report: "claim", token, fromMs, untilMs });
    reportedUntilMs = untilMs;
  }
  if (response.reason === "draining") await stop();
  await delay(POLL_MS);
}
