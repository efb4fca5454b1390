/** Translates the sidecars' log events into messages for the demo's journal. */
import type { LogLine } from "../test/support/sidecar.ts";

/** Returns the message for a log line of the named pod, or null if the demo does not show the event. */
export function describeLogLine(name: string, line: LogLine): string | null {
  const term = `term ${text(line["term"])}`;
  switch (line.event) {
    case "electionEnded":
      return line["outcome"] === "won" ? `${name} won the election for ${term}` : null;
    case "waiting":
      return `${name} waits ${Math.ceil(Number(line["waitMs"]))} ms for the previous lease to expire`;
    case "holding":
      return `${name} acquired the lock, token ${text(line["token"])}, ${term}`;
    case "lapsed":
      return `${name}'s lease expired, token ${text(line["token"])}`;
    case "released":
      return `${name} released the lock, token ${text(line["token"])}`;
    case "draining":
      return `${name} is draining: it keeps the lease until its worker has stopped`;
    case "drained":
      return line["confirmed"] === true ? `${name}'s worker confirmed that it stopped` : `${name}'s drain timed out`;
    case "transferStarted":
      return `${name} is transferring leadership to ${text(line["target"])}`;
    case "transferFailed":
      return `${name}'s handover failed; stepping down`;
    case "founded":
      return `${name} bootstrapped a new group`;
    case "groupOver":
      return `${name}'s group has ended; joining the new group`;
    case "rejoined":
      return `${name} recovered its state from disk`;
    case "stopped":
      return `${name}'s sidecar shut down gracefully`;
    case "fatal":
      return `${name}'s sidecar failed: ${text(line["message"])}`;
    default:
      return null;
  }
}

function text(value: unknown): string {
  return typeof value === "string" || typeof value === "number" ? String(value) : "?";
}
