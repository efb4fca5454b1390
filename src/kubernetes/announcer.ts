/**
 * Lets the cluster know who holds the lock: the leader Service and Events follow this pod's tenures. The lock never
 * waits for it: an API server that is slow or away only delays what others see.
 */
import { messageOf, TenureError } from "../base/errors.ts";
import { connectToKubernetes, type KubernetesApi } from "./api.ts";
import { ElectionEvents } from "./election-events.ts";
import { updateLeaderService } from "./leader-service.ts";
import { startReconcileLoop } from "./reconcile-loop.ts";

export interface AnnouncerOptions {
  /** Null: there is none. */
  readonly service: string | null;
  /** The Lease that gets Events; null: there is none. */
  readonly lease: string | null;
  readonly pod: string;
  /** The fencing token while this pod holds the lock, else null. */
  readonly token: () => number | null;
  /** As far as this pod knows, nobody holds the lock. */
  readonly isVacant: () => boolean;
  readonly failed: (error: TenureError, where: string) => void;
  /** Where `/var/run/secrets/kubernetes.io/serviceaccount` is, for tests. */
  readonly root?: string;
}

export interface Announcer {
  /** Whether this pod holds the lock may have changed. */
  readonly changed: () => void;
  /** Why the Service may not name the holder, as far as this pod has to see to it; null: it does. */
  readonly trouble: () => string | null;
  /**
   * Resolves when the Service sends no more clients to this pod. Until then, keep the process: clients are refused at
   * once while the pod has a network, and hang when it has none.
   */
  readonly stop: () => Promise<void>;
}

/** After a tenure, the next holder is given this long to speak first. */
const VACANT_MS = 5_000;
/** kube-proxy waits for one second between two changes, and the end of this pod was one. */
const FOLLOWED_MS = 2_000;

export function startAnnouncer(options: AnnouncerOptions): Announcer {
  const { service, lease, token, failed } = options;
  let trouble: string | null = null;
  let connected: Promise<KubernetesApi> | null = null;
  const api = (): Promise<KubernetesApi> => {
    connected ??= connectToKubernetes(options).catch((error: unknown) => {
      connected = null;
      throw error;
    });
    return connected;
  };
  const follow = (where: string, work: () => Promise<void>): ReturnType<typeof startReconcileLoop> =>
    startReconcileLoop(work, (error) => {
      const isKnown = error instanceof TenureError;
      // Somebody else was first, which the next look takes into account.
      if (isKnown && error.code === "kubernetes_conflict") return;
      if (isKnown && error.code === "leader_service_stale") trouble = error.message;
      failed(isKnown ? error : new TenureError("internal", messageOf(error), { cause: error }), where);
    });

  const followers: ReturnType<typeof startReconcileLoop>[] = [];
  if (service !== null) {
    const update = async (): Promise<void> => {
      await updateLeaderService({ ...options, api, name: service });
      trouble = null;
    };
    followers.push(follow(`Service ${service}`, update));
  }
  if (lease !== null) {
    const events = new ElectionEvents({ ...options, api, lease });
    followers.push(follow(`Events of Lease ${lease}`, () => events.update()));
  }

  let last: number | null = null;
  let followed = Promise.resolve();
  const look = (): void => {
    for (const follower of followers) follower.again(last === null ? VACANT_MS : 0);
  };
  look();
  return {
    changed: () => {
      const own = token();
      if (own === last) return;
      last = own;
      if (own === null && service !== null) followed = new Promise((resolve) => setTimeout(resolve, FOLLOWED_MS));
      look();
    },
    trouble: () => trouble,
    stop: () => {
      for (const follower of followers) follower.stop();
      return followed;
    },
  };
}
