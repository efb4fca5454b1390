/**
 * The vocabulary of the histories. Pods are named after their parts: `first` is the first leader, `holder` is a
 * locks-only pod that holds the named lock, and the others have letters. Without a `holder`, `first` holds that lock.
 */
import { assert, present } from "../../../src/base/assert.ts";
import { recover } from "../../../src/cli/recover.ts";
import type { LeaseTiming } from "../../../src/core/lease/timing.ts";
import type { AppendRequest } from "../../../src/core/raft/message.ts";
import type { TenureNode } from "../../../src/node/node.ts";
import type { NodeApplication } from "../../../src/node/services/application.ts";
import { NodeOverview } from "../../../src/node/services/overview.ts";
import { GUARD_GROUP_ID, NOTICE_GROUP_ID } from "../../../src/ports/group-lease.ts";
import { DEFAULT_TIMING, scaledTiming } from "../configuration/scenario.ts";
import { DEFAULT_LOCK, type Hold } from "../black-box/holds.ts";
import type { Pod } from "../black-box/pod.ts";
import { CURRENT, LAST_RELEASE } from "../upgrade/releases.ts";
import type { Sidecar } from "../black-box/sidecar.ts";
import type { Activity } from "../black-box/world.ts";
import { type Conditions, LEASE_FACTORS } from "./conditions.ts";
import type { History } from "./histories.ts";
import { Stage } from "./stage.ts";

/**
 * The stalls that give the first leader its lease. The first of two stalls fixes the time of the next heartbeat, so
 * that the second has a known effect. It also stretches the lease enough to survive a long second stall.
 */
const STALLS_MS: Readonly<Record<Conditions["lease"], readonly number[]>> = {
  default: [],
  doubled: [450, 750],
  stretched: [1_000, 2_000],
  "stretched-twice": [1_000, 2_000],
  shortened: [],
};
const SLOW = 1 - DEFAULT_TIMING.clockDrift;
const FAST = 1 + DEFAULT_TIMING.clockDrift;
const POLL_MS = 20;
const WAIT_MS = 30_000;
/** Far below the default of a larger group, so that the wait of `tenure recover` is as short as it can be. */
const RECOVERED_GROUP_LEASE_MS = 45_000;

export class Script {
  readonly stage: Stage;
  /** The lease under which the old holder acquires its lock. */
  readonly oldTiming: LeaseTiming;
  /** Once a fault has been injected, the events for which a script waits may never happen. */
  isDisturbed = false;
  /** The named lock of the old holder, from the time at which the group is ready. */
  oldHold: Hold | null = null;
  /** When a pod last became the Raft leader. */
  promotedAtMs = 0;
  readonly #history: History;
  readonly #conditions: Conditions;
  readonly #pods = new Map<string, Pod>();
  /** The pods that are Raft leaders by their own account, the most recent last. */
  readonly #leaders = new Set<Pod>();
  readonly #recoveredByTicket = new Set<Pod>();
  /** The latest append that any pod has sent. */
  #append: AppendRequest | null = null;

  constructor(history: History, conditions: Conditions, seed: number) {
    this.stage = new Stage(seed);
    this.oldTiming = scaledTiming(DEFAULT_TIMING, LEASE_FACTORS[conditions.lease]);
    this.#history = history;
    this.#conditions = conditions;
  }

  get isReleased(): boolean {
    const { annotations } = this.stage.world.lease;
    return annotations["tenure/released"] === "true" || annotations["tenure/group"] === GUARD_GROUP_ID;
  }

  get hasNotice(): boolean {
    return this.stage.world.lease.annotations["tenure/group"] === NOTICE_GROUP_ID;
  }

  /** The most recent leader other than the first. */
  get successor(): string {
    return [...this.#pods].find(([, pod]) => pod === this.#latestLeader && pod.name !== "first")?.[0] ?? "b";
  }

  get #latestLeader(): Pod | undefined {
    return [...this.#leaders].at(-1);
  }

  get #tickets(): number {
    return this.stage.world.lease.annotations["tenure/tickets"]?.split(" ").length ?? 0;
  }

