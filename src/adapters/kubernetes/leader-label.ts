/**
 * Gives the leader's pod a label and a pod deletion cost. Both are hints that follow the lock with a delay,
 * so two pods can carry them for a moment.
 */
import { TenureError } from "../../base/errors.ts";
import type { KubernetesApi, V1ObjectMeta, Wire } from "./api.ts";
import { patchPodMetadata } from "./patch-pod.ts";

export interface LabelSettings {
  readonly label: boolean;
  /** Null leaves the annotation alone. */
  readonly deletionCost: number | null;
  /** Keeps the process of a force-deleted pod from labeling a new pod with the same name. */
  readonly podUid: string | null;
  /** Returns the name of the last other pod that held the lock, if any. */
  readonly predecessor: () => string | null;
  /** Returns the name of the pod that holds the lock now, if any. */
  readonly holder: () => string | null;
}

export interface LeaderLabelOptions extends LabelSettings {
  readonly api: () => Promise<KubernetesApi>;
  readonly pod: string;
  /** Returns the fencing token while this pod holds the lock, and null otherwise. */
  readonly token: () => number | null;
}

const LEADER_LABEL = "tenure/leader";
const DELETION_COST_ANNOTATION = "controller.kubernetes.io/pod-deletion-cost";
/** A failed leader, and the pods that led after it too briefly to remove any label. */
const REMEMBERED_HOLDERS = 8;
/** The next periodic run repeats the removal, because a predecessor's last write can take effect late. */
const CLEANUPS_PER_TENURE = 2;

export class LeaderLabel {
  readonly #options: LeaderLabelOptions;
  /** An earlier process of this pod may have left its label. */
  #mayBeLabeled = true;
  /** A write that timed out can take effect after a later removal, so a former leader keeps repeating the removal. */
  #hasLed = false;
  /** How often the labels of the predecessors were removed in the tenure with this token. */
  #cleanups: { readonly token: number; readonly count: number } | null = null;
  /** The other pods that have held the lock since then, newest first. Unlike the history, this survives a recovery. */
  #recentHolders: readonly string[] = [];

  constructor(options: LeaderLabelOptions) {
    this.#options = options;
  }

  /** Call this whenever the holder may have changed. */
  trackHolder(): void {
    const holder = this.#options.holder();
    if (holder === null || holder === this.#options.pod || holder === this.#recentHolders[0]) return;
    this.#recentHolders = [...new Set([holder, ...this.#recentHolders])].slice(0, REMEMBERED_HOLDERS);
  }

  /** Reconciles the label and the cost: this pod must have them if and only if it holds the lock. */
  async update(): Promise<void> {
    const { pod, podUid, token } = this.#options;
    if (token() === null && !this.#mayBeLabeled) return;
    const api = await this.#options.api();
    const ownToken = token();
    this.#hasLed ||= ownToken !== null;
    this.#mayBeLabeled = true;
    await patchPodMetadata(api, pod, { ...this.#metadata(ownToken !== null), uid: podUid ?? undefined });
    this.#mayBeLabeled = this.#hasLed;
    const count = this.#cleanups?.token === ownToken ? this.#cleanups.count : 0;
    if (ownToken === null || count === CLEANUPS_PER_TENURE || ownToken !== token()) return;
    for (const name of new Set([this.#options.predecessor(), ...this.#recentHolders])) {
      if (name !== null && ownToken === token()) await this.#unlabelPredecessor(api, name);
    }
    this.#cleanups = { token: ownToken, count: count + 1 };
    if (ownToken === token() && count + 1 === CLEANUPS_PER_TENURE) this.#recentHolders = [];
  }

  /** A predecessor that is frozen, or cut off from the API server, cannot remove its own label. */
  async #unlabelPredecessor(api: KubernetesApi, predecessor: string): Promise<void> {
    try {
      await patchPodMetadata(api, predecessor, this.#metadata(false));
    } catch (error) {
      if (!(error instanceof TenureError && error.code === "kubernetes_not_found")) throw error;
    }
  }

  #metadata(isLeader: boolean): Wire<V1ObjectMeta> {
    const { label, deletionCost } = this.#options;
    const cost = isLeader ? String(deletionCost) : null;
    return {
      ...(label && { labels: { [LEADER_LABEL]: isLeader ? "true" : null } }),
      ...(deletionCost !== null && { annotations: { [DELETION_COST_ANNOTATION]: cost } }),
    };
  }
}
