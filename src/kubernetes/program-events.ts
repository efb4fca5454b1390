/** Records each problem of the leader's program as a warning on its pod, where `kubectl describe pod` shows it. */
import { TenureError } from "../base/errors.ts";
import type { NodeEvent } from "../ports/observer.ts";
import { describeProgram } from "../ports/program.ts";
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
  /** The latest problem, until it has been announced. */
  #pending: Pick<NewEvent, "reason" | "message"> | null = null;

  constructor(options: ProgramEventsOptions) {
    this.#options = options;
  }

  /** Returns whether the event is a problem, which the next `update` announces. */
  record(event: NodeEvent): boolean {
    if (event.kind !== "programChanged" || !(event.failed || event.state === "not-ready")) return false;
    const { state, status, cause } = event;
    const exit = status === undefined || cause === undefined ? null : { status, cause };
    this.#pending = {
      reason: event.failed ? "ProgramFailed" : "ProgramNotReady",
      message: `The leader's program in ${this.#options.pod} ${describeProgram({ state, exit })}`,
    };
    return true;
  }

  /** After an error, the caller should retry. If the request is forbidden, the problem is not announced again. */
  async update(): Promise<void> {
    const problem = this.#pending;
    if (problem === null) return;
    const { lease, pod, podUid = null } = this.#options;
    this.#pending = null;
    try {
      const api = await this.#options.api();
      const subject =
        podUid === null ? await leaseSubject(api, lease) : { apiVersion: "v1", kind: "Pod", name: pod, uid: podUid };
      await createEvent(api, { series: `${lease}.program`, subject, pod, type: "Warning", ...problem });
    } catch (error) {
      if (!(error instanceof TenureError && error.code === "kubernetes_forbidden")) this.#pending ??= problem;
      throw error;
    }
  }
}
