/** The options with which every harness starts a node. A new required option needs its default for tests only here. */
import type { NodeOptions } from "../../src/node/options.ts";

export const NODE_DEFAULTS = {
  group: "app",
  podUid: null,
  groupLeaseDurationMs: null,
  fastRecovery: true,
  priority: 0,
  drainTimeoutMs: 0,
  applicationTimeoutMs: 0,
  version: "test",
} as const satisfies Partial<NodeOptions>;
