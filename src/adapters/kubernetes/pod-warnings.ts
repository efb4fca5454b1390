/** Records the problems that features report as warnings on this pod, for `kubectl describe pod`. */
import { TenureError } from "../../base/errors.ts";
import type { KubernetesApi } from "./api.ts";
import { createEvent, leaseSubject, type NewEvent } from "./create-event.ts";

export interface PodWarning extends Pick<NewEvent, "reason" | "message"> {
  /** The warnings of one series replace each other. */
  readonly series: string;
}

export interface PodWarningsOptions {
  readonly api: () => Promise<KubernetesApi>;
  readonly lease: string;
  readonly pod: string;
  /** Without the UID, the Events are attached to the Lease. */
  readonly podUid?: string | null | undefined;
}

export class PodWarnings {
  readonly #options: PodWarningsOptions;
  /** The latest problem of each series, until it has been announced. */
  readonly #pending = new Map<string, Pick<NewEvent, "reason" | "message">>();

  constructor(options: PodWarningsOptions) {
    this.#options = options;
  }

  /** The next `update` announces the warning. */
  record({ series, ...problem }: PodWarning): void {
    this.#pending.set(series, problem);
  }

  /** After an error, the caller should retry. If the request is forbidden, the problem is not announced again. */
  async update(): Promise<void> {
    // A conflict in one series must not hold up the others.
    const results = await Promise.allSettled([...this.#pending.keys()].map((series) => this.#announce(series)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  async #announce(series: string): Promise<void> {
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
