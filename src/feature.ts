/**
 * The interface through which an optional feature attaches to a sidecar. src/features/index.ts lists the features.
 *
 * A feature declares the types of its peer messages, events and status fields by augmenting the interfaces of
 * src/ports, so that the election imports none of them.
 */
import type { Routes } from "./adapters/api/routes.ts";
import type { PodWarning } from "./adapters/kubernetes/pod-warnings.ts";
import type { LogLine } from "./adapters/ops/log-lines.ts";
import type { ExtraMetrics } from "./adapters/ops/metrics.ts";
import type { MessageFormat } from "./adapters/transport/codec.ts";
import type { Hooks } from "./ports/hooks.ts";
import type { NodeEvent } from "./ports/observer.ts";

export interface Feature {
  readonly hooks: Hooks;
  readonly messages: MessageFormat;
  readonly routes?: Routes;
  readonly metrics?: ExtraMetrics;
  /** Returns null for an event that is not the feature's own. */
  readonly logLineFor: (event: NodeEvent) => LogLine | null;
  /** Returns the warning that the event adds to `kubectl describe pod`, if any. */
  readonly warningFor?: (event: NodeEvent) => PodWarning | null;
}
