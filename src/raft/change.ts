/**
 * Changes of members, one at a time (dissertation, 4.1).
 *
 * A leader appends a configuration only when an entry of its own term and the last change of voters are committed
 * (copycat#23), it differs by one member's step, and the leader's own wait for earlier leases is over. Then any lease
 * and any election that can meet rest on majorities that overlap; see docs/adr/0008-changes-of-members.md.
 *
 * Whom to add, promote, demote or remove is decided in src/node/membership/policy.ts.
 */
import { assert, unreachable } from "../base/assert.ts";
import { MAX_MEMBERS } from "../base/limits.ts";
import { logIndex, type Now } from "../base/types.ts";
import type { MemberChange } from "./effect.ts";
import type { Configuration } from "./entry.ts";
import type { Outbox } from "./outbox.ts";
import { needsTiebreaker } from "./two-voters.ts";
import { appendOwn, openRound } from "./replication.ts";
import type { CoreState } from "./state.ts";
import { transferTarget } from "./transfer.ts";

/** Whether this node may append a configuration at `now`. */
export function mayChange(state: CoreState, now: Now): boolean {
  const { leadership, commitIndex, log } = state;
  if (leadership === null) return false;
  if (log.termAt(commitIndex) !== state.term || !areVotersCommitted(state)) return false;
  // Each change would put off a handover that waits for its log to be committed.
  if (leadership.resignation !== null && transferTarget(state, null, now) !== null) return false;
  // What is left of an inherited lease rests on the voters as they are.
  if (leadership.lease.start(state.voterIds) === null) return false;
  // A lease of an earlier leader is covered by the majorities of its own time; two changes could leave those behind.
  return now.monotonicMs >= leadership.waitUntil;
}

/** One that only adds or drops learners has the same majorities, so nobody has to wait for it. */
function areVotersCommitted({ committedConfiguration, voters }: CoreState): boolean {
  const committed = committedConfiguration.voters;
  return committed.length === voters.length && voters.every(({ id }, at) => id === committed[at]?.id);
}

/** Appends the configuration that `change` leads to; nothing where it is not allowed or changes nothing. */
export function changeMembers(state: CoreState, change: MemberChange, now: Now, out: Outbox): void {
  const { leadership, log } = state;
  if (leadership === null || !mayChange(state, now) || needsTiebreaker(state, change)) return;
  const configuration = changed(state, change);
  if (configuration === null) return;
  const index = logIndex(log.lastIndex + 1);
  appendOwn(state, { kind: "config", index, term: state.term, configuration }, out);
  assert(state.isVoter(state.self.id), "a leader neither removes nor demotes itself: it hands over first");
  out.event({ kind: "configurationChanged", configuration });
  openRound(state, leadership, now, out);
}

function changed(state: CoreState, change: MemberChange): Configuration | null {
  const { voters, learners } = state.log.configuration;
  switch (change.kind) {
    case "addLearner": {
      const { member } = change;
      const isKnown = state.isMember(member.id) || state.removed.includes(member.id);
      if (isKnown || voters.length + learners.length >= MAX_MEMBERS) return null;
      return { voters, learners: [...learners, member] };
    }
    case "promote": {
      const learner = learners.find((member) => member.id === change.id);
      if (learner === undefined) return null;
      return { voters: [...voters, learner], learners: learners.filter((member) => member !== learner) };
    }
    case "demote": {
      const voter = voters.find((member) => member.id === change.id);
      if (voter === undefined || change.id === state.self.id) return null;
      // Members stand in the order in which they came: it has been one for longer than any learner.
      return { voters: voters.filter((member) => member !== voter), learners: [voter, ...learners] };
    }
    case "remove": {
      const others = (member: { readonly id: string }): boolean => member.id !== change.id;
      if (change.id === state.self.id || !state.isMember(change.id)) return null;
      return { voters: voters.filter(others), learners: learners.filter(others) };
    }
    default:
      return unreachable(change);
  }
}
