/** The leader gives up its lock and hands over. How long the application may finish its work is the node's policy. */
import { holderMs, type Member, monotonicMs, type Now } from "../base/types.ts";
import { appendClaim, appendRelease, holdIfAllowed, noteDeadline } from "./claim.ts";
import { handOver } from "./handover.ts";
import type { Outbox } from "./outbox.ts";
import { mayLead } from "./two-voters.ts";
import { openRound, trackedMembers } from "./replication.ts";
import type { CoreState, Leadership, Progress, Resignation } from "./state.ts";
import { becomeFollower } from "./step-down.ts";

/**
 * Revoke, then hand the term over as soon as that is allowed.
 *
 * @param stopped the application has stopped. Otherwise the tenure counts as over only once every deadline that it was
 * told has passed, also those of a configuration before this one.
 */
export function resign(state: CoreState, to: string | null, stopped: boolean, now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null || leadership.tenancy.revoked) return;
  const { claim, held } = leadership.tenancy;
  const toldUntil = stopped ? null : leadership.issuedDeadline;
  leadership.tenancy.revoke();
  if (claim !== null && held) out.event({ kind: "released", claim, term: state.term });
  // Carried out at the end of this step or a later one; see doWhatIsDue.
  const startedAt = now.monotonicMs;
  leadership.resignation = { claim, to, issuedDeadline: toldUntil, startedAt, stepsDownAt: null };
  // A standby that answers from now on may become a voter, and take over.
  const next = pendingSuccessor(state, to, now);
  if (next !== null && !state.isVoter(next.id)) leadership.nextRoundAt = startedAt;
}

/** L7: the own tenure is over, and so are all before it. Until then this node leads on, and holds nothing. */
function handOverWhenDue(
  state: CoreState,
  leadership: Leadership,
  resignation: Resignation,
  now: Now,
  out: Outbox,
): void {
  const { claim, to, issuedDeadline: toldUntil, startedAt, stepsDownAt } = resignation;
  const { leaseDurationMs, heartbeatIntervalMs } = state.timing;
  if (stepsDownAt !== null) {
    if (now.monotonicMs >= stepsDownAt) becomeFollower(state, state.term, null, now, out);
    return;
  }
  const isOver = (toldUntil === null || now.monotonicMs >= toldUntil) && now.monotonicMs >= leadership.waitUntil;
  // Who was chosen may have died just now: then anybody who is ready is better than an election.
  const isLate = now.monotonicMs >= startedAt + 2 * heartbeatIntervalMs;
  const able = successors(state, isLate ? null : to, now);
  const next = isLate ? able.find((progress) => hasAll(state, progress)) : able[0];
  if (next !== undefined && isOver) handOver(state, next, now, out);
  const isHopeful = able.length > 0 || pendingSuccessor(state, to, now) !== null;
  if (state.leadership === null || (isHopeful && now.monotonicMs < startedAt + leaseDurationMs)) return;
  // Nobody to hand over to: commit the release if that is possible, then a new term decides.
  if (claim !== null && isOver) appendRelease(state, claim, out);
  openRound(state, leadership, now, out);
  resignation.stepsDownAt = monotonicMs(now.monotonicMs + heartbeatIntervalMs);
}

/**
 * The voter to hand over to: the one named, or the best of those heard within U: first one whose application asks for
 * the lock, then one with the whole log (dissertation, 3.10), then the highest priority. Null if there is none.
 */
export function transferTarget(state: CoreState, to: string | null, now: Now): Member | null {
  return successors(state, to, now)[0]?.member ?? null;
}

function successors(state: CoreState, to: string | null, now: Now): readonly Progress[] {
  const { leadership } = state;
  if (leadership === null) return [];
  const able = trackedMembers(state, leadership).filter(
    (progress) => state.isVoter(progress.member.id) && progress.heardAt !== null && isAble(state, progress, to, now),
  );
  const wants = ({ eligible, asking, named }: Progress): number =>
    (eligible ? 4 : 0) + (named ? 2 : 0) + (asking ? 1 : 0);
  const whole = (progress: Progress): number => (hasAll(state, progress) ? 1 : 0);
  return able.toSorted((a, b) => wants(b) - wants(a) || whole(b) - whole(a) || byFitness(a, b));
}

/**
 * Where no voter can take over: who may be able to soon. A learner, which the node then makes a voter
 * (src/node/membership/policy.ts), or a voter that has not answered a new leader yet.
 */
export function pendingSuccessor(state: CoreState, to: string | null, now: Now): Member | null {
  const { leadership } = state;
  if (leadership === null || transferTarget(state, null, now) !== null) return null;
  const isNew = now.monotonicMs < leadership.electedAt.monotonicMs + state.electionTimeoutMs;
  const mayCome = ({ member, heardAt }: Progress): boolean =>
    state.isVoter(member.id) ? isNew && heardAt === null : true;
  const others = trackedMembers(state, leadership).filter(mayCome);
  return others.find((progress) => isAble(state, progress, to, now))?.member ?? null;
}

/** Never heard counts as heard: see the callers. */
function isAble(state: CoreState, progress: Progress, to: string | null, now: Now): boolean {
  const { member, heardAt, eligible, leaving, isEarlier } = progress;
  const isRecent = heardAt === null || heardAt >= now.monotonicMs - state.electionTimeoutMs;
  // A leader that leaves cannot remove itself: somebody has to lead, if only until an eligible one can.
  const isFit = eligible || (state.leaving && to === null && !leaving);
  return mayLead(state, member, isEarlier) && isFit && isRecent && (to === null || member.name === to);
}

function hasAll(state: CoreState, progress: Progress | undefined): boolean {
  return progress?.match === state.log.lastIndex;
}

function byFitness(a: Progress, b: Progress): number {
  return b.priority - a.priority || b.match - a.match || (a.member.id < b.member.id ? -1 : 1);
}

/**
 * Called last in every step, whatever the input was: what time has made due is done by the first step after it, because
 * a timer may come later.
 */
export function doWhatIsDue(state: CoreState, now: Now, out: Outbox): void {
  const { leadership } = state;
  if (leadership === null) return;
  leadership.lease.forgetBefore(holderMs(now.holderMs - state.timing.leaseDurationMs));
  if (appendClaim(state, leadership, now, out)) openRound(state, leadership, now, out);
  holdIfAllowed(state, now, out);
  noteDeadline(state, leadership, now);
  // A leader that may not claim makes room for one that may, once that one has all it needs to win.
  if (!state.eligible && !leadership.tenancy.held) {
    const target = transferTarget(state, null, now);
    if (target !== null && hasAll(state, leadership.progress.get(target.id))) resign(state, null, false, now, out);
  }
  const { resignation } = leadership;
  if (resignation !== null) handOverWhenDue(state, leadership, resignation, now, out);
  // A round more than needed would make the next leader wait longer.
  const leads = state.leadership === leadership;
  if (leads && now.monotonicMs >= leadership.nextRoundAt) openRound(state, leadership, now, out);
}
