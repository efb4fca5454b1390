/** The faults of the upgrade simulation. Each seed enables a subset, and every fault is undone after a random time. */
import { tokenBaseOf } from "../../../src/core/lease/token.ts";
import { YEAR_SECONDS } from "../faults/token-raises.ts";
import { LinkFaults } from "../faults/link-faults.ts";
import { sharing } from "../engine/locations.ts";
import type { FaultKind } from "../configuration/swarm.ts";
import type { Pod } from "../black-box/pod.ts";
import type { BlackBoxWorld } from "../black-box/world.ts";
import { raiseTokensIn } from "./raise-tokens.ts";
import { CURRENT } from "./releases.ts";

export const UPGRADE_FAULTS = [
  "crash",
  "rebirth",
  "pause",
  "partition",
  "clog",
  "isolate",
  "quorumLoss",
  "apiCut",
  "apiAway",
  "nodeLoss",
  "zoneLoss",
] as const satisfies readonly FaultKind[];
type Fault = (typeof UPGRADE_FAULTS)[number];

export class UpgradeFaults {
  readonly #world: BlackBoxWorld;
  readonly #enabled: readonly Fault[];
  readonly #links: LinkFaults;
  readonly #active = new Set<() => void>();
  /** The duration of the fault that is being injected. */
  #durationMs = 0;

  constructor(world: BlackBoxWorld) {
    const { scheduler, prng, network, listeners, machines, transcript } = world;
    const undoLater = (undo: () => void): true => this.#undoLater(undo);
    this.#world = world;
    this.#enabled = UPGRADE_FAULTS.filter((fault) => fault === "partition" || prng.happens(0.6));
    this.#links = new LinkFaults({ scheduler, prng, network, listeners, machines, transcript, undoLater });
  }

  /** Injects faults at random times until the fault phase ends. */
  begin(everyMs: number): void {
    const { scheduler, prng } = this.#world;
    scheduler.after(prng.exponential(everyMs), () => {
      if (!this.#world.isFaultPhase) return;
      this.injectOne();
      this.begin(everyMs);
    });
  }

  /** An operator runs `raise-tokens` at random times, and a fault often follows the start of the release. */
  beginRaises(everyMs: number): void {
    const { scheduler, prng } = this.#world;
    this.#world.onActivity = (_pod, activity) => {
      if (activity.kind === "event" && activity.event.kind === "raisingTokens" && prng.happens(0.4))
        scheduler.after(prng.logUniform(1, 2_000), () => this.injectOne());
    };

    const raise = (): void => {
      if (!this.#world.isFaultPhase) return;
      const { sidecar, clock } = prng.pick(this.#world.pods);
      const token = tokenBaseOf(clock.wallSeconds(scheduler.nowMs) + prng.pick([0, 0, YEAR_SECONDS * prng.next()]));
      if (sidecar?.release === CURRENT && !sidecar.machine.paused) void raiseTokensIn(sidecar, token);
      scheduler.after(prng.exponential(everyMs), raise);
    };
    scheduler.after(prng.exponential(everyMs), raise);
  }

  end(): void {
    for (const undo of this.#active) undo();
    this.#active.clear();
  }

  injectOne(): void {
    const { prng, pods, counters, swarm, isFaultPhase } = this.#world;
    if (!isFaultPhase) return;
    const [fault, target] = [prng.pick(this.#enabled), prng.pick(pods)];
    // Faults end at about the time of a failover, of a recovery with a ticket, or of the expiry of the group lease.
    this.#durationMs = prng.pick([1_000, 3_000, 3_000, 12_000, 12_000, swarm.groupLeaseMs]) * prng.between(0.3, 1.7);
    this.#world.log(-1, `fault ${fault} for ${this.#durationMs.toFixed(0)} ms, aimed at n${target.position}`);
    counters[fault] += 1;
    this.#inject(fault, target);
  }

  #inject(fault: Fault, target: Pod): unknown {
    const { prng, machines } = this.#world;
    const others = machines.filter((pod) => pod !== target);
    switch (fault) {
      case "crash":
      case "rebirth":
        target.kill(fault === "crash" ? "kept" : "deleted");
        return this.#undoLater(() => target.start());
      case "pause":
        target.pause();
        return this.#undoLater(() => target.resume());
      case "partition":
        return this.#links.cut(this.#links.partition(target), 0);
      case "clog":
        return this.#links.clog(this.#links.partition(target));
      case "isolate":
        this.#links.cut(this.#links.isolation(target), 0);
        return this.#inject("apiCut", target);
      case "quorumLoss":
        // The other pods either fail, or keep running without the access to the API server that a revocation needs.
        if (prng.happens(0.4)) return others.map((pod) => this.#inject(prng.pick(["crash", "rebirth"]), pod));
        this.#links.cut(this.#links.isolation(target), 0);
        return others.map((pod) => this.#inject("apiCut", pod));
      case "nodeLoss":
      case "zoneLoss": {
        const [lost, fate] = [sharing(fault, target, machines), prng.pick(["apiCut", "crash", "rebirth"] as const)];
        this.#links.cut(this.#links.boundary(lost), 0);
        return lost.map((pod) => this.#inject(fate, pod));
      }
      case "apiCut":
        target.apiCuts += 1;
        return this.#undoLater(() => (target.apiCuts -= 1));
      case "apiAway":
        return machines.map((pod) => this.#inject("apiCut", pod));
    }
  }

  #undoLater(undo: () => void): true {
    const { scheduler, prng } = this.#world;
    this.#active.add(undo);
    scheduler.after(this.#durationMs * prng.between(1, 1.2), () => this.#active.delete(undo) && undo());
    return true;
  }
}
