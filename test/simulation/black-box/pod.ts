/**
 * A slot for one pod at a time. Its application polls for leadership and for every named lock, and works until the last
 * deadline that it received, even if the sidecar has exited or the pod has been deleted.
 */
import type { SidecarOptions } from "../engine/features.ts";
import type { LeaderResponse } from "../../../src/ports/application.ts";
import type { LockResponse } from "../../../src/features/locks/api.ts";
import { CrashDisk, EVERYTHING_SURVIVES } from "../../support/crash-files.ts";
import type { MachineClock } from "../engine/clocks.ts";
import { addressAt } from "../engine/dns.ts";
import { type ClusterNode, drawNode } from "../engine/locations.ts";
import { CONNECTION_TIMEOUT_MS, type TransportOwner } from "../engine/ports/transport-port.ts";
import { DEFAULT_LOCK, describe, type Hold } from "./holds.ts";
import type { Release } from "./current.ts";
import { type ApiFault, Sidecar } from "./sidecar.ts";
import type { BlackBoxWorld } from "./world.ts";

export const NAMED_LOCKS = ["lock-0", "lock-1"] as const;
const POLL_MS = 600;
const GRACE_PERIOD_MS = 30_000;

export class Pod {
  readonly position: number;
  /** A test may rename the slot between two pods. */
  name: string;
  readonly clock: MachineClock;
  readonly #world: BlackBoxWorld;
  /** The version of the next sidecar process. */
  image: Release;
  /** Additional options of the next sidecar process. */
  options: Partial<SidecarOptions> = {};
  /** Counts the pods in this slot. Each has its own UID, address and disk. */
  generation = 1;
  /** Whether the pod has been deleted, and its successor has not started. Its address is silent meanwhile. */
  isGone = false;
  node: ClusterNode;
  disk = new CrashDisk();
  sidecar: Sidecar | null = null;
  /** The number of active faults that disconnect the pod from the API server. */
  apiCuts = 0;
  /** Faults that a test aims at the next write to the disk, and at the next write of the Lease. */
  nextSyncDelayMs = 0;
  nextLeaseFault: ApiFault | null = null;
  /** False if a test sends the requests itself. */
  hasApplication = true;
  /** False if a test needs the leader to stay. */
  resignsAtRandom = true;
  #pauses = 0;
  /** As in src/main.ts, a shutdown begins only once the startup has completed. */
  #started = Promise.resolve();
  readonly #deferred: (() => void)[] = [];
  /** By lock: the holds that the application has not released. */
  readonly #holds = new Map<string, Hold>();

  constructor(position: number, clock: MachineClock, world: BlackBoxWorld) {
    this.position = position;
    this.name = `app-${position}`;
    this.clock = clock;
    this.#world = world;
    this.image = world.previous;
    this.node = drawNode(world.swarm.clusterNodes, position, world.prng);
    this.#pollLater();
  }

  get address(): string {
    return addressAt(this.position, this.generation);
  }

  get paused(): boolean {
    return this.#pauses > 0;
  }

  get isReady(): boolean {
    return this.sidecar?.services.application.ready() ?? false;
  }

