/** Reports how long a singleton's probes hold clients in a handover, even if the program starts at once. */
import { parseJson } from "../../base/json.ts";
import { fieldOf } from "./document.ts";
import type { Report } from "./report.ts";
import type { Workload } from "./workload.ts";

/** Many clients and proxies give up after this time. */
const MAX_HOLD_SECONDS = 10;
/** The default of Kubernetes. */
const DEFAULT_PERIOD_SECONDS = 10;

/** Returns the last value of an option of tenure-run. */
function valueOf(options: readonly string[], name: string): string | undefined {
  const pattern = new RegExp(`^--?${name}(?:=|$)`, "u");
  const index = options.findLastIndex((option) => pattern.test(option));
  return index < 0 ? undefined : options[index]?.replace(pattern, "") || (options[index + 1] ?? "");
}

/** Returns the timing of a probe, in which 0 stands for a missing field. */
function timingOf(options: readonly string[], kind: string): (field: string) => number {
  const probe = parseJson(valueOf(options, `${kind}-probe`) ?? "");
  return (field) => Number(fieldOf(probe, field)) || 0;
}

/**
 * Mirrors the schedule in clients/go/cmd/tenure-run/health.go.
 * @param options the options of tenure-run, for a program with a relay
 * @param remedy how to pass --probe-early
 */
export function checkProbes({ title }: Workload, options: readonly string[], remedy: string, report: Report): void {
  if (["startup", "readiness"].every((kind) => valueOf(options, `${kind}-probe`) === undefined)) return;
  const startup = timingOf(options, "startup");
  const readiness = timingOf(options, "readiness");
  const delay = Math.max(startup("initialDelaySeconds"), readiness("initialDelaySeconds"));
  const repeats = Math.max(readiness("successThreshold") - 1, 0);
  const isEarly = !/^(?:0|f|false)$/iu.test(valueOf(options, "probe-early") ?? "false");
  const seconds = isEarly ? 0 : delay + repeats * (readiness("periodSeconds") || DEFAULT_PERIOD_SECONDS);
  const duration = seconds === 0 ? "only until the program responds" : `for at least ${seconds} s`;
  report.changed(title, `in each handover, the probes hold clients ${duration}`);
  if (seconds <= MAX_HOLD_SECONDS) return;
  const problem = `Each handover holds clients ${duration}, because of initialDelaySeconds or successThreshold.`;
  report.found("probe-delay", title, `${problem} If the program can serve as soon as its probes pass, ${remedy}.`);
}
