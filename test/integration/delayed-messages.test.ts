/** Whole nodes: words that come late, or from somebody who counts no more. */
import { describe, expect, it, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { logIndex, type Member, memberId, term } from "../../src/base/types.ts";
import type { PeerMessage, TransportHandlers } from "../../src/ports/transport.ts";
import type { Message } from "../../src/raft/message.ts";
import { NodeWorld } from "../simulation/node-world.ts";

/** Far ahead of everybody. */
const TERM = term(50);
const ELSEWHERE = "e".repeat(32);

interface Scene {
  readonly world: NodeWorld;
  readonly follower: number;
  /** The follower hears this now, on a connection of that group. */
  readonly hear: (from: Member, message: PeerMessage, groupId?: string | null) => void;
  /** What it has said since its process began. */
  readonly said: () => readonly PeerMessage[];
  readonly restart: () => Promise<void>;
}

async function listening(): Promise<Scene> {
  const world = await NodeWorld.formed(3);
  const follower = world.follower();
  let heard: TransportHandlers["message"] | null = null;
  let said: PeerMessage[] = [];
  const restart = async (): Promise<void> => {
    said = [];
    await world.kill(follower);
    await world.start(follower, ({ options: { transport } }) => {
      const { start, send } = { start: transport.start.bind(transport), send: transport.send.bind(transport) };
      vi.spyOn(transport, "start").mockImplementation((local, handlers) => {
        heard = handlers.message;
        return start(local, handlers);
      });
      vi.spyOn(transport, "send").mockImplementation((to, message) => {
        said.push(message);
        return send(to, message);
      });
    });
  };
  await restart();
  const hear: Scene["hear"] = (from, message, groupId = world.node(follower).groupId) =>
    present(heard, "it listens")(from, message, groupId, 0);
  return { world, follower, hear, said: () => said, restart };
}

const asksForVote = (): Message => ({ kind: "voteRequest", term: TERM, lastIndex: logIndex(10_000), lastTerm: TERM });

describe("words", () => {
  it("that this pod is out count for this incarnation in this group, and for no other", async () => {
    const { world, follower, hear } = await listening();
    const { id } = world.self(follower);
    const groupId = present(world.node(follower).groupId, "it is a member");
    const leader = world.self(world.leader());
    hear(leader, { kind: "removed", groupId: ELSEWHERE, member: id }, null);
    hear(leader, { kind: "removed", groupId, member: memberId("f".repeat(32)) }, null);
    await world.run(1_000);
    expect(world.self(follower).id).toBe(id);
    hear(leader, { kind: "removed", groupId, member: id }, null);
    await world.until("it starts again", () => world.self(follower).id !== id);
  });

  it("that this pod is out make it forget its past life, also on its disk", async () => {
    const { world, follower, hear, restart } = await listening();
    const { id } = world.self(follower);
    const groupId = present(world.node(follower).groupId, "it is a member");
    world.cutOff(follower);
    hear(world.self(world.leader()), { kind: "removed", groupId, member: id }, null);
    await world.until("it starts again", () => world.self(follower).id !== id);
    const again = world.self(follower).id;
    await restart();
    await world.run(100);
    expect([world.self(follower).id, world.node(follower).groupId]).toEqual([again, null]);
  });

  it("of another group change nothing", async () => {
    const { world, follower, hear } = await listening();
    hear(world.self(world.leader()), asksForVote(), ELSEWHERE);
    await world.run(100);
    expect(world.core(follower)?.lockView(world.clock.now()).term).toBeLessThan(TERM);
  });

  it("of a member that was removed change nothing", async () => {
    const { world, follower, hear } = await listening();
    const leaver = present(
      world.ordinals().find((at) => at !== follower && at !== world.leader()),
      "somebody else",
    );
    const gone = world.self(leaver);
    await world.stop(leaver);
    await world.until("it is out", () => world.core(follower)?.isRemoved(gone.id) === true);
    hear(gone, asksForVote());
    await world.run(100);
    expect(world.core(follower)?.lockView(world.clock.now()).term).toBeLessThan(TERM);
  });

  it("that ask for a second vote in a term do so in vain, also after a restart", async () => {
    const { world, follower, hear, said, restart } = await listening();
    const [one, other] = [0, 1, 2].filter((at) => at !== follower).map((at) => world.self(at));
    const votes = (): readonly boolean[] =>
      said().flatMap((message) => (message.kind === "voteReply" && message.term === TERM ? [message.granted] : []));
    world.cutOff(follower);
    hear(present(one, "the first"), asksForVote());
    await world.until("it has voted", () => votes().length === 1);
    expect(votes()).toEqual([true]);
    await restart();
    hear(present(other, "the second"), asksForVote());
    await world.until("it has answered", () => votes().length === 1);
    expect(votes()).toEqual([false]);
  });
});
