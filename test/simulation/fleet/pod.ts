/** A pod of a `Fleet`, with a native sidecar. Its application starts once the sidecar has passed its startup probe. */
import { present } from "../../../src/base/assert.ts";
import { term } from "../../../src/base/types.ts";
import type { TenureNode } from "../../../src/node/node.ts";
import type { NodeApplication } from "../../../src/node/services/application.ts";
import { NodeOverview } from "../../../src/node/services/overview.ts";
import type { ClusterResponse } from "../../../src/ports/application.ts";
import type { PeerAddress } from "../../../src/ports/discovery.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import type { Storage } from "../../../src/ports/storage.ts";
import { UNPROMOTED } from "../../../src/ports/rights.ts";
import type { SidecarOptions } from "../engine/features.ts";
import type { ClusterNode } from "../engine/locations.ts";
import { Prng } from "../engine/prng.ts";
import { DEFAULT_LOCK, type Hold } from "../black-box/holds.ts";
import type { Pod } from "../black-box/pod.ts";
import { CURRENT, type Release } from "../upgrade/releases.ts";
import type { Sidecar } from "../black-box/sidecar.ts";
import type { BlackBoxWorld } from "../black-box/world.ts";

const PROBE_MS = 250;
const SYNC_MS = 2;
const RENEWAL_MS = 400;
const KEPT_EVENTS: ReadonlySet<string> = new Set(["waitingForGroup", "waitingOutside", "groupFull", "removed"]);
const DEFAULTS = {
  groupLeaseDurationMs: null,
  hasGracePeriod: true,
  drainTimeoutMs: 10_000,
  applicationTimeoutMs: 20_000,
  renewalTimeoutMs: 4_000,
};

export interface Template extends Partial<SidecarOptions> {
  /** The sidecar's version. Defaults to the current source. */
  readonly release?: Release;
  /** The pod starts as a canary. */
  readonly isUnpromoted?: boolean;
}

interface Owner {
  readonly world: BlackBoxWorld;
  readonly prng: Prng;
  readonly startMs: readonly [number, number];
  readonly exitMs: number;
  addresses(): Promise<readonly PeerAddress[]>;
  noteGap(): void;
  startWork(pod: FleetPod): () => void;
}

export class FleetPod {
  readonly name: string;
  readonly template: Template;
  readonly machine: Pod;
  readonly node: ClusterNode;
  readonly events: NodeEvent[] = [];
  isTerminating = false;
  isGone = false;
  readonly #owner: Owner;
  /** Draws the delays of the kubelet and the application, which are then the same for every version. */
  readonly #prng: Prng;
  #hasApplication = false;
  #hold: Hold | null = null;
  #disconnects: readonly (() => void)[] = [];
  #endWork: (() => void) | null = null;

  constructor(owner: Owner, machine: Pod, node: ClusterNode, name: string, template: Template) {
    this.#owner = owner;
    this.machine = machine;
    this.name = name;
    this.template = template;
    this.node = node;
    this.#prng = new Prng(owner.prng.below(2 ** 32));
    const nodeReadyInMs = Math.max(0, node.readyAtMs - owner.world.scheduler.nowMs);
    this.#after(nodeReadyInMs + this.#prng.between(...owner.startMs), () => this.#start());
  }

  get isReady(): boolean {
    return this.#hasApplication && !this.isTerminating;
  }

  get isMember(): boolean {
    return !this.isGone && (this.machine.sidecar?.services.node.groupId ?? null) !== null;
  }

  get sidecar(): Sidecar {
    return present(this.isGone ? null : this.machine.sidecar, "the sidecar must be running");
  }

  get api(): NodeApplication {
    return this.sidecar.services.application as NodeApplication;
  }

  /** The response of `GET /cluster`, in a pod of the current version. */
  cluster(): ClusterResponse {
    return new NodeOverview(this.sidecar.services.node as TenureNode, this.api).cluster();
  }

