import { expect, it } from "vitest";
import { Peers } from "../../../src/node/peers.ts";
import { memberAt } from "../../support/cluster.ts";

it("does not follow a redirect loop between two members that name each other as the leader", () => {
  const transport = { setPeers: () => undefined, connectedId: () => null, hostOf: () => null };
  const peers = new Peers("app-9", transport, () => null);
  const [one, two, three] = [memberAt(0), memberAt(1), memberAt(2)];
  expect([peers.shouldFollowRedirect(one, two), peers.shouldFollowRedirect(two, one)]).toEqual([true, false]);
  expect(
    [peers.shouldFollowRedirect(one, two), peers.shouldFollowRedirect(two, three)],
    "the next search round",
  ).toEqual([true, true]);
});
