/** Most seeds have a group lease so short that its expiry would satisfy a check of a notice or a recovery ticket. */
import { checkRecovery, waitUntil } from "../invariants/liveness.ts";
import type { World } from "../engine/world.ts";

/** Restarts the sidecars with this group lease, and waits until the Lease has it. */
export function lengthenGroupLease(world: World, durationMs: number): void {
  const { env, machines, scheduler, swarm } = world;
  scheduler.after(0, () => {
    for (const machine of machines) {
      const { settings } = machine;
      machine.settings = { ...settings, overrides: { ...settings.overrides, groupLeaseDurationMs: durationMs } };
      machine.restart();
    }
  });
  world.runUntil(scheduler.nowMs);
  checkRecovery(world, env);

  const isWritten = (): boolean => (env.groupLease.object?.record?.durationMs ?? 0) >= durationMs;
  const untilMs = scheduler.nowMs + durationMs;
  waitUntil(world, isWritten, { untilMs, stepMs: swarm.unitMs, rule: "heals", missing: "the longer group lease" });
}
