import { expect, it, vi } from "vitest";
import { monotonicMs } from "../../../src/base/types.ts";
import { Peers } from "../../../src/node/peers.ts";
import { memberAt } from "../../support/cluster.ts";

it("does not follow a redirect loop between two members that name each other as the leader", () => {
  const transport = { setPeers: () => undefined, connectedId: () => null, hostOf: () => null };
  const peers = new Peers("app-9", transport, () => null);
  const [one, two, three] = [memberAt(0), memberAt(1), memberAt(2)];
  expect([peers.recordRedirect(one, two), peers.recordRedirect(two, one)]).toEqual([true, false]);
  expect([peers.recordRedirect(one, two), peers.recordRedirect(two, three)], "the next search round").toEqual([
    true,
    true,
  ]);
});

it.each([
  ["a voter", 0, [3, 4]],
  ["a learner", 3, [0, 1, 2]],
])("makes only the connections between learners and voters dormant, in %s", (_role, own, dormant) => {
  const transport = { setPeers: vi.fn(), connectedId: () => null, hostOf: () => null };
  const configuration = { voters: [0, 1, 2].map((nth) => memberAt(nth)), learners: [memberAt(3), memberAt(4)] };
  const self = memberAt(own);
  const membership = { self, isLeader: false, configuration, committedConfiguration: configuration };
  new Peers(self.name, transport, () => membership).syncConnections(monotonicMs(0));
  expect(transport.setPeers.mock.lastCall?.[1]).toEqual(dormant.map((nth) => memberAt(nth)));
});
