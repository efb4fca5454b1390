/**
 * Checks Election Safety and one vote per term, across restarts (Raft paper, figure 3 and section 5.2). Only votes that
 * were sent or persisted count.
 */
import type { MemberId, Term } from "../../../src/base/types.ts";
import type { Member } from "../../../src/core/raft/entry.ts";
import type { Message } from "../../../src/core/raft/message.ts";
import type { ObservedStep } from "./checks.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { check } from "./violation.ts";

export class VoteChecks {
  /** The most recent leader, by group and term. */
  readonly #leaders = new Map<string, MemberId>();
  readonly #votes = new Map<MemberId, Map<Term, MemberId>>();

  /** How often a node became leader. */
  elections = 0;

  onStep(sidecar: NodeProcess, { input, before, view }: ObservedStep): void {
    const { position } = sidecar.machine;
    const self = sidecar.node.self?.id;
    if (view.role === "leader" && self !== undefined && (before?.role !== "leader" || before.term !== view.term)) {
      const key = `${sidecar.groupId}${view.term}`;
      const known = this.#leaders.get(key);
      // A term may change leaders only through a handover from its current leader (L7). The same node may win a term
      // again, because a single voter can crash before it has persisted its election.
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

  /** A vote exists once it is durable. A vote that was lost in a crash was never sent. */
  onPersist({ machine }: NodeProcess): void {
    const { hardState, identity } = machine.disk;
    const { term, votedFor } = hardState;
    if (votedFor !== null && identity !== null) this.#vote(machine.position, identity.id, term, votedFor);
  }

  /** The term and the vote must be durable before a message reports them (Raft paper, figure 2). */
  onSend({ machine }: NodeProcess, to: Member, message: Message): void {
    const { hardState, identity, snapshot } = machine.disk;
    if (message.kind === "preVoteRequest" || message.kind === "preVoteReply" || identity === null) return;
    // A node that has just joined has never voted, and its term is that of its durable snapshot.
    const known = Math.max(hardState.term, snapshot?.term ?? 0);
    check(
      known >= message.term,
      "durability",
      () => `n${machine.position} sends t${message.term}, but its disk has t${known}`,
    );
    if (message.kind !== "voteRequest" && (message.kind !== "voteReply" || !message.granted)) return;
    const candidate = message.kind === "voteRequest" ? identity.id : to.id;
    this.#vote(machine.position, identity.id, message.term, candidate);
    check(
      hardState.term > message.term || hardState.votedFor === candidate,
      "durability",
      () => `n${machine.position} sends a vote in t${message.term} that is not on its disk`,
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
