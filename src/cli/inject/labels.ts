/** Finds misspelled pod labels, which Kubernetes accepts. */
import type { Report } from "./report.ts";
import { labelsOf, type Workload } from "./workload.ts";

const withPrefix = (name: string): string => `tenure/${name}`;

const SETTABLE = ["eligible", "promoted", "locks-only", "priority", "max-members", "verify-rollouts"].map(withPrefix);
const OTHERS = new Set(
  ["inject", "singleton", "group", "member", "leader", "relay", "test", "witness"].map(withPrefix),
);
/** Also matches near misses, such as tenure.io/eligible. */
const PREFIX = /^tenure(?:\.[a-z.]+)?\//iu;
const ELIGIBLE_VALUE = /^(?:|true|yes|on|1|false|no|off|0|when-promoted)$/iu;

export function checkLabels(workload: Workload, report: Report): void {
  const warn = (message: string): void => report.found("unknown-label", workload.title, message);

  for (const [key, value] of Object.entries(labelsOf(workload))) {
    if (PREFIX.test(key) && !SETTABLE.includes(key) && !OTHERS.has(key)) {
      warn(`The pod label ${key} is unknown, and has no effect. The labels are ${SETTABLE.join(", ")}.`);
    } else if (key === "tenure/eligible" && typeof value === "string" && !ELIGIBLE_VALUE.test(value)) {
      warn(
        `The pod label ${key} has the unknown value ${value}, which excludes the pods. ` +
          "Use true, false or when-promoted.",
      );
    }
  }
}
