/**
 * A library starts no work on a grant that is much shorter than its own pod's lease. The leader therefore has to cover
 * the lease of every pod that uses named locks, as far as it may stretch (L12).
 */
import { maxStretchOf } from "../../../src/core/lease/stretch.ts";
import type { Machine } from "../engine/machine.ts";
import type { World } from "../engine/world.ts";
import { LibraryWork, sessionHolder } from "../workloads/library-work.ts";
import { describeNodes } from "./liveness.ts";
import { isServed, recoveryMs, responseMs, ROUND_TRIPS_MS } from "./lock-service.ts";
import { check } from "./violation.ts";

/** Every pod whose lease any leader can cover starts work under a lock of its own. */
export function checkUsableGrants(world: World): void {
  const { scheduler, env, machines } = world;
  const timings = machines.flatMap(({ sidecar }) => sidecar?.node.options.timing ?? []);
  const coveredMs = Math.min(...timings.map((timing) => timing.leaseDurationMs * maxStretchOf(timing)));
  // No grant outlasts the group lease. Some seeds make it shorter than two leases, which a real sidecar refuses.
  const groupLeasesMs = machines.flatMap(({ sidecar }) => sidecar?.node.options.groupLeaseDurationMs ?? []);
  const longestMs = Math.min(coveredMs, Math.min(...groupLeasesMs) / 2);
  const isCovered = ({ settings }: Machine): boolean => settings.timing.leaseDurationMs <= longestMs;
  const work = machines
    .filter((machine) => isServed(world, machine) && isCovered(machine))
    .map((machine) => new LibraryWork(machine, env, sessionHolder(`usable-${machine.position}`)));

  const endMs = scheduler.nowMs + recoveryMs(world) + 2 * responseMs(world);
  const waiting = (): readonly string[] => work.flatMap(({ hasStarted, machine }) => (hasStarted ? [] : machine.name));
  while (waiting().length > 0 && scheduler.nowMs < endMs) world.runUntil(scheduler.nowMs + ROUND_TRIPS_MS);
  for (const each of work) each.cancel();

  const detail = (): string => `no grant lets ${waiting().join(", ")} start work; ${describeNodes(world)}`;
  check(waiting().length === 0, "named liveness", detail);
}
