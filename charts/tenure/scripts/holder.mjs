/**
 * The `helm test` check, which scrapes the metrics of every pod in the group. It exits with status 0 once all pods
 * respond and exactly one is the leader, or with status 1 if that does not happen before the deadline.
 */
import { lookup } from "node:dns/promises";
import { isIPv6 } from "node:net";
import { Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";

const { SERVICE = "", PORT = "9464", DEADLINE_SECONDS = "60" } = process.env;
const SCRAPE_TIMEOUT_MS = 2_000;
const RETRY_DELAY_MS = 1_000;
/** Scraping 1,000 pods at once would exceed the timeout and the pod's memory. */
const CONCURRENCY = 16;

function valueOf(metrics, name) {
  const value = new RegExp(String.raw`^${name}(?:\{[^}]*\})? (\S+)$`, "m").exec(metrics)?.[1];
  return value === undefined ? null : Number(value);
}

async function scrape(address) {
  const host = isIPv6(address) ? `[${address}]` : address;
  try {
    const response = await fetch(`http://${host}:${PORT}/metrics`, { signal: AbortSignal.timeout(SCRAPE_TIMEOUT_MS) });
    const metrics = await response.text();
    const holds = valueOf(metrics, "tenure_is_leader");
    return {
      address,
      holds,
      token: valueOf(metrics, "tenure_fencing_token"),
      isOutside: valueOf(metrics, "tenure_waiting_outside") === 1,
      idleSeconds: valueOf(metrics, "tenure_application_silent_seconds"),
      failure: holds === null ? "no metric" : "",
    };
  } catch (error) {
    return { address, holds: null, token: null, failure: error.cause?.code ?? error.name };
  }
}

async function scrapeAll() {
  try {
    const found = await lookup(SERVICE, { all: true });
    const addresses = Readable.from(new Set(found.map(({ address }) => address)));
    return await addresses.map((address) => scrape(address), { concurrency: CONCURRENCY }).toArray();
  } catch (error) {
    console.log(`${SERVICE}: ${error.code ?? error.message}`);
    return [];
  }
}

/** Before the first poll, the metric counts from the start of the sidecar. */
function formatPolling(idleSeconds) {
  if (idleSeconds === null || idleSeconds < 1) return "";
  return `; no poll from its application for ${Math.round(idleSeconds)} s`;
}

function formatResult({ address, holds, token, isOutside, idleSeconds, failure }) {
  if (holds === null) return `  ${address}  no response (${failure})`;
  const standby = isOutside ? "waiting outside the group" : "standby";
  return `  ${address}  ${holds === 1 ? `leader, token ${token}` : standby}${formatPolling(idleSeconds)}`;
}

const deadlineMs = performance.now() + Number(DEADLINE_SECONDS) * 1_000;
for (;;) {
  const results = await scrapeAll();
  const responded = results.filter(({ holds }) => holds !== null).length;
  const holders = results.filter(({ holds }) => holds === 1).length;
  for (const result of results) console.log(formatResult(result));
  console.log(`leaders: ${holders} of ${responded} responding pods`);
  // Scrapes on both sides of a handover can show two leaders or none, so retry until the deadline.
  if (responded === results.length && holders === 1) break;
  if (performance.now() > deadlineMs) {
    console.log(`timed out after ${DEADLINE_SECONDS} s: expected all pods to respond, and exactly one leader`);
    process.exit(1);
  }
  await delay(RETRY_DELAY_MS);
}
