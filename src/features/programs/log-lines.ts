/** The log lines and Kubernetes Events about the leader's program. */
import type { PodWarning } from "../../adapters/kubernetes/pod-warnings.ts";
import type { LogLine } from "../../adapters/ops/log-lines.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import { describeProgram } from "./api.ts";

export function programLogLine(event: NodeEvent): LogLine | null {
  if (event.kind !== "programChanged") return null;
  if (event.failed || event.state === "not-ready")
    return { level: "warn", text: "the leader's program has failed or is not ready" };
  return { level: "info", text: "the state of the leader's program has changed" };
}

export function programWarning(event: NodeEvent, pod: string): PodWarning | null {
  if (event.kind !== "programChanged" || !(event.failed || event.state === "not-ready")) return null;
  const { state, status, cause } = event;
  const exit = status === undefined || cause === undefined ? null : { status, cause };
  const message = `The leader's program in ${pod} ${describeProgram({ state, exit })}`;
  return { series: "program", reason: event.failed ? "ProgramFailed" : "ProgramNotReady", message };
}
