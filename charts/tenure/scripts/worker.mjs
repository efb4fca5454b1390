/**
 * The example worker performs one step per second while its pod is the leader and the deadline has not passed. Each
 * step logs the fencing token. A real application would send the token with every write.
 * To write a poller of your own, copy the loop in docs/guides/leader-election.md#polling instead.
 */
import { setTimeout as delay } from "node:timers/promises";

const tenure = process.env.TENURE_URL ?? "http://127.0.0.1:4040";
const STEP_MS = 1_000;
const UNREACHABLE = { isLeader: false, name: null, reason: "unknown" };

const stop = new AbortController();
for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());

async function getLeader(query = "") {
  try {
    const response = await fetch(`${tenure}/leader${query}`, { signal: AbortSignal.timeout(5_000) });
    return await response.json();
  } catch {
    return UNREACHABLE;
  }
}

/** The fencing token of the most recent step. */
let lastToken = null;

/** Confirms that work has stopped, so that the next leader need not wait. 409 means there was nothing to release. */
async function resign() {
  const headers = { "Content-Type": "application/json" };
  const [body, signal] = [JSON.stringify({ token: lastToken }), AbortSignal.timeout(5_000)];
  await fetch(`${tenure}/resign`, { method: "POST", headers, body, signal }).catch(() => null);
}

let steps = 0;
let lastLogged = "";

function logChange(text) {
  if (text !== lastLogged) console.log(text);
  lastLogged = text;
}

while (!stop.signal.aborted) {
  const status = await getLeader();
  const leftMs = status.isLeader ? Number(BigInt(status.deadlineMonotonicNs) - process.hrtime.bigint()) / 1e6 : 0;
  if (leftMs > 0) {
    steps += 1;
    lastToken = status.token;
    logChange(`${status.self} holds the lock: step ${steps} with token ${status.token}, ${Math.floor(leftMs)} ms left`);
    await delay(STEP_MS);
  } else if (status.reason === "draining") {
    await resign(); // safe, because no step is in progress here
    await delay(100);
  } else if (status.index === undefined) {
    logChange("no response from the sidecar");
    await delay(100);
  } else {
    logChange(`${status.self} is on standby: ${status.name ?? "no pod"} holds the lock (${status.reason})`);
    // A long poll, which returns as soon as the state changes.
    await getLeader(`?index=${status.index}&wait=2s`);
  }
}
await resign();
console.log("stopped");