  start(): void {
    if (this.sidecar !== null || this.position >= this.#world.directory.size) return;
    this.#world.log(this.position, `starts with version ${this.image.version}`);
    const sidecar = new Sidecar(this, this.image, this.#world);
    this.sidecar = sidecar;
    this.isGone = false;
    sidecar.services.application.onChange(() => this.#request(DEFAULT_LOCK));
    this.#started = sidecar.services.node.start().catch((error: unknown) => sidecar.fatal(error));
  }

  /** Ends the sidecar. A deleted pod also loses its disk and its application. */
  kill(pod: "kept" | "deleted"): void {
    this.#world.log(this.position, `exits, and the pod is ${pod}`);
    this.sidecar?.end();
    this.sidecar = null;
    this.disk = pod === "kept" ? this.disk.afterPowerLoss(EVERYTHING_SURVIVES) : new CrashDisk();
    if (pod === "kept") return;
    this.isGone = true;
    this.generation += 1;
    this.node = drawNode(this.#world.swarm.clusterNodes, this.position, this.#world.prng);
    this.#holds.clear();
  }

  /** The pod's node dies. No connection is closed, so the peers notice only by a timeout, which frees the slot. */
  lose(): void {
    this.pause();
    this.isGone = true;
    this.#world.scheduler.after(CONNECTION_TIMEOUT_MS, () => {
      this.kill("deleted");
      this.resume();
    });
  }

  /** Sends SIGTERM. Calls `onExit` once, when the sidecar has shut down or the grace period has ended. */
  terminate(onExit: () => void, drainTimeoutMs = this.#world.swarm.drainTimeoutMs): void {
    const { scheduler } = this.#world;
    const { sidecar } = this;
    if (sidecar === null) return onExit();
    let hasExited = false;
    const exit = (): void => {
      if (!hasExited) onExit();
      hasExited = true;
    };
    scheduler.after(GRACE_PERIOD_MS, exit);
    this.whenAwake(sidecar, () => {
      const { node } = sidecar.services;
      this.#world.log(this.position, "receives SIGTERM");
      this.#started
        .then(() => node.leave(drainTimeoutMs))
        .then(() => node.close())
        .then(exit, (error: unknown) => sidecar.fatal(error));
    });
  }

  pause(): void {
    this.#pauses += 1;
  }

  resume(): void {
    this.#pauses -= 1;
    if (this.paused) return;
    this.#request(DEFAULT_LOCK);
    for (const action of this.#deferred.splice(0)) action();
  }

  whenAwake(sidecar: TransportOwner, action: () => void): void {
    if (sidecar.ended) return;
    if (this.paused) this.#deferred.push(() => this.whenAwake(sidecar, action));
    else action();
  }

  /** Processes fail only between events here. */
  mayFailInStep(): boolean {
    return false;
  }

  get #client(): string {
    return `${this.name}.${this.generation}`;
  }

  #pollLater(): void {
    const { scheduler, prng } = this.#world;
    scheduler.after(prng.between(0, 2 * POLL_MS), () => {
      this.#pollLater();
      const isDraining = this.#request(DEFAULT_LOCK)?.reason === "draining";
      if (prng.happens(isDraining ? 0.5 : 0.02) && (isDraining || this.resignsAtRandom)) this.#release(DEFAULT_LOCK);
      for (const lock of NAMED_LOCKS) {
        this.#request(lock);
        if (prng.happens(0.1)) this.#release(lock);
      }
    });
  }

  #request(lock: string): LeaderResponse | LockResponse | null {
    if (this.sidecar === null || this.paused || !this.hasApplication) return null;
    const { scheduler, holds } = this.#world;
    const { application, requestLock } = this.sidecar.services;
    const client = this.#client;
    const response = lock === DEFAULT_LOCK ? application.leader() : requestLock({ name: lock, client, wants: "lock" });
    const { isLeader, token, deadlineMonotonicNs } = response;
    if (!isLeader || token === null || deadlineMonotonicNs === null) return response;
    const untilMs = this.clock.whenMonotonic(Number(deadlineMonotonicNs) / 1e6, scheduler.nowMs);
    try {
      const hold = holds.onGrant({ lock, client, token, untilMs }, scheduler.nowMs);
      if (hold !== this.#holds.get(lock)) this.#world.onAcquired(this.sidecar, describe(hold));
      this.#holds.set(lock, hold);
    } catch (error) {
      this.#world.fail(error);
    }
    return response;
  }

  /** Stops working, and resigns. The sidecar refuses if the lock has been lost or no other pod can lead. */
  #release(lock: string): void {
    const { sidecar } = this;
    const hold = this.#holds.get(lock);
    if (hold === undefined || sidecar === null || this.paused) return;
    this.#holds.delete(lock);
    hold.untilMs = Math.min(hold.untilMs, this.#world.scheduler.nowMs);
    const { application, locks } = sidecar.services;
    const resign = async (): Promise<void> =>
      lock === DEFAULT_LOCK ? application.resign(null, hold.token) : locks.resign(lock, hold.client, hold.token, 0);
    resign().catch((error: unknown) => error instanceof sidecar.release.TenureError || sidecar.fatal(error));
  }
}
