/** A pod on the directory of an earlier version, whose group nobody can go on with. */
import { expect, it } from "vitest";
import type { LegacyGroup } from "../../src/ports/storage.ts";
import { NodeWorld } from "../simulation/node-world.ts";

/** Far above what the wall clock gives: it may have been set back. */
const EARLIER: LegacyGroup = { tokenBase: 2 ** 50, promiseMs: 7_000 };

it("founds a group with larger tokens, once the lock of the old one has run out", async () => {
  const world = new NodeWorld();
  const startedMs = world.clock.nowMs;
  await world.add(0, {}, ({ options: { storage } }) => {
    const load = storage.load.bind(storage);
    storage.load = async () => ({ ...(await load()), earlier: EARLIER });
  });
  await world.until("a holder", () => world.holders().length === 1);
  expect(world.node(0).tokenBase).toBeGreaterThan(EARLIER.tokenBase);
  expect(world.clock.nowMs - startedMs).toBeGreaterThanOrEqual(EARLIER.promiseMs);
  expect(world.clock.nowMs - startedMs).toBeLessThan(2 * EARLIER.promiseMs);
});