  onActivity(pod: Pod, activity: Activity): void {
    if (activity.kind === "message" && activity.message.kind === "appendRequest") this.#append = activity.message;
    if (activity.kind !== "event") return;
    const { event } = activity;
    if (event.kind === "founded" && event.withTicket === true) this.#recoveredByTicket.add(pod);
    if (event.kind !== "roleChanged") return;
    this.#leaders.delete(pod);
    if (event.role !== "leader") return;
    this.#leaders.add(pod);
    this.promotedAtMs = this.stage.nowMs;
  }

  /** Forms the group under the old lease, and ends just after a heartbeat, when the grants last longest. */
  begin(): void {
    const { stage } = this;
    const { group, lock = "mutex" } = this.#history;
    const { lease } = this.#conditions;
    const { latest } = stage.world.holds;
    const first = this.add("first");
    this.until("the first pod leads", () => latest.has(DEFAULT_LOCK));
    for (const durationMs of STALLS_MS[lease]) this.#stallAndWait(first, durationMs);

    for (const name of group) this.add(name);
    const voters = 1 + group.filter((name) => name !== "holder").length;
    this.until("all pods are ready", () => stage.pods.every(({ isReady }) => isReady));
    this.until("all voters have tickets", () => voters === 1 || this.#tickets >= voters);

    const holder = this.#pods.get("holder") ?? first;
    const namedHold = (): Hold | undefined => [...latest.values()].find((hold) => hold.lock !== DEFAULT_LOCK);
    stage.applicationOf(holder).request(lock, "holder");
    this.until("the old holder acquires its lock", () => namedHold() !== undefined);
    stage.contend(lock, holder);
    if (lease === "stretched-twice") this.#stallAndWait(first, 2_000);
    this.wait(500);

    const round = this.#append?.round;
    this.until("the leader sends a heartbeat", () => this.#append?.round !== round);
    assert(this.#append?.leaseDurationMs === this.oldTiming.leaseDurationMs, "the leader must request the old lease");
    this.wait(POLL_MS);
    this.oldHold = namedHold() ?? null;
  }

  add(name: string): Pod {
    const { lease, clocks } = this.#conditions;
    const { oldPods = [], isRecovered = false } = this.#history;
    const witness = name.startsWith("witness");
    const timing = lease === "shortened" && name === "first" ? this.oldTiming : DEFAULT_TIMING;
    const isSlow = name === "holder" || (name === "first" && clocks === "slow-leader");
    const driftingRate = isSlow ? SLOW : FAST;
    const pod = this.stage.add({
      // The other members recognize a witness by its name.
      name: witness ? `simulated-${name}` : name,
      release: oldPods.includes(name) ? LAST_RELEASE : CURRENT,
      clockRate: clocks === "exact" ? 1 : driftingRate,
      options: {
        timing,
        witness,
        locksOnly: name === "holder",
        applicationTimeoutMs: 10 * timing.leaseDurationMs,
        renewalTimeoutMs: 2 * timing.leaseDurationMs,
        ...(isRecovered && { groupLeaseDurationMs: RECOVERED_GROUP_LEASE_MS }),
      },
    });
    this.#pods.set(name, pod);
    return pod;
  }

  /** Ends every fault that would not end by itself. Like a Deployment, it replaces the last pod that could lead. */
  heal(): void {
    this.stage.world.log(-1, "all faults end");
    this.stage.heal();
    if (!this.stage.hasCandidate) this.add("replacement");
  }

  /** Cuts the pods off or freezes them. */
  lose(...names: readonly string[]): void {
    const { absence } = this.#conditions;
    this.stage.world.log(-1, `${names.join(" and ")}: ${absence}`);
    this.stage.lose(
      names.map((name) => this.#pod(name)),
      absence,
    );
  }

  /** Deletes the pod, and waits for its exit. */
  delete(name: string): void {
    this.stage.delete(this.#pod(name));
    this.until(`${name} exits`, () => this.#pod(name).isGone);
  }

  evict(name: string, graceMs?: number): void {
    this.stage.evict(this.#pod(name), graceMs);
  }

  powerOff(...names: readonly string[]): void {
    for (const name of names) this.stage.powerOff(this.#pod(name));
  }

  /** The sidecar restarts with the default lease. */
  restart(name: string): void {
    const pod = this.#pod(name);
    pod.options = { ...pod.options, timing: DEFAULT_TIMING };
    this.stage.crash(pod, 200);
  }

  /** Deletes the last pod of a group. */
  release(name: string): void {
    // A pod with a long configured lease would outwait the old grant, so the rollout replaces that pod first.
    if (name === "first" && this.#conditions.lease === "shortened") {
      this.join("rolled");
      this.delete(name);
      return this.release("rolled");
    }
    this.stage.delete(this.#pod(name));
    this.until(`${name} releases the group`, () => this.isReleased);
  }

  found(name: string): void {
    this.add(name);
    this.awaitLeader(name);
  }

  /** Adds voters to a group of one. */
  join(...names: readonly string[]): void {
    for (const name of names) this.add(name);
    this.until(`${names.join(" and ")} can vote`, () => this.#tickets > names.length);
  }

  /** Waits until one of these pods is the most recent Raft leader. */
  awaitLeader(...names: readonly string[]): void {
    this.until(`${names.join(" or ")} leads`, () => names.some((name) => this.#pod(name) === this.#latestLeader));
  }

  awaitTicketRecovery(): void {
    this.until("a voter uses its ticket", () => [...this.#recoveredByTicket].some((pod) => pod === this.#latestLeader));
  }

  /** Runs `tenure recover` in the pod. Like an operator, it repeats the command after a refusal or an error. */
  recover(name: string): void {
    const pod = this.#pod(name);
    const { world } = this.stage;
    const confirmation = world.lease.annotations["tenure/group"]?.slice(0, 8);
    /** The sidecar process beside which the command is running. Its crash ends the command too. */
    let runningIn: Sidecar | null = null;
    const run = async (sidecar: Sidecar): Promise<void> => {
      const { node, application } = sidecar.services;
      const overview = new NodeOverview(node as TenureNode, application as NodeApplication);
      const sleep = (durationMs: number): Promise<void> =>
        new Promise((resolve) => sidecar.after(durationMs / pod.clock.rate, resolve));
      const cluster = () => sleep(0).then(() => overview.cluster());
      runningIn = sidecar;
      try {
        await recover({ store: sidecar.openGroupLease(), cluster, confirmation, sleep, onProgress: () => undefined });
      } catch (error) {
        if (!(error instanceof sidecar.release.TenureError)) world.fail(error);
      }
      await sleep(1_000);
      runningIn = null;
    };

    const runUntilReleased = (): boolean => {
      if (this.isReleased) return true;
      if (pod.sidecar !== null && pod.sidecar !== runningIn) void run(pod.sidecar);
      return false;
    };
    this.until("the command releases the group", runUntilReleased, RECOVERED_GROUP_LEASE_MS);
  }

  wait(durationMs: number): void {
    const { scheduler } = this.stage.world;
    // The caller may have called into a sidecar, whose microtasks run only after an event.
    scheduler.after(0, () => undefined);
    scheduler.runUntil(scheduler.nowMs + durationMs);
  }

  until(description: string, condition: () => boolean, limitMs = WAIT_MS): void {
    const endMs = this.stage.nowMs + limitMs;
    while (!condition()) {
      if (this.stage.nowMs >= endMs) return assert(this.isDisturbed, `timed out waiting until ${description}`);
      this.wait(POLL_MS);
    }
  }

  #stallAndWait(pod: Pod, durationMs: number): void {
    this.stage.stall(pod, durationMs);
    this.wait(durationMs + 100);
  }

  #pod(name: string): Pod {
    return present(this.#pods.get(name), `the history must have added ${name}`);
  }
}
