/** Reports how long a singleton's probes hold clients in a handover, even if the program starts at once. */
import { parseJson } from "../../base/json.ts";
import type { RunOptions } from "./command.ts";
import { fieldOf } from "./document.ts";
import type { Report } from "./report.ts";
import type { Workload } from "./workload.ts";

/** Many clients and proxies give up after this time. */
const MAX_HOLD_SECONDS = 10;
/** The default of Kubernetes. */
const DEFAULT_PERIOD_SECONDS = 10;

/** Returns the timing of a probe, in which 0 stands for a missing field. */
function timingOf(options: RunOptions, kind: string): (field: string) => number {
  const probe = parseJson(options.get(`${kind}-probe`)?.at(-1) ?? "");
  return (field) => Number(fieldOf(probe, field)) || 0;
}

/**
 * Mirrors the schedule in clients/go/cmd/tenure-run/health.go.
 * @param options the options of tenure-run, for a program with a relay
 * @param remedy how to pass --probe-early
 */
export function checkProbes({ title }: Workload, options: RunOptions, remedy: string, report: Report): void {
  if (!options.has("startup-probe") && !options.has("readiness-probe")) return;
  const startup = timingOf(options, "startup");
  const readiness = timingOf(options, "readiness");
  const delay = Math.max(startup("initialDelaySeconds"), readiness("initialDelaySeconds"));
  const repeats = Math.max(readiness("successThreshold") - 1, 0);
  const isEarly = !/^(?:0|f|false)$/iu.test(options.get("probe-early")?.at(-1) ?? "false");
  const seconds = isEarly ? 0 : delay + repeats * (readiness("periodSeconds") || DEFAULT_PERIOD_SECONDS);
  const duration = seconds === 0 ? "only until the program responds" : `for at least ${seconds} s`;
  report.changed(title, `in each handover, the probes hold clients ${duration}`);
  if (seconds <= MAX_HOLD_SECONDS) return;
  const problem = `Each handover holds clients ${duration}, because of initialDelaySeconds or successThreshold.`;
  report.found("probe-delay", title, `${problem} If the program can serve as soon as its probes pass, ${remedy}.`);
}
