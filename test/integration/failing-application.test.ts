/** An application that fails in every pod stays visible at the longest pause of the libraries. */
import { expect, it } from "vitest";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { NodeWorld } from "../simulation/node-world.ts";

const PAUSE_MS = 15_000;
const POLL_MS = 100;

/** Leads once, and resigns. */
async function serveTerm(world: NodeWorld, application: NodeApplication, hasFailed: boolean): Promise<void> {
  const client = `worker-${Math.round(world.clock.nowMs)}`;
  const disconnect = application.trackConnection(client);
  while (!application.leader(client).isLeader) await world.run(POLL_MS);

  const { token } = application.leader(client);
  disconnect();
  await Promise.all([application.resign(null, token, false, hasFailed), world.run(POLL_MS)]);
}

it.each([1, 3])("each of %i pods reports repeated failures until they cease", async (size) => {
  const world = await NodeWorld.formed(size, { applicationTimeoutMs: 20_000 });
  const pods = world.ordinals().map((pod) => {
    const application = new NodeApplication(world.node(pod));
    return { application, overview: new NodeOverview(world.node(pod), application) };
  });
  const playRound = async (hasFailed: boolean): Promise<readonly unknown[]> => {
    for (const { application } of pods) await serveTerm(world, application, hasFailed);
    await world.run(PAUSE_MS, POLL_MS);
    return pods.map(({ overview }) => overview.cluster().trouble);
  };
  const healthy = pods.map(() => null);

  expect(await playRound(true)).toEqual(healthy);
  expect(await playRound(true)).toEqual(healthy);
  for (let failures = 3; failures <= 8; failures += 1) {
    expect(await playRound(true)).toEqual(pods.map((): unknown => expect.stringContaining(`failed ${failures} times`)));
  }
  // TenureFlapping counts these tenures.
  const counted = world.events.filter(({ event }) => event.kind === "holding" && event.isForNextPoll !== true);
  expect(counted.length).toBeGreaterThanOrEqual(8 * size);

  for (let round = 0; round < 3; round += 1) await playRound(false);
  expect(await playRound(false)).toEqual(healthy);
  expect(await playRound(true)).toEqual(healthy);
});
