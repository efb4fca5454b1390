/*
 * The duration that a write puts into the Lease (rules G3 and G6 of docs/internals/group-lease.md, `durationToWrite` in
 * src/node/group-lease/policy.ts), for the model checker Spin.
 *
 * A pod bootstraps a group once the Lease has been unchanged for the duration that the Lease names. Two kinds of
 * bootstrap do not wait: a two-voter failover, and the bootstrap after a release. The previous group may still have
 * holders then. Only the pod that wrote knows to wait for them, and that pod may crash or never receive the response.
 * Every write must therefore name a duration that covers what is left of the previous one.
 *
 * Checked: a group has a holder only while no other group has one.
 *
 * Abstractions:
 * - Durations are stored as remaining ticks. Holders have the slowest clock and waiting pods the fastest. The drift
 *   margin makes the two equal, so a duration of T is relied on for at most T ticks and waited for at least T ticks.
 * - A group relies on a write from the moment it is applied. G2 allows less (group-lease.pml).
 * - A holder is the leader or the holder of a named lock. Its deadline is at most GRANT ticks away, and never after the
 *   end of the group lease (G4, N3).
 * - A group that was bootstrapped without a wait waits for the holders of its predecessors (recovery-tickets.pml,
 *   long-grants.pml). The predecessor of a two-voter failover continues until the writer learns of its success.
 * - Any member may renew, release or fail over at any time, and each write may ask for either duration.
 * - `current` replaces the version number. A write may be applied late or never, and its response may be lost.
 *
 * MUTANT_* breaks one rule and must be refuted. REACH_* denies something that must be possible. See cases.ts.
 */
#define N 2
#ifndef GROUPS
#define GROUPS 3 /* including the first one */
#endif
#define SHORT 1
#define LONG 4
#define GRANT 3 /* S of the longest lease duration */

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define LESS(a, b) ((a) > (b) -> (a) - (b) : 0)

mtype = { renewal, release, failover, bootstrap };

/* The Lease. Groups are numbered from 1 in the order of their bootstrap writes. */
byte owner = 1, duration = LONG;
bool released;
/* Per group: the rest of its group lease, the latest deadline of its holders, and the oldest group it waits for. */
byte end[GROUPS + 1], deadline[GROUPS + 1], waitsFrom[GROUPS + 1];
/* Per group: whether the pod that bootstrapped it has learned so. Until then it has no member. */
bool started[GROUPS + 1];
/* Per pod: its group (0: none), whether it has read the current version, and how long ago it first did. */
byte group[N], age[N];
bool current[N];
/* Per pod: the write in flight, and the group that it has bootstrapped without knowing yet. */
mtype request[N];
byte requestDuration[N], created[N];
byte k;

#define COVERING(i, wanted) MAX(wanted, LESS((released -> MIN(duration, GRANT) : duration), age[i]))
#ifdef MUTANT_RENEWAL_SHORTENS
#define RENEWAL_DURATION(i, wanted) (wanted)
#else
#define RENEWAL_DURATION(i, wanted) COVERING(i, wanted)
#endif
#ifdef MUTANT_FAILOVER_SHORTENS
#define FAILOVER_DURATION(i, wanted) (wanted)
#else
#define FAILOVER_DURATION(i, wanted) COVERING(i, wanted)
#endif
#ifdef MUTANT_RELEASE_ENDS_GRANTS
#define BOOTSTRAP_DURATION(i, wanted) (wanted)
#else
#define BOOTSTRAP_DURATION(i, wanted) COVERING(i, wanted)
#endif

#define MAY_WRITE(i) (current[i] && request[i] == 0 && created[i] == 0)
#define OWNS(i) (group[i] == owner && !released)

/* The group extends no deadline from now on. */
inline stop(g) {
  end[g] = 0;
  for (k : 0 .. N - 1) { if :: k != i && group[k] == g -> group[k] = 0 :: else fi }
  k = 0
}

inline send(kind) {
  request[i] = kind;
  printf("pod %d sends a %e with duration %d\n", i, request[i], requestDuration[i])
}

