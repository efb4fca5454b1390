/** A simulated group whose pods are driven through the application's side of named locks. */
import type { NodeLocks } from "../../../src/features/locks/service.ts";
import type { TenureNode } from "../../../src/node/node.ts";
import { type SidecarOptions, featuresOf } from "../../simulation/engine/features.ts";
import type { LockRequest, LockResponse, ShareRequest } from "../../../src/features/locks/api.ts";
import { type NodeWorld, FeatureWorld } from "../../simulation/engine/node-world.ts";
import { D } from "../../support/timing.ts";

type Option = "applicationTimeoutMs" | "drainTimeoutMs" | "fastRecovery" | "jobName" | "limits" | "maxDrainMs";
type Options = Partial<Pick<SidecarOptions, Option>>;

export const requestFor = (name: string, client: string | null): LockRequest => ({ name, client, wants: "lock" });

/** A request for a share of the set "orders". */
export function shareRequestFor(size: number, client: string, more = true): ShareRequest {
  return { wants: "share", set: "orders", size, more, client };
}

export class LockPods {
  readonly world: NodeWorld;
  readonly #locks = new Map<TenureNode, NodeLocks>();

  constructor(world: NodeWorld) {
    this.world = world;
  }

  /** Resolves once the group grants named locks. */
  static async start(size: number, options: Options = {}): Promise<LockPods> {
    const pods = new LockPods(await FeatureWorld.formed(size, options));
    await pods.acquire(0, "warm-up", "setup");
    pods.locks(0).resign("warm-up", "setup", null, 0);
    await pods.world.run(D);
    return pods;
  }

  /** The leader, followed by the other pods. */
  get byRole(): readonly number[] {
    const leader = this.world.leader();
    return [leader, ...this.world.ordinals().filter((pod) => pod !== leader)];
  }

  locks(pod: number): NodeLocks {
    const node = this.world.node(pod);
    const locks = this.#locks.get(node) ?? featuresOf(node).locks;
    this.#locks.set(node, locks);
    return locks;
  }

  request(pod: number, name: string, client: string | null): LockResponse {
    return this.locks(pod).requestLock(requestFor(name, client)).response;
  }

  /** Polls until the client holds the lock, and returns how long that took in ms. */
  async acquire(pod: number, name: string, client: string | null): Promise<number> {
    const from = this.world.clock.nowMs;
    await this.world.until(`${client} holds ${name}`, () => this.request(pod, name, client).isLeader, 20 * D);
    return this.world.clock.nowMs - from;
  }

  /** Acquires the locks for a connected client, which keeps them without polling. */
  async holdAll(pod: number, names: readonly string[], client = "holder"): Promise<void> {
    this.locks(pod).trackConnection(client);
    const holdsAll = (): boolean => names.map((name) => this.request(pod, name, client).isLeader).every(Boolean);
    await this.world.until(`${client} holds ${names.length} locks`, holdsAll, 20 * D);
  }

  held(pod: number): readonly string[] {
    const { held } = this.locks(pod).list();
    return held.map(({ name }) => name);
  }
}
