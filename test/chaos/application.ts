/**
 * The application that runs beside each sidecar and follows the documented client protocol.
 *
 * It polls `/leader` and treats a grant as valid until `deadlineMonotonicNs`. On a pod with a faked clock, it instead
 * counts `remainingMs` from the start of the request, at that clock's rate (RATE). While its claim is valid, it writes
 * to the ledger, and it reports the claim no later than the first write. After each tenure it sends one more write with
 * the old token, which the ledger must reject if it has seen a newer token.
 *
 * Unless PARTITIONS is 0, the same process also runs the named-lock workload (workload.ts), so that every application
 * fault affects both.
 */
import { Agent, request } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { machineMs } from "../../demo/machine-clock.ts";
import { Link } from "../support/link.ts";
import type { Leader } from "../support/sidecar.ts";
import { recordStop, scheduleStaleWrite, sendReport, sendWrite } from "./application-channel.ts";
import type { ApplicationCommand } from "./application-protocol.ts";
import { Workload } from "./workload.ts";

const POLL_MS = 12;
const WRITE_MS = 30;
const NS_PER_MS = 1_000_000;
/** Converting a deadline from integer ns to floating-point ms introduces an error smaller than this. */
const ROUNDING_MS = 0.001;

interface ActiveClaim {
  readonly token: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

const { RATE = "", LEASE_MS = "", PARTITIONS = "0" } = process.env;
/** Null if the sidecar uses the machine's real clock. */
const rate = RATE === "" ? null : Number(RATE);
const agent = new Agent({ keepAlive: true, maxSockets: 2 });
/** The TypeScript client needs a fixed address, but the sidecar listens on a new port after each restart. */
const relay = await Link.open();

let port: number | null = null;
let claim: ActiveClaim | null = null;
let last = "";
/** Responses to requests that were sent before this time are stale. */
let ignoreBeforeMs = 0;
/** The highest token that this process has held, has stopped using, and has released with status 200, respectively. */
let heldToken = 0;
let stoppedToken = 0;
let releasedToken = 0;

interface HttpResult {
  readonly status: number;
  readonly text: string;
}

function http(method: string, path: string): Promise<HttpResult> {
  return new Promise((resolve, reject) => {
    if (port === null) return reject(new Error("the sidecar is down"));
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
    const sentAtMs = machineMs();
    try {
      const { status, text } = await http("GET", "/leader");
      // The lock API guarantees this shape. A missing field is treated as "not the leader".
      onResponse(status, JSON.parse(text) as Leader, sentAtMs);
    } catch {
      endClaim();
      reportResponse(0, "", null);
    }
    await delay(POLL_MS);
  }
}

function onResponse(status: number, response: Leader, sentAtMs: number): void {
  const { isLeader, token, remainingMs, reason, name } = response;
  reportResponse(status, reason, name);
  if ((status === 200) !== isLeader)
    sendReport({ report: "violation", text: `status ${status} with isLeader ${isLeader}` });
  if (sentAtMs < ignoreBeforeMs) return;
  if (status !== 200 || token === null) {
    endClaim();
    if (reason === "draining" && heldToken > stoppedToken) void resign(heldToken);
    return;
  }
  if (token <= releasedToken)
    sendReport({ report: "violation", text: `token ${token} was released and is claimed again` });
  if (token <= stoppedToken) return;
  const untilMs = deadlineOf(response, sentAtMs);
  // The sidecar reads its clock after the request was sent, so a valid deadline cannot precede the request.
  if (rate === null && untilMs < sentAtMs - ROUNDING_MS) {
    const overMs = (sentAtMs - untilMs).toFixed(3);
    sendReport({
      report: "violation",
      text: `status 200 for a request sent ${overMs} ms after the returned deadline (token ${token})`,
    });
  }
  if (remainingMs < 0) sendReport({ report: "violation", text: `200 with ${remainingMs} ms remaining` });
  const nowMs = machineMs();
  if (nowMs >= untilMs) return;
  const renewed = claim !== null && claim.token === token ? claim : null;
  if (renewed !== null && untilMs <= renewed.untilMs) return;
  if (renewed === null) endClaim();
  claim = { token, fromMs: renewed?.fromMs ?? nowMs, untilMs };
  heldToken = token;
  sendReport({ report: "claim", ...claim });
}

/** Converts the deadline that this pod's application would compute to the real clock. */
function deadlineOf(
  { deadlineMonotonicNs, remainingMs }: Pick<Leader, "deadlineMonotonicNs" | "remainingMs">,
  sentAtMs: number,
): number {
  if (rate === null && deadlineMonotonicNs !== null) return Number(deadlineMonotonicNs) / NS_PER_MS;
  return sentAtMs + remainingMs / (rate ?? 1);
}

function reportResponse(status: number, reason: string, holder: string | null): void {
  const text = `${status} ${reason} ${holder}`;
  if (text === last) return;
  last = text;
  sendReport({ report: "response", atMs: machineMs(), status, reason, holder });
}

function endClaim(): void {
  if (claim === null) return;
  scheduleStaleWrite({ token: claim.token, untilMs: claim.untilMs });
  claim = null;
}

/** Writes periodically, checking the deadline immediately before each write. */
async function act(): Promise<void> {
  for (;;) {
    if (claim !== null && machineMs() >= claim.untilMs) endClaim();
    if (claim !== null) sendWrite({ token: claim.token, untilMs: claim.untilMs });
    await delay(WRITE_MS);
  }
}

/** The order matters: end the claim, wait until the test bed has recorded that, and only then resign. */
async function resign(token: number): Promise<void> {
  ignoreBeforeMs = Number.POSITIVE_INFINITY;
  if (token === 0) await recordStop({ token: null, atMs: machineMs() });
  if (token > stoppedToken) {
    stoppedToken = token;
    endClaim();
    await recordStop({ token, atMs: machineMs() });
  }
  let status = 0;
  try {
    ({ status } = await http("POST", "/resign"));
  } catch {
    // The sidecar is down, which is reported as status 0.
  }
  ignoreBeforeMs = machineMs();
  if (status === 200) releasedToken = stoppedToken;
  sendReport({ report: "resigned", status });
}

const partitions = Number(PARTITIONS);
const workload = new Workload({
  port: relay.port,
  leaseMs: Number(LEASE_MS),
  partitions,
  rate,
  deadlineOf,
});

async function burst({ id, size, holdMs }: ApplicationCommand & { readonly command: "burst" }): Promise<void> {
  await workload.burst(size, holdMs);
  sendReport({ report: "burst-ended", id });
}

process.on("message", (command: ApplicationCommand) => {
  if (command.command === "resign") void resign(claim?.token ?? 0);
  if (command.command === "burst") void burst(command);
  if (command.command !== "set-port") return;
  ({ port } = command);
  relay.target = port === null ? null : { host: "127.0.0.1", port };
});
// Exit when the test bed is gone.
process.on("disconnect", () => process.exit(0));

await Promise.all([poll(), act(), ...(partitions > 0 ? [workload.run()] : [])]);
