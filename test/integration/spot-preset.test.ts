/** The chart's preset for spot instances and single replicas does what docs/operations/production.md states. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { parseDuration } from "../../src/base/duration.ts";
import { IMMEDIATE, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { leaderlessMs, loseAllBut, setApi, settled, TIMING } from "./support/tickets.ts";

const { lease } = v.parse(
  v.strictObject({ lease: v.strictObject({ groupDuration: v.pipe(v.string(), v.transform(parseDuration)) }) }),
  parse(readFileSync(join(import.meta.dirname, "../../charts/tenure/values-spot.yaml"), "utf8")),
);
const PRESET = { timing: TIMING, groupLeaseDurationMs: lease.groupDuration };
/** A waiting pod checks the Lease once per second. */
const READ_INTERVAL_MS = 1_000;

describe.each([1, 2, 3])("%i pods with the spot preset", (size) => {
  it("have a leader 30 s after all of them are replaced", async () => {
    const world = await settled(size, PRESET);
    for (const pod of world.ordinals()) await world.kill(pod, "lost");
    for (let pod = 0; pod < size; pod += 1) await world.start(pod);
    expect(await leaderlessMs(world, 35_000)).toBeLessThanOrEqual(30_000 + READ_INTERVAL_MS);
  });

  it("keep their leader through an API server outage of 16 s that begins just before a renewal", async () => {
    const world = await settled(size, PRESET);
    const untilRenewed = async (): Promise<number> => {
      const { version } = world.groupLease.object ?? {};
      await world.until("the Lease is renewed", () => world.groupLease.object?.version !== version);
      return world.clock.nowMs;
    };
    const renewedAtMs = [await untilRenewed(), await untilRenewed(), await untilRenewed()] as const;
    await world.run(renewedAtMs[1] - renewedAtMs[0] - 50);
    setApi(world, UNREACHABLE);
    expect(await leaderlessMs(world, 16_000)).toBe(0);
    setApi(world, IMMEDIATE);
    expect(await leaderlessMs(world, 10_000)).toBe(0);
  });
});

it.each([
  { size: 2, limitMs: 2_000 },
  { size: 3, limitMs: 10_000 },
])("the survivor of $size pods with the spot preset recovers as fast as by default", async ({ size, limitMs }) => {
  const world = await settled(size, PRESET);
  await loseAllBut(world, world.follower());
  expect(await leaderlessMs(world, 15_000)).toBeLessThanOrEqual(limitMs);
});
