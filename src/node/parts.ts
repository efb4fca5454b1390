/** The parts of a node that its phases share. node.ts creates them. */
import type { Hooks } from "../ports/hooks.ts";
import type { GroupLeaseManager } from "./group-lease/manager.ts";
import type { NodeOptions } from "./options.ts";
import type { Peers } from "./peers.ts";
import type { Lifecycle } from "./phase.ts";
import type { PodState } from "./pod-state.ts";
import type { ReplicaManager } from "./replica-manager.ts";

export interface NodeParts {
  readonly node: NodeOptions;
  readonly lifecycle: Lifecycle;
  readonly pod: PodState;
  readonly peers: Peers;
  readonly replicas: ReplicaManager;
  readonly groupLease: GroupLeaseManager;
  readonly features: readonly Hooks[];
}
