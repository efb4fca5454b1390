import { expect, it, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { DEFAULTS, lockClient } from "./support/lock-clients.ts";
import { featuresOf } from "../simulation/engine/features.ts";
import { FeatureWorld } from "../simulation/engine/node-world.ts";

it("a delayed grant does not revive a hold whose release was acknowledged late (N7)", async () => {
  const world = await FeatureWorld.formed(3, DEFAULTS);
  await world.run(15_000);
  if (world.leader() !== 0) await world.moveTo(0);
  const locks = featuresOf(world.node(1)).locks;
  const request = (client: string) => locks.requestLock({ name: "report", client, wants: "lock" }).response;
  await world.until("the first client acquires the lock", () => request("first").isLeader);
  const token = present(request("first").token, "a holder has a token");
  await world.run(500);

  // The reports of pod 1 are lost for 9.4 s. Updates that repeat its grant are delayed.
  const releasedAtMs = world.clock.nowMs;
  const { transport } = world.node(1).options;
  const send = transport.send.bind(transport);
  vi.spyOn(transport, "send").mockImplementation((to, message) =>
    message.kind === "lockReport" && world.clock.nowMs < releasedAtMs + 9_400 ? true : send(to, message),
  );
  const receiver = featuresOf(world.node(1)).locks.local;
  const receive = receiver.onMessage.bind(receiver);
  const delayed: Parameters<typeof receive>[] = [];
  let late: Parameters<typeof receive> | undefined;
  vi.spyOn(receiver, "onMessage").mockImplementation((from, message) => {
    if (message.kind !== "lockUpdate") return receive(from, message);
    if (message.rows.some((row) => row.token === token)) return void delayed.push([from, message]);
    if (late !== undefined && from.name === "app-2") {
      receive(...late);
      late = undefined;
    }
    receive(from, message);
  });
  locks.resign("report", "first", token, 0);
  await world.run(9_000);
  await world.moveTo(2);
  await world.run(releasedAtMs + 10_100 - world.clock.nowMs);
  const rival = lockClient(world, 0);
  await world.until("pod 0 acquires the lock", () => rival().isLeader, 500);

  // Two handovers give pod 1 a new session with the same leader, and the delayed update arrives first.
  await world.moveTo(0);
  request("second");
  await world.run(20);
  late = present(delayed.at(-1), "the leader has repeated the grant");
  await world.moveTo(2);
  await world.run(20);
  expect([rival(), request("second")].filter(({ isLeader }) => isLeader).map((each) => each.token)).toEqual([
    rival().token,
  ]);
});
