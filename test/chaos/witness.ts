/**
 * A witness: the application beside a sidecar, written as the docs advise. One process runs in each pod.
 *
 * It asks `/leader` all the time and believes the answer up to `deadlineMonotonicNs`. On a pod with a faked clock it
 * uses `remainingMs` from the start of the question instead, at the rate of that clock (RATE). While it believes, it
 * writes to the ledger, and reports a claim no later than its first write. After each tenure it sends one more write
 * with the old token, which must be refused once a newer one was used.
 *
 * Unless PARTITIONS is 0, the same process also runs the named-lock workload (workload.ts), so that every fault of the
 * application affects both.
 */
import { Agent, request } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { machineMs } from "../../demo/machine-clock.ts";
import { Link } from "../support/link.ts";
import type { Leader } from "../support/sidecar.ts";
import { recordStop, scheduleStaleWrite, sendReport, sendWrite } from "./witness-channel.ts";
import type { Order } from "./witness-talk.ts";
import { Workload } from "./workload.ts";

const POLL_MS = 12;
const WRITE_MS = 30;
const NS_PER_MS = 1_000_000;
/** Deadlines come in whole ns and go through a double of ms: less than this is rounding. */
const ROUNDING_MS = 0.001;

interface Belief {
  readonly token: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

const { RATE = "", LEASE_MS = "", PARTITIONS = "0" } = process.env;
/** Empty: the sidecar's clock is the machine's. */
const rate = RATE === "" ? null : Number(RATE);
const agent = new Agent({ keepAlive: true, maxSockets: 2 });
/** The TypeScript client needs a fixed address, but the sidecar listens on a new port after each restart. */
const relay = await Link.open();

let port: number | null = null;
let belief: Belief | null = null;
let last = "";
/** Answers to questions asked before this instant are out of date. */
let ignoreBeforeMs = 0;
/** The newest token that was believed, that was stopped, and that the sidecar has taken back with a 200. */
let heldToken = 0;
let stoppedToken = 0;
let releasedToken = 0;

interface Answer {
  readonly status: number;
  readonly text: string;
}

function http(method: string, path: string): Promise<Answer> {
  return new Promise((resolve, reject) => {
    if (port === null) return reject(new Error("the sidecar is not there"));
    const sent = request({ host: "127.0.0.1", port, method, path, agent }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
      response.once("error", reject);
      response.once("end", () => resolve({ status: response.statusCode ?? 0, text }));
    });
    sent.once("error", reject);
    sent.end(method === "POST" ? "{}" : undefined);
  });
}

async function poll(): Promise<void> {
  for (;;) {
    const askedAtMs = machineMs();
    try {
      const { status, text } = await http("GET", "/leader");
      // The lock API's contract; a field that is missing compares as "not the leader".
      obey(status, JSON.parse(text) as Leader, askedAtMs);
    } catch {
      unbelieve();
      note(0, "", null);
    }
    await delay(POLL_MS);
  }
}

function obey(status: number, answer: Leader, askedAtMs: number): void {
  const { isLeader, token, remainingMs, reason, name } = answer;
  note(status, reason, name);
  if ((status === 200) !== isLeader)
    sendReport({ report: "broken", text: `status ${status} with isLeader ${isLeader}` });
  if (askedAtMs < ignoreBeforeMs) return;
  if (status !== 200 || token === null) {
    unbelieve();
    if (reason === "draining" && heldToken > stoppedToken) void resign(heldToken);
    return;
  }
  if (token <= releasedToken)
    sendReport({ report: "broken", text: `token ${token} was released and is claimed again` });
  if (token <= stoppedToken) return;
  const untilMs = deadlineOf(answer, askedAtMs);
  // The sidecar looked at its clock after it was asked.
  if (rate === null && untilMs < askedAtMs - ROUNDING_MS) {
    const overMs = (askedAtMs - untilMs).toFixed(3);
    sendReport({
      report: "broken",
      text: `200 to a question asked ${overMs} ms after its own deadline (token ${token})`,
    });
  }
  if (remainingMs < 0) sendReport({ report: "broken", text: `200 with ${remainingMs} ms remaining` });
  const nowMs = machineMs();
  if (nowMs >= untilMs) return;
  const renewed = belief !== null && belief.token === token ? belief : null;
  if (renewed !== null && untilMs <= renewed.untilMs) return;
  if (renewed === null) unbelieve();
  belief = { token, fromMs: renewed?.fromMs ?? nowMs, untilMs };
  heldToken = token;
  sendReport({ report: "claim", ...belief });
}

/** The deadline that the application of this pod believes, on the true clock. */
function deadlineOf(
  { deadlineMonotonicNs, remainingMs }: Pick<Leader, "deadlineMonotonicNs" | "remainingMs">,
  askedAtMs: number,
): number {
  if (rate === null && deadlineMonotonicNs !== null) return Number(deadlineMonotonicNs) / NS_PER_MS;
  return askedAtMs + remainingMs / (rate ?? 1);
}

function note(status: number, reason: string, holder: string | null): void {
  const text = `${status} ${reason} ${holder}`;
  if (text === last) return;
  last = text;
  sendReport({ report: "answer", atMs: machineMs(), status, reason, holder });
}

function unbelieve(): void {
  if (belief === null) return;
  scheduleStaleWrite({ token: belief.token, untilMs: belief.untilMs });
  belief = null;
}

/** The lease is looked at right before every write. */
async function act(): Promise<void> {
  for (;;) {
    if (belief !== null && machineMs() >= belief.untilMs) unbelieve();
    if (belief !== null) sendWrite({ token: belief.token, untilMs: belief.untilMs });
    await delay(WRITE_MS);
  }
}

/** The order matters: the belief ends, the end is on record, and only then the sidecar hears of it. */
async function resign(token: number): Promise<void> {
  ignoreBeforeMs = Number.POSITIVE_INFINITY;
  if (token === 0) await recordStop({ token: null, atMs: machineMs() });
  if (token > stoppedToken) {
    stoppedToken = token;
    unbelieve();
    await recordStop({ token, atMs: machineMs() });
  }
  let status = 0;
  try {
    ({ status } = await http("POST", "/resign"));
  } catch {
    // Status 0 says it: the sidecar is gone, and with it the lock.
  }
  ignoreBeforeMs = machineMs();
  if (status === 200) releasedToken = stoppedToken;
  sendReport({ report: "resigned", status });
}

process.on("message", (order: Order) => {
  if (order.order === "resign") void resign(belief?.token ?? 0);
  if (order.order !== "ask") return;
  ({ port } = order);
  relay.target = port === null ? null : { host: "127.0.0.1", port };
});
// Without the test-bed there is nobody to tell.
process.on("disconnect", () => process.exit(0));

const partitions = Number(PARTITIONS);
const workload = new Workload({
  port: relay.port,
  leaseMs: Number(LEASE_MS),
  partitions,
  sharesClock: rate === null,
  deadlineOf,
});
await Promise.all([poll(), act(), ...(partitions > 0 ? [workload.run()] : [])]);
