/**
 * The contract of src/ports/transport.ts, run against the simulated network and, in test/unit/adapters/transport,
 * against real sockets.
 */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { type HostPort, parseHostPort } from "../../src/base/host-port.ts";
import { logIndex, term } from "../../src/base/types.ts";
import type { LocalPeer, MembershipMessage, Transport } from "../../src/ports/transport.ts";
import type { Member } from "../../src/core/raft/entry.ts";
import type { AppendReply, AppendRequest, InstallSnapshot } from "../../src/core/raft/message.ts";
import { appendReply } from "../support/messages.ts";
import { GROUP_ID, idOf, localPeer, OTHER_GROUP_ID, Recorder } from "../support/transport-recorder.ts";

export interface TransportWorld {
  /** Starts a transport with the identity `local` at a new address. */
  start(local: LocalPeer, handlers: Recorder): Promise<Transport>;
  close(): Promise<void>;
}

interface Node {
  readonly local: LocalPeer;
  /** The local member, including its address. */
  readonly self: Required<Member>;
  readonly transport: Transport;
  readonly seen: Recorder;
}

const heartbeat = (round: number): AppendRequest => ({
  kind: "appendRequest",
  term: term(3),
  round,
  prevIndex: logIndex(1),
  prevTerm: term(1),
  entries: [{ kind: "noop", index: logIndex(2), term: term(3) }],
  commitIndex: logIndex(1),
  leaseDurationMs: 2_000,
  holding: null,
  ineligible: [],
});

const reply = (round: number): AppendReply => appendReply(3, { round, matchIndex: 2 });

const STATE = {
  index: logIndex(9),
  term: term(2),
  configuration: { voters: [{ id: idOf(1), name: "app-0" }], learners: [{ id: idOf(2), name: "app-1" }] },
  removed: [idOf(7)],
  lock: [],
};

const INSTALL: InstallSnapshot = {
  kind: "installSnapshot",
  term: term(3),
  round: 1,
  snapshot: STATE,
  leaseDurationMs: 2_000,
  holding: null,
};

const JOIN: MembershipMessage = { kind: "joinRequest" };
const MEMBERSHIP_MESSAGES: readonly MembershipMessage[] = [
  JOIN,
  { kind: "joinRequest", maxMembers: 16 },
  { kind: "joinRefused" },
  { kind: "memberBound", maxMembers: 16 },
  { kind: "memberLocation", location: { node: "node-1", zone: null } },
  { kind: "joinElsewhere", leader: { id: idOf(7), name: "app-7", address: "127.0.0.7:7400" } },
  { kind: "joinAccepted", snapshot: { ...STATE, groupId: GROUP_ID, tokenBase: 1 } },
  { kind: "removed", groupId: GROUP_ID, member: idOf(2) },
];

const isAgreed = (seen: Recorder): boolean => seen.of("connected").at(-1)?.groupId === GROUP_ID;

