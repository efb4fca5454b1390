/** Creates a Kubernetes Event. Events of one series are limited to one per EVENT_INTERVAL_MS in the whole group. */
import type { CoreV1Event, V1Lease, V1ObjectReference } from "@kubernetes/client-node";
import * as v from "valibot";
import type { Fields, KubernetesApi, Wire } from "./api.ts";

/** Minimum interval between a group's Kubernetes Events. The API server retains each one for an hour. */
export const EVENT_INTERVAL_MS = 10_000;

export interface NewEvent extends Required<Pick<CoreV1Event, "reason" | "message">> {
  /** The prefix of the Event's name. */
  readonly series: string;
  readonly subject: Wire<V1ObjectReference>;
  /** The pod that reports the Event. */
  readonly pod: string;
  readonly type: "Normal" | "Warning";
}

const LeaseSchema = v.object({ metadata: v.object({ uid: v.string() }) } satisfies Fields<V1Lease>);

export async function leaseSubject(api: KubernetesApi, name: string): Promise<V1ObjectReference> {
  const lease = await api.get(`/apis/coordination.k8s.io/v1/namespaces/${api.namespace}/leases/${name}`);
  return { apiVersion: "coordination.k8s.io/v1", kind: "Lease", name, uid: v.parse(LeaseSchema, lease).metadata.uid };
}

/** Rejects with `kubernetes_conflict` if the series already has an Event in this interval. */
export async function createEvent(api: KubernetesApi, { series, subject, pod, ...content }: NewEvent): Promise<void> {
  const { namespace } = api;
  const now = new Date();
  const time = `${now.toISOString().slice(0, 19)}Z`;
  await api.create<CoreV1Event>(`/api/v1/namespaces/${namespace}/events`, {
    apiVersion: "v1",
    kind: "Event",
    // All pods of the group derive the same name, so a second Event in this interval is a conflict.
    metadata: { name: `${series}.${Math.floor(now.getTime() / EVENT_INTERVAL_MS)}` },
    involvedObject: { ...subject, namespace },
    ...content,
    source: { component: "tenure", host: pod },
    firstTimestamp: time,
    lastTimestamp: time,
    count: 1,
  });
}
