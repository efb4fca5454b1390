/** The log line of a revocation. */
import type { LogLine } from "../../adapters/ops/log-lines.ts";
import type { NodeEvent } from "../../ports/observer.ts";

export function operatorLogLine({ kind }: NodeEvent): LogLine | null {
  return kind === "lockRevoked" ? { level: "info", text: "revoking a named lock at an operator's request" } : null;
}
