/**
 * Shows the checks each step of every core, with input and effects. The node makes its core itself, so the class is
 * wrapped here; the step itself is unchanged.
 */
import type { Now } from "../../src/base/types.ts";
import { Core } from "../../src/raft/core.ts";
import type { Effects, Input } from "../../src/raft/effect.ts";
import type { Reading } from "./ports/clock-port.ts";

const shippedStep = Core.prototype.step;

function isReading(now: Now): now is Reading {
  return "life" in now;
}

Core.prototype.step = function step(this: Core, input: Input, now: Now): Effects {
  if (!isReading(now)) return shippedStep.call(this, input, now);
  now.life.beforeStep(this);
  const effects = shippedStep.call(this, input, now);
  now.life.stepped(this, input, effects, now);
  return effects;
};
