/** Records the problems of the leader's program or revision as warnings on its pod, for `kubectl describe pod`. */
import { TenureError } from "../base/errors.ts";
import type { NodeEvent } from "../ports/observer.ts";
import { describeProgram } from "../features/programs/api.ts";
import { SHARED_CAUSE } from "../features/rollouts/api.ts";
import type { KubernetesApi } from "./api.ts";
import { createEvent, leaseSubject, type NewEvent } from "./create-event.ts";

export interface ProgramEventsOptions {
  readonly api: () => Promise<KubernetesApi>;
  readonly lease: string;
  readonly pod: string;
  /** Without the UID, the Events are attached to the Lease. */
  readonly podUid?: string | null | undefined;
}

export class ProgramEvents {
  readonly #options: ProgramEventsOptions;
  /** The latest problem of each series, until it has been announced. */
  readonly #pending = new Map<"program" | "revision", Pick<NewEvent, "reason" | "message">>();

  constructor(options: ProgramEventsOptions) {
    this.#options = options;
  }

  /** Returns whether the event is a problem, which the next `update` announces. */
  record(event: NodeEvent): boolean {
    if (event.kind === "revisionJudged" && event.reason !== null) {
      const { revision, verdict, reason, pod } = event;
      const message =
        verdict === "failed"
          ? `Revision ${revision} failed: ${reason}. To retry it, run "tenure transfer --to ${pod}". ` +
            "To let it through, deploy it with verified rollouts turned off."
          : `Revision ${revision} worked before the failed release, but now fails too: ${reason}. ${SHARED_CAUSE}.`;
      this.#pending.set("revision", { reason: "RevisionFailed", message });
      return true;
    }
    if (event.kind !== "programChanged" || !(event.failed || event.state === "not-ready")) return false;
    const { state, status, cause } = event;
    const exit = status === undefined || cause === undefined ? null : { status, cause };
    this.#pending.set("program", {
      reason: event.failed ? "ProgramFailed" : "ProgramNotReady",
      message: `The leader's program in ${this.#options.pod} ${describeProgram({ state, exit })}`,
    });
    return true;
  }

  /** After an error, the caller should retry. If the request is forbidden, the problem is not announced again. */
  async update(): Promise<void> {
    // A conflict in one series must not hold up the other.
    const results = await Promise.allSettled([this.#announce("program"), this.#announce("revision")]);
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  async #announce(series: "program" | "revision"): Promise<void> {
    const problem = this.#pending.get(series);
    if (problem === undefined) return;
    const { lease, pod, podUid = null } = this.#options;
    this.#pending.delete(series);
    try {
      const api = await this.#options.api();
      const subject =
        podUid === null ? await leaseSubject(api, lease) : { apiVersion: "v1", kind: "Pod", name: pod, uid: podUid };
      await createEvent(api, { series: `${lease}.${series}`, subject, pod, type: "Warning", ...problem });
    } catch (error) {
      const isForbidden = error instanceof TenureError && error.code === "kubernetes_forbidden";
      if (!isForbidden && !this.#pending.has(series)) this.#pending.set(series, problem);
      throw error;
    }
  }
}
