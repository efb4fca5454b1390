/**
 * Reports every step of every core and lock state machine to the invariant checker. The node constructs them itself, so
 * this module wraps their methods without changing their behavior.
 */
import type { Now } from "../../../src/base/types.ts";
import {
  type LockEffects,
  type LockInput,
  LockOutbox,
  type LockTime,
} from "../../../src/features/locks/protocol/effect.ts";
import type { LockMessage } from "../../../src/features/locks/protocol/message.ts";
import { LockStateMachine } from "../../../src/features/locks/protocol/state-machine.ts";
import { Core } from "../../../src/core/raft/core.ts";
import type { Effects, Input } from "../../../src/core/raft/effect.ts";
import type { LeadershipView } from "../../../src/core/raft/leadership-view.ts";
import type { NodeProcess } from "./node-process.ts";
import type { ClockReading } from "./ports/clock-port.ts";

const shippedStep = Core.prototype.step;
const shippedView = Core.prototype.leadershipView;
const shippedLockStep = LockStateMachine.prototype.step;
const shippedTakeLoopback = LockOutbox.prototype.takeLoopback;

const sidecars = new WeakMap<Core, NodeProcess>();
/** The time of a lock step does not name its process, so the core whose view the step reads identifies that. */
let lockStep: { sidecar?: NodeProcess | undefined; lastLoopback?: LockMessage | undefined } = {};

function isReading(now: Now): now is ClockReading {
  return "sidecar" in now;
}

Core.prototype.step = function step(this: Core, input: Input, now: Now): Effects {
  if (!isReading(now)) return shippedStep.call(this, input, now);
  sidecars.set(this, now.sidecar);
  now.sidecar.machine.countStep();
  now.sidecar.beforeStep(this);
  const effects = shippedStep.call(this, input, now);
  now.sidecar.afterStep(this, input, effects, now);
  return effects;
};

Core.prototype.leadershipView = function leadershipView(this: Core): LeadershipView {
  lockStep.sidecar = sidecars.get(this);
  return shippedView.call(this);
};

LockOutbox.prototype.takeLoopback = function takeLoopback(this: LockOutbox): LockMessage | undefined {
  const message = shippedTakeLoopback.call(this);
  lockStep.lastLoopback = message ?? lockStep.lastLoopback;
  return message;
};

LockStateMachine.prototype.step = function step(
  this: LockStateMachine,
  input: LockInput,
  now: LockTime,
  isBatched?: boolean,
): LockEffects {
  lockStep = {};
  const effects = shippedLockStep.call(this, input, now, isBatched);
  if (lockStep.lastLoopback !== undefined) lockStep.sidecar?.afterLockStep(lockStep.lastLoopback);
  return effects;
};
