/** A pod starts on the data directory of an incompatible version, whose group cannot be continued. */
import { expect, it } from "vitest";
import type { LegacyGroup } from "../../src/ports/storage.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";

/** The token base is far above the one derived from the wall clock, as if that clock had been set back. */
const LEGACY_GROUP: LegacyGroup = { tokenBase: 2 ** 50, promiseMs: 7_000 };

it("bootstraps a group with higher tokens once the old group's lease has expired", async () => {
  const world = new NodeWorld();
  const startedMs = world.clock.nowMs;
  await world.add(0, {}, ({ options: { storage } }) => {
    const load = storage.load.bind(storage);
    storage.load = async () => ({ ...(await load()), legacyGroup: LEGACY_GROUP });
  });
  await world.until("a pod holds the lock", () => world.holders().length === 1);
  expect(world.node(0).tokenBase).toBeGreaterThan(LEGACY_GROUP.tokenBase);
  expect(world.clock.nowMs - startedMs).toBeGreaterThanOrEqual(LEGACY_GROUP.promiseMs);
  expect(world.clock.nowMs - startedMs).toBeLessThan(2 * LEGACY_GROUP.promiseMs);
});