/** @param timeoutMs the limit of each wait, in real time */
export function transportContract(name: string, makeWorld: () => Promise<TransportWorld>, timeoutMs: number): void {
  describe(`transport: ${name}`, () => {
    let world: TransportWorld;

    async function node(local: LocalPeer, peers: readonly Member[]): Promise<Node> {
      const seen = new Recorder(timeoutMs);
      const transport = await world.start(local, seen);
      transport.setPeers(peers);
      return { local, self: { ...local.self, address: transport.address }, transport, seen };
    }

    async function pair(left: Partial<LocalPeer> = {}, right: Partial<LocalPeer> = {}): Promise<[Node, Node]> {
      const one = await node(localPeer("app-0", 1, left), []);
      const two = await node(localPeer("app-1", 2, right), [one.self]);
      one.transport.setPeers([two.self]);
      return [one, two];
    }

    async function connectedPair(left: Partial<LocalPeer> = {}, right: Partial<LocalPeer> = {}): Promise<[Node, Node]> {
      const [one, two] = await pair(left, right);
      await one.seen.untilConnected("app-1");
      await two.seen.untilConnected("app-0");
      return [one, two];
    }

    beforeEach(async () => {
      world = await makeWorld();
    });
    afterEach(async () => {
      await world.close();
    });

    it("connects in both directions and reports the peer's identity", async () => {
      const [one, two] = await connectedPair({}, { version: "0.2.0" });
      expect(one.seen.of("connected")).toEqual([
        { kind: "connected", peer: two.self, groupId: GROUP_ID, version: "0.2.0" },
      ]);
      expect(one.transport.connectedId("app-1")).toBe(idOf(2));
      expect(two.transport.connectedId("app-0")).toBe(idOf(1));
      expect(one.transport.connectedId("app-7")).toBeNull();
    });

    it("delivers copies of Raft messages in both directions, with the sender and group ID", async () => {
      const [one, two] = await connectedPair();
      const sent = heartbeat(7);
      expect(one.transport.send(two.local.self, sent)).toBe(true);
      await two.seen.until(() => two.seen.messages().length === 1);
      expect(two.transport.send(one.local.self, reply(7))).toBe(true);
      await one.seen.until(() => one.seen.messages().length === 1);
      expect(two.seen.of("message")).toEqual([{ kind: "message", from: one.self, message: sent, groupId: GROUP_ID }]);
      expect(two.seen.messages()[0]).not.toBe(sent);
      expect(one.seen.messages()).toEqual([reply(7)]);
    });

    it("does not deliver synchronously", async () => {
      const [one, two] = await connectedPair();
      one.transport.send(two.local.self, heartbeat(1));
      expect(two.seen.messages()).toEqual([]);
      await two.seen.until(() => two.seen.messages().length === 1);
    });

    it("preserves the order of one sender's messages", async () => {
      const [one, two] = await connectedPair();
      const rounds = Array.from({ length: 500 }, (_, at) => at);
      for (const round of rounds) expect(one.transport.send(two.local.self, heartbeat(round))).toBe(true);
      await two.seen.until(() => two.seen.messages().length === rounds.length, "all messages");
      expect(two.seen.messages()).toEqual(rounds.map(heartbeat));
    });

    it.each<[string, string | null, string | null, string | null]>([
      ["between non-members", null, null, null],
      ["from a non-member to a member", null, GROUP_ID, null],
      ["from a member to a non-member", GROUP_ID, null, null],
      ["between members", GROUP_ID, GROUP_ID, GROUP_ID],
    ])(
      "delivers membership messages %s, and Raft messages only between members",
      async (_where, left, right, agreed) => {
        const [one, two] = await connectedPair({ groupId: left }, { groupId: right });
        expect(one.seen.of("connected")[0]?.groupId).toBe(agreed);
        const raft = [heartbeat(1), INSTALL];
        for (const message of raft) expect(one.transport.send(two.local.self, message)).toBe(agreed !== null);
        for (const message of MEMBERSHIP_MESSAGES) expect(one.transport.sendTo("app-1", message)).toBe(true);
        const expected = [...(agreed === null ? [] : raft), ...MEMBERSHIP_MESSAGES];
        await two.seen.until(() => two.seen.messages().length >= expected.length);
        expect(two.seen.of("message")).toEqual(
          expected.map((message) => ({ kind: "message", from: one.self, message, groupId: agreed })),
        );
      },
    );

    it("agrees on no group id while one end has none", async () => {
      const [one, two] = await connectedPair({ groupId: null }, {});
      expect(one.seen.of("connected")[0]?.groupId).toBeNull();
      expect(two.seen.of("connected")[0]?.groupId).toBeNull();
      expect(two.transport.send(one.local.self, heartbeat(1))).toBe(false);
      expect(two.transport.sendTo("app-0", JOIN)).toBe(true);
      await one.seen.until(() => one.seen.messages().length === 1);
    });

    it("reopens all connections when the local identity changes", async () => {
      const [one, two] = await connectedPair({ groupId: null }, { groupId: null });
      for (const { seen } of [one, two]) seen.clear();
      one.transport.setLocal({ ...one.local, groupId: GROUP_ID });
      two.transport.setLocal({ ...two.local, groupId: GROUP_ID });
      for (const { seen } of [one, two]) await seen.until(() => isAgreed(seen));
      expect(one.seen.events[0]).toEqual({ kind: "disconnected", name: "app-1" });
      expect(two.seen.events[0]).toEqual({ kind: "disconnected", name: "app-0" });
      expect(one.transport.send(two.local.self, heartbeat(1))).toBe(true);
      await two.seen.until(() => two.seen.messages().length === 1);
    });

    it("agrees on the group ID in both directions after one end joins", async () => {
      const [one, two] = await connectedPair({ groupId: null }, {});
      for (const { seen } of [one, two]) seen.clear();
      one.transport.setLocal({ ...one.local, groupId: GROUP_ID });
      for (const { seen } of [one, two]) await seen.until(() => isAgreed(seen));
      expect(one.transport.send(two.local.self, reply(1))).toBe(true);
      expect(two.transport.send(one.local.self, INSTALL)).toBe(true);
      await one.seen.until(() => one.seen.messages().length === 1);
      await two.seen.until(() => two.seen.messages().length === 1);
      for (const { seen } of [one, two]) expect(seen.faults()).toEqual([]);
    });

    it("does not connect to another group", async () => {
      const [one, two] = await pair({}, { group: "other" });
      await one.seen.untilFault("peer_group");
      await two.seen.untilFault("peer_group");
      expect(one.transport.connectedId("app-1")).toBeNull();
      expect(one.transport.sendTo("app-1", JOIN)).toBe(false);
      expect(one.seen.of("connected")).toEqual([]);
    });

    it("reports each of ten refusals", async () => {
      const other = await node(localPeer("app-1", 2, { group: "other" }), []);
      const one = await node(localPeer("app-0", 1), []);
      for (let nth = 1; nth <= 10; nth += 1) {
        one.transport.setPeers([other.self]);
        await one.seen.until(() => one.seen.faults("peer_group").length === nth, `fault ${nth}`);
        one.transport.setPeers([]);
      }
      expect(one.seen.events).toHaveLength(10);
    });

    it("does not connect to a group of the same name with another id", async () => {
      const [one, two] = await pair({}, { groupId: OTHER_GROUP_ID });
      await one.seen.untilFault("peer_group");
      await two.seen.untilFault("peer_group");
      expect(one.transport.send(two.local.self, heartbeat(1))).toBe(false);
      expect(one.seen.of("connected")).toEqual([]);
    });

    it("sends only to the addressed incarnation", async () => {
      const [one, two] = await connectedPair();
      expect(one.transport.send({ name: "app-1", id: idOf(9) }, heartbeat(1))).toBe(false);
      expect(one.transport.send({ name: "app-9", id: idOf(2) }, heartbeat(1))).toBe(false);
      expect(one.transport.sendTo("app-9", JOIN)).toBe(false);
      expect(one.transport.send(two.local.self, heartbeat(2))).toBe(true);
      await two.seen.until(() => two.seen.messages().length > 0);
      expect(two.seen.messages()).toEqual([heartbeat(2)]);
    });

    it("reconnects to a peer that restarts as a new incarnation", async () => {
      const [one, two] = await connectedPair();
      await two.transport.close();
      await one.seen.until(() => one.seen.of("disconnected").length === 1);
      expect(one.transport.connectedId("app-1")).toBeNull();
      expect(one.transport.send(two.local.self, heartbeat(1))).toBe(false);
      const again = await node(localPeer("app-1", 3), [one.self]);
      await one.seen.until(() => one.transport.connectedId("app-1") === idOf(3));
      expect(one.transport.send(two.local.self, heartbeat(2))).toBe(false);
      expect(one.transport.send(again.local.self, heartbeat(3))).toBe(true);
      await again.seen.until(() => again.seen.messages().length > 0);
      expect(again.seen.messages()).toEqual([heartbeat(3)]);
    });

    it("switches to a new incarnation that connects while the old connection is still open", async () => {
      const [one, two] = await connectedPair();
      one.seen.clear();
      const restarted = await node(localPeer("app-1", 3, { groupId: null }), [one.self]);
      await one.seen.until(() => one.transport.connectedId("app-1") === idOf(3));
      expect(one.seen.events.map(({ kind }) => kind)).toEqual(["disconnected", "connected"]);
      expect(one.transport.send(two.local.self, heartbeat(1))).toBe(false);
      expect(one.transport.sendTo("app-1", JOIN)).toBe(true);
      await restarted.seen.until(() => restarted.seen.messages().length === 1);
      expect(two.seen.messages()).toEqual([]);
    });

    it("dials only the configured peers", async () => {
      const [one, two] = await connectedPair();
      const three = await node(localPeer("app-2", 3), []);
      one.transport.setPeers([three.self]);
      await one.seen.until(() => one.transport.connectedId("app-2") === idOf(3));
      expect(one.seen.of("disconnected")).toEqual([{ kind: "disconnected", name: "app-1" }]);
      expect(one.transport.send(two.local.self, heartbeat(1))).toBe(false);
      // Each node controls only its outbound connections.
      expect(two.transport.send(one.local.self, heartbeat(2))).toBe(true);
      await one.seen.until(() => one.seen.messages().length === 1);
      expect(three.transport.connectedId("app-0")).toBeNull();
    });

    it("learns a moved peer's address from its inbound connection, overriding the configuration", async () => {
      const [one, two] = await connectedPair();
      await two.transport.close();
      const moved = await node(localPeer("app-1", 2), [one.self]);
      expect(moved.self.address).not.toBe(two.self.address);
      await one.seen.until(() => one.seen.of("connected").length === 2, "a second connection");
      expect(one.seen.of("connected").at(-1)?.peer).toEqual(moved.self);
    });

    describe("probe", () => {
      const addressOf = ({ self }: Node): HostPort =>
        present(parseHostPort(self.address), "the address must be host:port");

      it.each([null, GROUP_ID])(
        "returns the peer and its group ID (%s) without leaving a connection open",
        async (groupId) => {
          const one = await node(localPeer("app-0", 1, { groupId: null }), []);
          const two = await node(localPeer("app-1", 2, { groupId }), []);
          expect(await one.transport.probe(addressOf(two))).toEqual({ kind: "peer", member: two.self, groupId });
          expect(one.transport.connectedId("app-1")).toBeNull();
          expect([...one.seen.events, ...two.seen.events]).toEqual([]);
        },
      );

      it("records the other end's address at both ends", async () => {
        const one = await node(localPeer("app-0", 1), []);
        const two = await node(localPeer("app-1", 2), [one.local.self]);
        await one.transport.probe(addressOf(two));
        one.transport.setPeers([{ ...two.local.self, address: "127.0.0.9:9" }]);
        await one.seen.untilConnected("app-1");
        await two.seen.untilConnected("app-0");
      });

      it("does not disturb established connections", async () => {
        const [one, two] = await connectedPair();
        const results = await Promise.all([1, 2, 3].map(() => one.transport.probe(addressOf(two))));
        expect(results.map((result) => result?.kind)).toEqual(["peer", "peer", "peer"]);
        for (const [from, to] of [[one, two] as const, [two, one] as const]) {
          from.transport.send(to.local.self, heartbeat(1));
          await to.seen.until(() => to.seen.messages().length === 1);
          expect(from.seen.of("disconnected")).toEqual([]);
        }
      });

      it("does not replace a connected peer with another incarnation of the same name", async () => {
        const [one, two] = await connectedPair();
        const namesake = await node(localPeer("app-1", 9), []);
        expect(await namesake.transport.probe(addressOf(one))).toMatchObject({ member: one.self });
        expect(await one.transport.probe(addressOf(namesake))).toMatchObject({ member: namesake.self });
        one.transport.send(two.local.self, heartbeat(1));
        await two.seen.until(() => two.seen.messages().length === 1);
        expect(one.seen.of("disconnected")).toEqual([]);
      });

      it("returns null for a closed port, the local node and a peer of another group", async () => {
        const one = await node(localPeer("app-0", 1), []);
        const gone = await node(localPeer("app-1", 2), []);
        await gone.transport.close();
        const others = [
          await node(localPeer("app-2", 3, { group: "other" }), []),
          await node(localPeer("app-3", 4, { groupId: OTHER_GROUP_ID }), []),
        ];
        const results = [one, gone, ...others].map((each) => one.transport.probe(addressOf(each)));
        expect(await Promise.all(results)).toEqual([null, null, null, null]);
        await one.transport.close();
        expect(await one.transport.probe(addressOf(gone))).toBeNull();
      });
    });

    it("calls no handler after close", async () => {
      const [one, two] = await connectedPair();
      const eventCount = one.seen.events.length;
      const closed = one.transport.close();
      two.transport.send(one.local.self, heartbeat(1));
      await closed;
      await two.seen.until(() => two.seen.of("disconnected").length > 0);
      expect(one.seen.events.length).toBe(eventCount);
      expect(one.transport.connectedId("app-1")).toBeNull();
      expect(one.transport.send(two.local.self, heartbeat(1))).toBe(false);
    });

    it("allows handlers to re-enter the transport", async () => {
      const [one, two] = await connectedPair();
      const seen = one.seen;
      two.seen.message = (from): void => {
        two.transport.setLocal({ ...two.local, groupId: GROUP_ID });
        expect(two.transport.send(from, reply(1))).toBe(false);
        two.transport.setPeers([]);
      };
      one.transport.send(two.local.self, heartbeat(1));
      await seen.until(() => seen.of("connected").length === 2, "a second connection");
      expect(two.transport.connectedId("app-0")).toBeNull();
    });
  });
}
