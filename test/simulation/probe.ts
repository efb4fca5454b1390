/**
 * Reports every step of every core to the invariant checker. The node constructs its own core, so this module wraps
 * `Core.prototype.step` without changing its behavior.
 */
import type { Now } from "../../src/base/types.ts";
import { Core } from "../../src/raft/core.ts";
import type { Effects, Input } from "../../src/raft/effect.ts";
import type { ClockReading } from "./ports/clock-port.ts";

const shippedStep = Core.prototype.step;

function isReading(now: Now): now is ClockReading {
  return "sidecar" in now;
}

Core.prototype.step = function step(this: Core, input: Input, now: Now): Effects {
  if (!isReading(now)) return shippedStep.call(this, input, now);
  now.sidecar.beforeStep(this);
  const effects = shippedStep.call(this, input, now);
  now.sidecar.afterStep(this, input, effects, now);
  return effects;
};
