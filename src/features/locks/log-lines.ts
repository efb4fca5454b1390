/** The log lines of named locks. */
import type { LogLine } from "../../adapters/ops/log-lines.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import { UNPROMOTED } from "../../ports/rights.ts";

export function lockLogLine(event: NodeEvent): LogLine | null {
  switch (event.kind) {
    case "lockHeld":
      return { level: "debug", text: "acquired a named lock" };
    case "lockGivenBack":
      return { level: "debug", text: "released a named lock" };
    case "lockHolderFailed":
      return { level: "warn", text: "the holder of a named lock has reported an error; see the application's log" };
    case "locksLapsed":
      return { level: "warn", text: "lost named locks: they expired before they could be renewed" };
    case "lockAwaitsLabel":
      if (event.label === UNPROMOTED)
        return { level: "info", text: "background work waits until this pod is promoted" };
      return {
        level: event.purpose === "mutex" ? "warn" : "info",
        text: "a request for a named lock waits, because a pod label excludes this pod",
      };
    case "partitionCountDiffers": {
      const problem = "a client receives no partitions because its partition count differs";
      const counts = `it requests ${event.of} for "${event.set}", and waits until no process uses ${event.inUse}`;
      return { level: "warn", text: `${problem}: ${counts}; finish the rollout, or use the same count in every pod` };
    }
    default:
      return null;
  }
}
