/** The log lines and Kubernetes Events of verified rollouts. */
import type { PodWarning } from "../../adapters/kubernetes/pod-warnings.ts";
import type { LogLine } from "../../adapters/ops/log-lines.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import { SHARED_CAUSE } from "./api.ts";

export function rolloutLogLine(event: NodeEvent): LogLine | null {
  if (event.kind === "revisionUnknown") {
    const text = "TENURE_VERIFY_ROLLOUTS has no effect; set POD_TEMPLATE_HASH or POD_CONTROLLER_REVISION_HASH";
    return { level: "warn", text };
  }
  if (event.kind !== "revisionJudged") return null;
  if (event.verdict === "failed")
    return { level: "warn", text: "a revision has failed; to retry it, transfer leadership to one of its pods" };
  if (event.reason !== null) {
    const text = "the previous revision fails too; check the configuration and data that it shares with the failed one";
    return { level: "warn", text };
  }
  if (event.verdict === "untried")
    return { level: "info", text: "the application has responded again, so its revision gets another trial" };
  return { level: "info", text: "a revision has led successfully" };
}

export function rolloutWarning(event: NodeEvent): PodWarning | null {
  if (event.kind !== "revisionJudged" || event.reason === null) return null;
  const { revision, verdict, reason, pod } = event;
  const message =
    verdict === "failed"
      ? `Revision ${revision} failed: ${reason}. To retry it, run "tenure transfer --to ${pod}". ` +
        "To let it through, deploy it with verified rollouts turned off."
      : `Revision ${revision} worked before the failed release, but now fails too: ${reason}. ${SHARED_CAUSE}.`;
  return { series: "revision", reason: "RevisionFailed", message };
}
