/** The application's end of the IPC channel to the test bed, and its writes to the fenced store. */
import { machineMs } from "../../demo/machine-clock.ts";
import type { ApplicationCommand, Report } from "./application-protocol.ts";

/** A short delay tests the fence while the successor is starting, a long one when it is well under way. */
const MAX_LATENESS_MS = 2_500;

type Stop = Extract<Report, { readonly report: "stop" }>;
type Write = Omit<Extract<Report, { readonly report: "write" }>, "report" | "decidedAtMs" | "late">;

/** The channel is ordered, so acknowledgements arrive in the order of the stop reports. */
const pendingStops: (() => void)[] = [];

process.on("message", ({ command }: ApplicationCommand) => {
  if (command === "stop-recorded") pendingStops.shift()?.();
});

export function sendReport(report: Report): void {
  if (process.connected) process.send?.(report);
}

/**
 * Resolves when the test bed has recorded the stop, and with it every earlier write. Release the lock only after that:
 * each application has its own pipe, so the successor's reports could otherwise arrive first and look like an overlap.
 */
export function recordStop(stop: Omit<Stop, "report">): Promise<void> {
  return new Promise((resolve) => {
    pendingStops.push(resolve);
    sendReport({ report: "stop", ...stop });
  });
}

export function sendWrite(write: Write, late = false): void {
  sendReport({ report: "write", ...write, decidedAtMs: machineMs(), late });
}

/** Sends one more write after a claim has ended. The store must reject it if it has seen a newer token by then. */
export function scheduleStaleWrite(write: Write): void {
  setTimeout(() => sendWrite(write, true), Math.random() * MAX_LATENESS_MS);
}
