/**
 * Single-server membership changes (dissertation, 4.1).
 *
 * A leader appends a configuration only if:
 * - an entry of its own term is committed (copycat#23);
 * - the previous change of voters is committed;
 * - the configuration differs from the previous one in a single member; and
 * - its wait for previous leases is over.
 *
 * These conditions ensure that the quorum behind any lease intersects the quorum of any concurrent election
 * (docs/adr/0008-changes-of-members.md). src/node/membership/policy.ts decides which changes to propose.
 */
import { assert, unreachable } from "../base/assert.ts";
import { MAX_MEMBERS } from "../base/limits.ts";
import { logIndex, type Now } from "../base/types.ts";
import type { MemberChange } from "./effect.ts";
import type { Configuration } from "./entry.ts";
import type { Outbox } from "./outbox.ts";
import { needsTiebreaker } from "./two-voters.ts";
import { appendAsLeader, openRound } from "./replication.ts";
import type { CoreState } from "./state.ts";
import { transferTarget } from "./transfer.ts";

/** Whether this node may append a configuration at `now`. */
export function mayChange(state: CoreState, now: Now): boolean {
  const { leadership, commitIndex, log } = state;
  if (leadership === null) return false;
  if (log.termAt(commitIndex) !== state.term || !areVotersCommitted(state)) return false;
  // A handover waits for the whole log to commit, and every change would delay it.
  if (leadership.resignation !== null && transferTarget(state, null, now) !== null) return false;
  // A transferred lease is backed by the current voters, so they must not change while it is in use.
  if (leadership.lease.start(state.voterIds) === null) return false;
  // A previous leader's lease is backed by a quorum of its configuration. After two changes, a new quorum might not
  // intersect that one.
  return now.monotonicMs >= leadership.waitUntil;
}

/** An uncommitted change that affects only learners has the same quorums, so it does not block the next change. */
function areVotersCommitted({ committedConfiguration, voters }: CoreState): boolean {
  const committed = committedConfiguration.voters;
  return committed.length === voters.length && voters.every(({ id }, at) => id === committed[at]?.id);
}

/** Appends the configuration that results from `change`. Does nothing if the change is not allowed or is a no-op. */
export function changeMembers(state: CoreState, change: MemberChange, now: Now, out: Outbox): void {
  const { leadership, log } = state;
  if (leadership === null || !mayChange(state, now) || needsTiebreaker(state, change)) return;
  const configuration = applyChange(state, change);
  if (configuration === null) return;
  const index = logIndex(log.lastIndex + 1);
  appendAsLeader(state, { kind: "config", index, term: state.term, configuration }, out);
  assert(state.isVoter(state.self.id), "a leader never removes or demotes itself");
  out.event({ kind: "configurationChanged", configuration });
  openRound(state, leadership, now, out);
}

function applyChange(state: CoreState, change: MemberChange): Configuration | null {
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
      // Members are ordered by seniority, and a demoted voter joined before any learner.
      return { voters: voters.filter((member) => member !== voter), learners: [voter, ...learners] };
    }
    case "remove": {
      const isRetained = (member: { readonly id: string }): boolean => member.id !== change.id;
      if (change.id === state.self.id || !state.isMember(change.id)) return null;
      return { voters: voters.filter(isRetained), learners: learners.filter(isRetained) };
    }
    default:
      return unreachable(change);
  }
}
