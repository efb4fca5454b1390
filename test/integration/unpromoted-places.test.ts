/** Unpromoted pods yield their votes and places, even if no application requests leadership. */
import { expect, it } from "vitest";
import { FeatureWorld, nameOf, type NodeWorld } from "../simulation/engine/node-world.ts";
import { setPromoted } from "./support/promotion.ts";

const BLUE = [0, 1, 2, 3, 4];
const GREEN = [5, 6, 7, 8, 9];

async function withPreview(maxMembers: number | null): Promise<NodeWorld> {
  const world = new FeatureWorld(10);
  for (const pod of [...BLUE, ...GREEN]) {
    await world.add(pod, { maxMembers, applicationTimeoutMs: 5_000, location: { node: `node-${pod}`, zone: null } });
    setPromoted(world, [pod], BLUE.includes(pod));
    await world.run(3_000, 100);
  }
  await world.run(10_000, 100);
  return world;
}

const membersOf = (world: NodeWorld): readonly number[] => [...BLUE, ...GREEN].filter((pod) => world.isMember(pod));

it("moves a quorum of the votes to the promoted revision", async () => {
  const world = await withPreview(null);
  setPromoted(world, GREEN, true);
  setPromoted(world, BLUE, false);
  await world.run(10_000, 100);

  const voters = new Set(world.configuration().voters.map(({ name }) => name));
  expect(GREEN.filter((pod) => voters.has(nameOf(pod))).length).toBeGreaterThanOrEqual(3);
});

it("gives all places of a full group to the promoted revision, and none to another unpromoted pod", async () => {
  const world = await withPreview(5);
  setPromoted(world, BLUE, false);
  await world.run(10_000, 100);
  expect(membersOf(world)).toEqual(BLUE);

  setPromoted(world, GREEN, true);
  await world.until("the promoted pods have joined", () => GREEN.every((pod) => world.isMember(pod)), 15_000);
  await world.run(90_000, 100);
  expect(membersOf(world)).toEqual(GREEN);
});
