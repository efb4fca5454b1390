/**
 * The demo's application, which runs once in each pod. Like a user's program, it imports no sidecar code.
 *
 * The worker polls `/leader` every 20 ms and writes to the ledger while it holds the lock. It checks its deadline
 * before each write. After it resigns, it ignores responses to requests that it sent earlier.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { WriteAttempt } from "./history.ts";
import { machineMs } from "./machine-clock.ts";
import type { WorkerCommand, WorkerReport, StopReason } from "./worker-protocol.ts";

const POLL_INTERVAL_MS = 20;
const WRITE_INTERVAL_MS = 20;
/** Longer than any lease in the demo, so that the deadline, not this timeout, stops the worker of a paused sidecar. */
const RESPONSE_TIMEOUT_MS = 30_000;

interface Lease {
  readonly token: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The fields of the `/leader` response that the worker uses. */
interface LeaderResponse {
  readonly isLeader: boolean;
  readonly token: number | null;
  readonly remainingMs: number;
  readonly reason: string;
}

const { NAME: name = "", LOCK_API: lockApi = "", LEDGER: ledger = "" } = process.env;

let lease: Lease | null = null;
/** Responses to requests sent before this instant are obsolete. */
let ignoreBeforeMs = 0;
/** Whether the worker has confirmed the current drain. */
let isDrainConfirmed = false;
let write: Promise<void> = Promise.resolve();
let freezeBeforeNextWrite = false;

function sendReport(report: WorkerReport): Promise<void> {
  return new Promise((resolve) => {
    if (process.send === undefined) resolve();
    else process.send(report, () => resolve());
  });
}

async function post(url: string, body: object): Promise<number> {
  const response = await fetch(url, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  await response.arrayBuffer();
  return response.status;
}

function stop(reason: StopReason): void {
  if (lease === null) return;
  void sendReport({ report: "stopped", token: lease.token, reason });
  lease = null;
}

async function pollLoop(): Promise<void> {
  for (;;) {
    const requestedAtMs = machineMs();
    try {
      const response = await fetch(`${lockApi}/leader`, { signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS) });
      // The response is not validated, because a missing field is treated as "not the leader".
      applyResponse((await response.json()) as LeaderResponse, requestedAtMs);
    } catch {
      stop("unreachable");
    }
    await delay(POLL_INTERVAL_MS);
  }
}

function applyResponse(response: LeaderResponse, requestedAtMs: number): void {
  if (requestedAtMs < ignoreBeforeMs) return;
  if (response.isLeader && response.token !== null) {
    const isNewToken = lease?.token !== response.token;
    // A slow response must not shorten the deadline that an earlier response granted.
    const previousDeadlineMs = lease === null || isNewToken ? 0 : lease.untilMs;
    const untilMs = Math.max(previousDeadlineMs, requestedAtMs + response.remainingMs);
    lease = { token: response.token, fromMs: machineMs(), untilMs };
    isDrainConfirmed = false;
    if (isNewToken) void sendReport({ report: "started", token: response.token });
  } else if (response.reason === "draining" && !isDrainConfirmed) {
    isDrainConfirmed = true;
    void handOver(null, "draining");
  } else {
    stop("notLeader");
  }
}

async function writeLoop(): Promise<void> {
  for (;;) {
    const decidedAtMs = machineMs();
    if (lease !== null && decidedAtMs >= lease.untilMs) stop("deadline");
    if (lease !== null) {
      write = append({ worker: name, decidedAtMs, ...lease });
      await write;
    }
    await delay(WRITE_INTERVAL_MS);
  }
}

/** The caller has checked the deadline. If the write is delayed after that check, only fencing can reject it. */
async function append(attempt: WriteAttempt): Promise<void> {
  if (freezeBeforeNextWrite) {
    freezeBeforeNextWrite = false;
    await sendReport({ report: "frozen", token: attempt.token });
    process.kill(process.pid, "SIGSTOP");
  }
  try {
    const status = await post(`${ledger}/entries`, attempt);
    if (status === 409 && lease?.token === attempt.token) stop("rejected");
  } catch {
    // The ledger is unreachable only when the demo is exiting.
  }
}

/** The order matters: stop starting writes, wait for the write in flight, report the stop, and only then resign. */
async function handOver(to: string | null, reason: "handover" | "draining"): Promise<void> {
  const token = lease?.token;
  stop(reason);
  ignoreBeforeMs = Number.POSITIVE_INFINITY;
  let status = 0;
  try {
    await write;
    if (token !== undefined) await post(`${ledger}/stops`, { worker: name, token, atMs: machineMs() });
    status = await post(`${lockApi}/resign`, { token, to });
  } catch {
    // The status stays 0, which reports that the sidecar is unreachable and the lock is lost.
  }
  ignoreBeforeMs = machineMs();
  await sendReport({ report: "handedOver", status });
}

process.on("message", (command: WorkerCommand) => {
  if (command.command === "freeze") freezeBeforeNextWrite = true;
  else void handOver(command.to, "handover");
});
// Exit together with the demo.
process.on("disconnect", () => process.exit(0));

await Promise.all([pollLoop(), writeLoop()]);
