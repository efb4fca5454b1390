/**
 * Reports every step of every core and lock state machine to the invariant checker. The node constructs them itself, so
 * this module wraps their `step` methods without changing their behavior.
 */
import type { Now } from "../../../src/base/types.ts";
import type { LockEffects, LockInput, LockTime } from "../../../src/features/locks/protocol/effect.ts";
import { LockStateMachine } from "../../../src/features/locks/protocol/state-machine.ts";
import { Core } from "../../../src/core/raft/core.ts";
import type { Effects, Input } from "../../../src/core/raft/effect.ts";
import type { ClockReading } from "./ports/clock-port.ts";

const shippedStep = Core.prototype.step;
const shippedLockStep = LockStateMachine.prototype.step;

function isReading(now: Now): now is ClockReading {
  return "sidecar" in now;
}

Core.prototype.step = function step(this: Core, input: Input, now: Now): Effects {
  if (!isReading(now)) return shippedStep.call(this, input, now);
  now.sidecar.machine.countStep();
  now.sidecar.beforeStep(this);
  const effects = shippedStep.call(this, input, now);
  now.sidecar.afterStep(this, input, effects, now);
  return effects;
};

LockStateMachine.prototype.step = function step(
  this: LockStateMachine,
  input: LockInput,
  now: LockTime,
  isBatched?: boolean,
): LockEffects {
  if (isReading(now)) now.sidecar.machine.countStep();
  return shippedLockStep.call(this, input, now, isBatched);
};