  /** The application stops first, and releases leadership. */
  terminate(): void {
    const prng = this.#prng;
    if (this.isTerminating) return;
    this.isTerminating = true;
    if (this.machine.sidecar === null) return this.kill();
    this.#after(prng.between(0, 100), () => {
      this.#resign();
      for (const disconnect of this.#disconnects) disconnect();
    });
    this.#after(this.#owner.exitMs + 100, () => this.#endWork?.());
    this.#after(this.#owner.exitMs + prng.between(150, 600), () => this.machine.terminate(() => this.kill(), 0));
  }

  /** The kubelet passes on a change of the label tenure/promoted. */
  setPromoted(isPromoted: boolean): void {
    void this.api.setExcludedBy(isPromoted ? null : UNPROMOTED);
  }

  /** The application dies with its pod, so the gap begins now. */
  kill(): void {
    if (this.#end()) this.machine.kill("deleted");
  }

  /** Like `kill`, but no connection is closed. */
  lose(): void {
    if (this.#end()) this.machine.lose();
  }

  /** Returns false if the pod had already ended. */
  #end(): boolean {
    if (this.isGone) return false;
    this.#stopWork();
    [this.isGone, this.isTerminating] = [true, true];
    return true;
  }

  #after(delayMs: number, action: () => void): void {
    this.#owner.world.scheduler.after(delayMs, () => this.isGone || action());
  }

  #start(): void {
    const { machine, template, name } = this;
    const observe = (event: NodeEvent): void => void (KEPT_EVENTS.has(event.kind) && this.events.push(event));
    machine.name = name;
    machine.node = this.node;
    machine.image = template.release ?? CURRENT;
    machine.options = {
      ...DEFAULTS,
      addresses: () => this.#owner.addresses(),
      observer: { observe },
      storage: this.#createStorage(),
      ...template,
    };
    machine.start();
    if (template.isUnpromoted === true) this.setPromoted(false);
    this.#probe();
  }

  /** No sidecar restarts here, and encoding the configurations of a large group would take most of the time. */
  #createStorage(): Storage {
    const sync = (): Promise<void> => new Promise((resolve) => this.#after(SYNC_MS, resolve));
    const hardState = { term: term(0), votedFor: null, largestPromiseMs: 0 };
    const load = () => Promise.resolve({ identity: null, snapshot: null, hardState, entries: [] });
    return { load, saveIdentity: sync, saveSnapshot: sync, append: sync, wipe: sync, close: sync };
  }

  #probe(): void {
    if (this.isTerminating) return;
    if (!this.api.ready() && !this.api.recovering()) return this.#after(PROBE_MS, () => this.#probe());
    this.#after(this.#prng.between(300, 1_500), () => this.#startApplication());
  }

  #startApplication(): void {
    this.#hasApplication = true;
    if (this.template.witness !== true && !this.isTerminating) this.#endWork = this.#owner.startWork(this);
    if (this.template.locksOnly === true || this.template.witness === true) return;
    this.#disconnects = [this.api.trackWait(this.name), this.api.trackConnection(this.name)];
    this.api.onChange(() => this.#after(0.2, () => this.#poll()));
    this.#poll();
  }

  #poll(): void {
    if (this.isTerminating) return;
    const { scheduler, holds } = this.#owner.world;
    const terms = { acceptsStretch: true, isContinuous: true };
    const { token, deadlineMonotonicNs, reason } = this.api.leader(this.name, terms);
    if (reason === "draining") this.#resign();
    if (token === null || deadlineMonotonicNs === null) return;
    const untilMs = this.machine.clock.whenMonotonic(Number(deadlineMonotonicNs) / 1e6, scheduler.nowMs);
    this.#owner.noteGap();
    const hold = holds.onGrant({ lock: DEFAULT_LOCK, client: this.name, token, untilMs }, scheduler.nowMs);
    if (hold !== this.#hold) this.#renew(hold);
    this.#hold = hold;
  }

  #renew(hold: Hold): void {
    this.#after(RENEWAL_MS, () => {
      if (this.#hold !== hold) return;
      this.#poll();
      this.#renew(hold);
    });
  }

  #stopWork(): Hold | null {
    const hold = this.#hold;
    this.#hold = null;
    if (hold !== null) hold.untilMs = Math.min(hold.untilMs, this.#owner.world.scheduler.nowMs);
    return hold;
  }

  /** The sidecar refuses if the lock has been lost. */
  #resign(): void {
    const hold = this.#stopWork();
    if (hold !== null) this.api.resign(null, hold.token).catch(() => undefined);
  }
}
