/** `tenure raise-tokens` beside the last release, in the black-box simulator, which checks every deadline and token. */
import { expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import type { RaiseResult } from "../../src/cli/raise-tokens.ts";
import { tokenBaseOf } from "../../src/core/lease/token.ts";
import { DEFAULT_LOCK } from "../simulation/black-box/holds.ts";
import { NAMED_LOCKS, type Pod } from "../simulation/black-box/pod.ts";
import type { BlackBoxWorld } from "../simulation/black-box/world.ts";
import { outsideMicrotasks } from "../simulation/engine/microtasks.ts";
import { YEAR_SECONDS } from "../simulation/faults/token-raises.ts";
import { raiseTokensIn } from "../simulation/upgrade/raise-tokens.ts";
import { CURRENT, LAST_RELEASE, type Release } from "../simulation/upgrade/releases.ts";
import { createWorld, runUntil } from "../simulation/upgrade/simulate.ts";

const REPAIR_MS = 30_000;

interface Lockout {
  readonly world: BlackBoxWorld;
  readonly leader: Pod;
  /** A token from a clock that is a year ahead. */
  readonly token: number;
  /** Receives the result of the command, which has begun in the first pod that has it. */
  readonly results: readonly RaiseResult[];
}

/** The first pod leads, and no application resigns. */
function raiseIn(releases: readonly Release[]): Lockout {
  const settings = { replicas: releases.length, rates: "exact", groupLeaseMs: 300_000, fastRecovery: true } as const;
  const world = createWorld(1, LAST_RELEASE, settings);
  world.directory.faulty = false;
  for (const pod of world.pods) {
    pod.image = present(releases[pod.position], "each pod has a version");
    pod.resignsAtRandom = false;
    pod.start();
    runUntil(world, 5_000, () => false);
  }

  const leader = present(world.pods[0], "there must be a pod");
  const token = tokenBaseOf(leader.clock.wallSeconds(world.scheduler.nowMs) + YEAR_SECONDS);
  const sidecar = present(world.pods[releases.indexOf(CURRENT)]?.sidecar ?? null, "a pod must have the command");
  const results: RaiseResult[] = [];
  void raiseTokensIn(sidecar, token).then((result) => results.push(result));
  return { world, leader, token, results };
}

function areAllAbove({ world, token }: Lockout): boolean {
  return [DEFAULT_LOCK, ...NAMED_LOCKS].every((lock) => (world.holds.latest.get(lock)?.token ?? 0) > token);
}

function restart(pod: Pod, image: Release): void {
  pod.kill("kept");
  pod.image = image;
  pod.start();
}

it.each([
  ["members of the last release follow the raise", [CURRENT, LAST_RELEASE, LAST_RELEASE]],
  ["a leader of the last release completes the raise", [LAST_RELEASE, CURRENT, CURRENT]],
])("%s", (_title, releases) =>
  outsideMicrotasks(() => {
    const lockout = raiseIn(releases);
    const { world, results } = lockout;
    expect(runUntil(world, REPAIR_MS, () => areAllAbove(lockout))).toBe(true);
    expect(results).toMatchObject([{ kind: "raised" }]);
    expect(new Set(world.pods.map(({ sidecar }) => sidecar?.services.node.groupId)).size).toBe(1);
  }),
);

/**
 * Rolls all pods back at one of the leader's writes to its disk or the Lease, and then forward again. Returns whether
 * the new group had begun by that step.
 */
function rollBackAt(step: number, size: number): boolean {
  const lockout = raiseIn(Array.from({ length: size }, () => CURRENT));
  const { world, leader, token } = lockout;
  const isAbove = (name: string): boolean => Number(world.lease.annotations[name]) > token;
  let steps = 0;
  let wasComplete = false;
  let isRolledBack = false;
  world.onActivity = (pod, { kind }) => {
    const isStep = isAbove("tenure/token-ceiling") && pod === leader && kind !== "event" && kind !== "message";
    if (!isStep || steps++ !== step) return;
    wasComplete = isAbove("tenure/token-base");
    world.scheduler.after(0, () => {
      for (const each of world.pods) restart(each, LAST_RELEASE);
      isRolledBack = true;
    });
  };
  expect(runUntil(world, REPAIR_MS, () => isRolledBack)).toBe(true);

  // A restart in the middle of a bootstrap leaves a group without members, whose lease must expire.
  const sinceMs = world.scheduler.nowMs + 10_000;
  const isLed = (): boolean => (world.holds.latest.get(DEFAULT_LOCK)?.untilMs ?? 0) > sinceMs;
  expect(runUntil(world, 330_000, isLed), `a leader after step ${step}`).toBe(true);

  for (const pod of world.pods) restart(pod, CURRENT);
  const isRaised = runUntil(world, REPAIR_MS, () => areAllAbove(lockout));
  expect(isRaised, `the tokens after step ${step}`).toBe(true);
  return wasComplete;
}

it.each([1, 3])("a rollback of %i pods at any step keeps the locks safe and the request", (size) =>
  outsideMicrotasks(() => {
    let step = 0;
    while (!rollBackAt(step, size)) step += 1;
    expect(step).toBeGreaterThan(5);
  }),
);