inline apply() {
  printf("the %e of pod %d is applied\n", request[i], i);
  if
  :: request[i] == failover || request[i] == bootstrap ->
    waitsFrom[owner + 1] = (request[i] == failover || released -> waitsFrom[owner] : owner + 1);
    owner++; created[i] = owner
  :: else
  fi;
  released = (request[i] == release); duration = requestDuration[i];
  if :: !released -> end[owner] = MAX(end[owner], duration) :: else fi;
  /* Every other write in flight can only fail now. */
  for (k : 0 .. N - 1) { current[k] = 0; age[k] = 0; request[k] = 0; requestDuration[k] = 0 }
  k = 0
}

#define WRITES(wanted) \
  :: d_step { MAY_WRITE(i) && OWNS(i) -> requestDuration[i] = RENEWAL_DURATION(i, wanted); send(renewal) } \
  :: d_step { \
      MAY_WRITE(i) && OWNS(i) && owner < GROUPS -> \
      requestDuration[i] = FAILOVER_DURATION(i, wanted); send(failover) } \
  :: d_step { \
      MAY_WRITE(i) && group[i] == 0 && (released || age[i] >= duration) && owner < GROUPS -> \
      requestDuration[i] = BOOTSTRAP_DURATION(i, wanted); send(bootstrap) }

proctype Pod(byte i) {
  do
  :: d_step { !current[i] -> printf("pod %d reads: group %d, duration %d\n", i, owner, duration); current[i] = 1 }
  WRITES(SHORT) WRITES(LONG)
  /* G7. A removed member that is partitioned may still hold a named lock, so the deadline stays. */
  :: d_step { MAY_WRITE(i) && OWNS(i) -> requestDuration[i] = duration; send(release); stop(owner); group[i] = 0 }
  :: d_step { request[i] != 0 -> apply() }
  :: d_step {
      created[i] != 0 ->
      printf("pod %d learns that it has bootstrapped group %d\n", i, created[i]);
      if :: group[i] != 0 -> stop(group[i]) :: else fi;
      group[i] = created[i]; started[group[i]] = 1; created[i] = 0 }
  :: d_step {
      group[i] == 0 && created[i] == 0 && request[i] == 0 && group[1 - i] != 0 ->
      group[i] = group[1 - i]; printf("pod %d joins group %d\n", i, group[i]) }
  /* The old pod and its group may keep running behind a partition; see HOLD. */
  :: d_step {
      group[i] != 0 || created[i] != 0 ->
      printf("a new pod takes the place of pod %d\n", i);
      group[i] = 0; created[i] = 0; current[i] = 0; age[i] = 0; request[i] = 0; requestDuration[i] = 0 }
  od
}

#define AWAITS(g, h) ((h) < (g) && (h) >= waitsFrom[g] && deadline[h] > 0)
#ifdef REACH_AFTER_LOST_RESPONSE
#define REACHED(g) (g == 3 && !started[2])
#else
#define REACHED(g) false
#endif
#define HOLD(g) \
  :: d_step { \
      started[g] && deadline[g] < MIN(end[g], GRANT) && !AWAITS(g, 1) && !AWAITS(g, 2) && !AWAITS(g, 3) -> \
      deadline[g] = MIN(end[g], GRANT); \
      printf("group %d has a holder for %d\n", g, deadline[g]); \
      for (k : 1 .. GROUPS) { assert(k == g || deadline[k] == 0) } \
      k = 0; assert(!REACHED(g)) }

init {
  atomic {
    group[0] = 1; group[1] = 1; started[1] = 1; waitsFrom[1] = 1; end[1] = LONG;
    run Pod(0); run Pod(1)
  }
  do
  HOLD(1) HOLD(2) HOLD(3)
#if GROUPS > 3
  HOLD(4)
#endif
  :: d_step {
      printf("time passes\n");
      for (k : 1 .. GROUPS) { end[k] = LESS(end[k], 1); deadline[k] = LESS(deadline[k], 1) }
      for (k : 0 .. N - 1) { if :: current[k] && age[k] < duration -> age[k]++ :: else fi }
      k = 0 }
  od
}
