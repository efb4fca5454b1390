/**
 * Publishes the holder of the default lock to the cluster, by updating the leader Service, labeling the pod and
 * creating Events. The lock never waits for these updates, so a slow or unavailable API server delays only what other
 * components see.
 */
import { messageOf, TenureError } from "../../base/errors.ts";
import { connectToKubernetes, type KubernetesApi } from "./api.ts";
import { ElectionEvents, type ElectionEventsOptions } from "./election-events.ts";
import { LeaderLabel, type LabelSettings } from "./leader-label.ts";
import { updateLeaderService } from "./leader-service.ts";
import { type PodWarning, PodWarnings } from "./pod-warnings.ts";
import { startReconcileLoop } from "./reconcile-loop.ts";

export interface AnnouncerOptions extends Omit<ElectionEventsOptions, "api" | "lease"> {
  /** The name of the leader Service, or null to manage none. */
  readonly service: string | null;
  /** The Lease to attach Events to, or null to create none. */
  readonly lease: string | null;
  /** How to label the leader's pod. If absent, it is not labeled. */
  readonly leaderLabel?: LabelSettings | undefined;
  readonly podUid?: string | null;
  readonly onError: (error: TenureError, where: string) => void;
  /** A path prefix for the service account directory, for tests. */
  readonly root?: string;
}

export interface Announcer {
  /** Records the warning as an Event of this pod. */
  readonly warn: (warning: PodWarning) => void;
  /** Call this whenever the holder may have changed. */
  readonly notifyChanged: () => void;
  /** Returns the reason why this pod's last update of the Service failed, or null. */
  readonly serviceError: () => string | null;
  /**
   * Resolves when the Service no longer routes clients to this pod. Keep the process running until then: clients get an
   * immediate connection refusal while the pod has a network, but hang once it is gone.
   */
  readonly stop: () => Promise<void>;
}

/** After a tenure ends, wait this long so that the next holder can publish itself first. */
const VACANCY_DELAY_MS = 5_000;
/** kube-proxy applies at most one change per second, and this pod's termination has just used one. */
const SERVICE_PROPAGATION_MS = 2_000;

export function startAnnouncer(options: AnnouncerOptions): Announcer {
  const { service, lease, token, onError: failed } = options;
  let trouble: string | null = null;
  let connection: Promise<KubernetesApi> | null = null;
  const api = (): Promise<KubernetesApi> => {
    connection ??= connectToKubernetes(options).catch((error: unknown) => {
      connection = null;
      throw error;
    });
    return connection;
  };

  const startLoop = (where: string, work: () => Promise<void>): ReturnType<typeof startReconcileLoop> =>
    startReconcileLoop(work, (error) => {
      const isKnown = error instanceof TenureError;
      // Another pod wrote first. The next attempt reads the new state.
      if (isKnown && error.code === "kubernetes_conflict") return;
      if (isKnown && error.code === "leader_service_stale") trouble = error.message;
      failed(isKnown ? error : new TenureError("internal", messageOf(error), { cause: error }), where);
    });

  const loops: ReturnType<typeof startReconcileLoop>[] = [];
  if (service !== null) {
    const update = async (): Promise<void> => {
      await updateLeaderService({ ...options, api, name: service });
      trouble = null;
    };
    loops.push(startLoop(`Service ${service}`, update));
  }
  if (lease !== null) {
    const events = new ElectionEvents({ ...options, api, lease });
    loops.push(startLoop(`Events of Lease ${lease}`, () => events.update()));
  }

  const problems = lease === null ? null : new PodWarnings({ ...options, api, lease });
  const problemsLoop = problems === null ? null : startLoop("Events of the leader's program", () => problems.update());
  const leaderLabel =
    options.leaderLabel === undefined ? null : new LeaderLabel({ ...options, ...options.leaderLabel, api });
  const labelLoop =
    leaderLabel === null ? null : startLoop("the leader's label and deletion cost", () => leaderLabel.update());

  let lastToken: number | null = null;
  let propagated = Promise.resolve();
  const reconcile = (): void => {
    for (const loop of loops) loop.schedule(lastToken === null ? VACANCY_DELAY_MS : 0);
    labelLoop?.schedule(0);
  };
  reconcile();

  return {
    warn: (warning) => {
      problems?.record(warning);
      problemsLoop?.schedule(0);
    },
    notifyChanged: () => {
      leaderLabel?.trackHolder();
      const currentToken = token();
      if (currentToken === lastToken) return;
      lastToken = currentToken;
      if (currentToken === null && service !== null)
        propagated = new Promise((resolve) => setTimeout(resolve, SERVICE_PROPAGATION_MS));
      reconcile();
    },
    serviceError: () => trouble,
    stop: () => {
      for (const loop of [...loops, labelLoop, problemsLoop]) loop?.stop();
      return propagated;
    },
  };
}
