/**
 * Elections, as the Raft paper promises them (figure 3 and 5.2), across restarts. Only what was said or saved counts.
 */
import type { MemberId, Term } from "../../../src/base/types.ts";
import type { Member } from "../../../src/raft/entry.ts";
import type { Message } from "../../../src/raft/message.ts";
import type { Observed } from "./checks.ts";
import type { Life } from "../node-process.ts";
import { check } from "../violation.ts";

export class VoteChecks {
  /** The last one to lead, by group and term. */
  readonly #leaders = new Map<string, MemberId>();
  readonly #votes = new Map<MemberId, Map<Term, MemberId>>();

  /** How often a node became leader. */
  elections = 0;

  stepped(life: Life, { input, before, view }: Observed): void {
    const { position } = life.machine;
    const self = life.node.self?.id;
    if (view.role === "leader" && self !== undefined && (before?.role !== "leader" || before.term !== view.term)) {
      const key = `${life.groupId}${view.term}`;
      const known = this.#leaders.get(key);
      // L7: by the word of the one who led, given once. A lone voter may crash before its disk knows that it led.
      const isHandedOver = input.kind === "message" && input.message.kind === "handover" && input.from.id === known;
      check(
        known === undefined || known === self || isHandedOver,
        "one leader at a time",
        () => `n${position} and ${known?.slice(-1)} both lead t${view.term}`,
      );
      this.#leaders.set(key, self);
      this.elections += 1;
    }
  }

  /** A vote exists once it is durable; one that a crash kept from the disk was told to nobody. */
  persisted({ machine }: Life): void {
    const { hardState, identity } = machine.disk;
    const { term, votedFor } = hardState;
    if (votedFor !== null && identity !== null) this.#vote(machine.position, identity.id, term, votedFor);
  }

  /** Durable before it is said (figure 2, "updated on stable storage before responding"). */
  sends({ machine }: Life, to: Member, message: Message): void {
    const { hardState, identity, snapshot } = machine.disk;
    if (message.kind === "preVoteRequest" || message.kind === "preVoteReply" || identity === null) return;
    // Who has just joined has the term of the snapshot, which is on its disk, and has never voted.
    const known = Math.max(hardState.term, snapshot?.term ?? 0);
    check(
      known >= message.term,
      "durability",
      () => `n${machine.position} speaks of t${message.term}, its disk of t${known}`,
    );
    if (message.kind !== "voteRequest" && (message.kind !== "voteReply" || !message.granted)) return;
    const candidate = message.kind === "voteRequest" ? identity.id : to.id;
    this.#vote(machine.position, identity.id, message.term, candidate);
    check(
      hardState.term > message.term || hardState.votedFor === candidate,
      "durability",
      () => `n${machine.position} tells of a vote in t${message.term} that is not on its disk`,
    );
  }

  #vote(position: number, self: MemberId, term: Term, candidate: MemberId): void {
    let votes = this.#votes.get(self);
    if (votes === undefined) this.#votes.set(self, (votes = new Map<Term, MemberId>()));
    const known = votes.get(term);
    check(
      known === undefined || known === candidate,
      "one vote per term",
      () => `n${position} votes for ${candidate.slice(-1)} after ${known?.slice(-1)} in t${term}`,
    );
    votes.set(term, candidate);
  }
}
