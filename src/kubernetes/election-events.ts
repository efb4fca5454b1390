/**
 * Records leader changes as Events on the group's Lease, where `kubectl describe lease` shows them. A group creates at
 * most one Event per EVENT_INTERVAL_MS, so that a flapping lock cannot fill etcd.
 */
import * as v from "valibot";
import { TenureError } from "../base/errors.ts";
import { EVENT_INTERVAL_MS } from "../base/limits.ts";
import type { KubernetesApi } from "./api.ts";

export interface ElectionEventsOptions {
  readonly api: () => Promise<KubernetesApi>;
  /** The name of the Lease, in this pod's namespace. */
  readonly lease: string;
  readonly pod: string;
  /** Returns the fencing token while this pod holds the lock, and null otherwise. */
  readonly token: () => number | null;
  /** Whether the lock is free, as far as this pod knows. */
  readonly isVacant: () => boolean;
}

const LeaseSchema = v.object({ metadata: v.object({ uid: v.string() }) });

export class ElectionEvents {
  readonly #options: ElectionEventsOptions;
  /** The token that this pod last announced. Reset once the end of that tenure is announced or another pod leads. */
  #announcedToken: number | null = null;

  constructor(options: ElectionEventsOptions) {
    this.#options = options;
  }

  /**
   * Announces any change since the last call. A conflict means that the group has already created an Event in this
   * interval, and the caller should retry later. If the request is forbidden, the change is not announced again.
   */
  async update(): Promise<void> {
    const { pod, token, isVacant } = this.#options;
    const currentToken = token();
    if (currentToken === this.#announcedToken) return;
    try {
      // If another pod holds the lock, that pod announces the change.
      if (currentToken !== null) await this.#create(`${pod} became leader, with token ${currentToken}`);
      else if (isVacant()) await this.#create(`${pod} stopped leading, and there is no new leader`);
      this.#announcedToken = currentToken;
    } catch (error) {
      if (error instanceof TenureError && error.code === "kubernetes_forbidden") this.#announcedToken = currentToken;
      throw error;
    }
  }

  async #create(message: string): Promise<void> {
    const { lease, pod } = this.#options;
    const api = await this.#options.api();
    const { namespace } = api;
    const { metadata } = v.parse(
      LeaseSchema,
      await api.get(`/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases/${lease}`),
    );
    const now = new Date();
    const time = `${now.toISOString().slice(0, 19)}Z`;
    await api.create(`/api/v1/namespaces/${namespace}/events`, {
      apiVersion: "v1",
      kind: "Event",
      // All pods of the group derive the same name, so a second Event in this interval is a conflict.
      metadata: { name: `${lease}.${Math.floor(now.getTime() / EVENT_INTERVAL_MS)}` },
      involvedObject: {
        apiVersion: "coordination.k8s.io/v1",
        kind: "Lease",
        name: lease,
        namespace,
        uid: metadata.uid,
      },
      reason: "LeaderElection",
      message,
      type: "Normal",
      source: { component: "tenure", host: pod },
      firstTimestamp: time,
      lastTimestamp: time,
      count: 1,
    });
  }
}
