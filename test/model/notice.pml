/*
 * The notice of a closed group (rule G9 of docs/internals/group-lease.md), for the model checker Spin. Pod 0 is the last
 * voter. Pod 1 may join its group, and pod 2 is a replacement that cannot reach either and has only the Lease.
 *
 * Checked: the replacement never starts a group while an application of the old one has a valid deadline for the default
 * lock, and grants no named lock before the old group's have expired. A notice contains the record of every run that
 * has started.
 *
 * Abstractions:
 * - Spans are stored as remaining ticks. The old group has the slowest clock and the replacement the fastest, which the
 *   drift margin makes equal.
 * - No deadline exceeds LEASE for the default lock, or LONGEST for a named lock. The Lease lasts T until the notice.
 * - The replacement's own lease may be much shorter, so it has a grace period only if a release states the longest lease.
 * - A write may be applied at any time or never, even after its sender has died. The replacement reads at once.
 * - Pod 1 has read the long version, and may pass its expiry on for as long as that lasts (G2). It does not read again.
 * - The release waits neither for pod 1 nor for a named lock, so it covers a removal of that pod at any time.
 * - A restarted pod 0 may run any version. Only this one completes the release.
 *
 * MUTANT_* breaks one rule and must be refuted. REACH_* denies something that must be possible. See cases.ts.
 */
#ifndef T
#define T 12
#endif
#ifndef LONGEST
#define LONGEST 3
#endif
#ifndef DRAIN
#define DRAIN 5
#endif
#define LEASE (2 * LONGEST / 5)

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define LESS(a) ((a) > 0 -> (a) - 1 : 0)

#ifdef MUTANT_TOO_SHORT
#define NOTICE (LONGEST - 1)
#else
#define NOTICE MAX(LONGEST, DRAIN)
#endif
/* A notice never lengthens the Lease. */
#ifdef MUTANT_SHORTER_THAN_BOTH
#define WRITTEN MIN(NOTICE, T - 1)
#else
#define WRITTEN MIN(NOTICE, T)
#endif

mtype = { group, notice, released, replaced };
/* The Lease, and the replacement's remaining wait. */
mtype lease = group;
byte wait = T;
/* Per pod of the old group: its group lease, and its application's deadline. */
byte end[2] = T, deadline[2];
/* The latest deadline of any named lock of the old group, and the replacement's grace period (N5). */
byte named, grace;
/* The pod that leads the old group, or 2 if none does. */
byte leader;
bool joined, closed, onDisk = true, stored, restarted;
/* The writes in flight, and how long a restarted pod still waits before its release. */
bool noticing, releasing;
byte restartWait;
/* Whether a job has started, and whether the stored notice has its record. */
bool started, recorded;

#ifdef MUTANT_CLOSED_ADMITS
#define MAY_ADMIT true
#else
#define MAY_ADMIT !closed
#endif
#ifdef MUTANT_CLOSED_EXTENDS
#define MAY_EXTEND true
#else
#define MAY_EXTEND !closed
#endif
#ifdef MUTANT_CLOSED_STARTS_JOB
#define MAY_START true
#else
#define MAY_START !closed
#endif
#ifdef MUTANT_OMITS_LONGEST_LEASE
#define GRACE 0
#else
#define GRACE LONGEST
#endif
#ifdef MUTANT_NOTICE_BEFORE_ERASING
#define IS_ERASED true
#else
#define IS_ERASED !onDisk
#endif

proctype Group() {
  do
  /* G4 */
  :: d_step {
      leader < 2 && end[leader] > 0 && deadline[1 - leader] == 0 ->
      deadline[leader] = MAX(deadline[leader], MIN(LEASE, end[leader]));
      named = MAX(named, MIN(LONGEST, end[leader]));
      printf("%d may act for %d, and named locks last for %d\n", leader, deadline[leader], named);
#ifdef REACH_DRAINS_AFTER_NOTICE
      assert(lease != notice || wait > 1);
#endif
      assert(lease != replaced) }
  /* G3 */
  :: d_step {
      leader < 2 && lease == group && !closed ->
      printf("%d renews the Lease\n", leader);
      end[leader] = T; end[1] = T; wait = T; noticing = false }
  :: d_step { leader == 0 && !joined && MAY_ADMIT -> printf("1 becomes a member\n"); joined = true }
  /* G2 */
  :: d_step { leader == 0 && joined && MAY_EXTEND && end[1] > end[0] -> printf("1 reports its expiry\n"); end[0] = end[1] }
  :: d_step { leader == 0 && joined && MAY_ADMIT -> printf("0 promotes 1, and hands over\n"); leader = 1 }
  :: d_step { leader == 0 && joined && !started && MAY_START -> printf("1 starts a job\n"); started = true }
  /* G9 */
  :: d_step {
      leader == 0 && !closed && !restarted ->
      printf("0 closes the group\n");
#ifndef MUTANT_KEEPS_EXPIRY
      end[0] = MIN(end[0], NOTICE);
#endif
      closed = true }
  :: d_step {
      leader == 0 && closed && onDisk ->
      printf("0 stores its notice\n");
      onDisk = false; stored = true; recorded = started }
  :: d_step { leader == 0 && closed && IS_ERASED && lease == group -> printf("0 sends its notice\n"); noticing = true }
  :: d_step { noticing && lease == group -> printf("the notice is written\n"); lease = notice; wait = WRITTEN }
  /* G7 */
  :: d_step {
      leader == 0 && closed && !onDisk && deadline[0] == 0 ->
      printf("0 stops, and sends its release\n");
      leader = 2; releasing = true }
  :: d_step {
      leader != 1 && !restarted ->
      printf("0 is killed, and restarts\n");
      leader = (onDisk -> 0 : 2); closed = false; restarted = true; end[0] = 0;
#ifndef MUTANT_RESTART_RELEASES_AT_ONCE
      restartWait = LEASE;
#endif
    }
  :: d_step { restarted && stored && restartWait == 0 -> printf("0 sends its stored release\n"); releasing = true }
  :: d_step { releasing && (lease == group || lease == notice) -> printf("the release is written\n"); lease = released }
  /* G6 */
  :: d_step {
      lease != replaced && (lease == released || wait == 0) ->
      printf("2 starts a group\n");
#ifdef REACH_SHORT_WAIT
      assert(lease != notice || end[1] == 0);
#endif
      assert(deadline[0] == 0 && deadline[1] == 0);
      assert(lease != notice || !stored || recorded == started);
      grace = (lease == released -> GRACE : 0); lease = replaced }
  :: d_step { lease == replaced && grace == 0 -> printf("2 grants a named lock\n"); assert(named == 0) }
  :: d_step {
      printf("time passes\n");
      wait = LESS(wait); restartWait = LESS(restartWait); named = LESS(named); grace = LESS(grace);
      end[0] = LESS(end[0]); end[1] = LESS(end[1]); deadline[0] = LESS(deadline[0]); deadline[1] = LESS(deadline[1]) }
  od
}

init { run Group() }
