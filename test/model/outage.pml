/*
 * The bootstrap wait across a gap between responses (rule G6 of docs/internals/group-lease.md, and
 * src/node/group-lease/tracker.ts), for the model checker Spin. One group runs, and one pod cannot reach it. That pod
 * may lose the API server at any time, and for any time.
 *
 * Checked: the pod bootstraps only after the group's expiry, and never replaces a group that reaches the API server.
 *
 * - With OUTAGES, the API server fails for both, and with ONE_OUTAGE at most once.
 * - With CUT_OFF, the group may lose the API server for good, and relies on its last write.
 * - With DELETION, the Lease may be deleted, and the group creates it again.
 * - With RESTORE, a backup of etcd once brings back the very version that the pod saw last.
 * - With LONG_PAUSES, the pod notices every pause between its reads. Otherwise, recurring short outages can cost a live
 *   group its Lease after it has expired, which EXPIRY_ONLY accepts, and a second deletion can go unnoticed.
 *
 * Abstractions: the drift margin makes the clocks equal, as in bootstrap-wait.pml. Outside a pause, the pod reads after
 * every change. It notices a pause as a gap only if that exceeds T / 5. `isSeen` replaces the version number, and all
 * missing Leases are alike. Reads take no time, whereas the code does not count a slow read, of up to 20 s, as a gap.
 *
 * MUTANT_* breaks one rule and must be refuted. REACH_* denies something that must be possible. See cases.ts.
 */
#define T 20
#define RENEWAL_GAP 7 /* a group writes within less than this of any change */
#define RECONNECT 2 /* an overdue write follows within less than this of an outage's end */

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define LESS(a, b) ((a) > (b) -> (a) - (b) : 0)

/* The Lease and the API server. */
bool isMissing, isSeen = true, isDown, wasDown, wasRestored;
/* The group: the rest of its group lease, and the time until it has to write. */
byte end = T, due = RENEWAL_GAP - 1;
bool isCutOff;
/* The pod: the rest of its wait, and for how long it has watched this version. */
byte wait = T, watched;
/* Whether its reads have paused, and for how long. */
bool sawMissing, isPaused;
byte paused;

#ifdef LONG_PAUSES
#define MAY_RESUME (paused > T / 5)
#else
#define MAY_RESUME true
#endif
#define IS_GAP (paused > T / 5)

#if defined(MUTANT_NO_TIME_TO_RECONNECT)
#define AFTER_GAP 0
#elif defined(MUTANT_TRUSTS_VERSION)
#define AFTER_GAP RECONNECT
#elif defined(MUTANT_WATCHES_ONE_RENEWAL)
#define AFTER_GAP MAX(RECONNECT, LESS(RENEWAL_GAP, watched))
#else
#define AFTER_GAP MAX(RECONNECT, MIN(RENEWAL_GAP, LESS(2 * RENEWAL_GAP, watched)))
#endif
#ifdef MUTANT_RESUMES_WITHOUT_LEASE
#define RESTARTS false
#else
#define RESTARTS isMissing
#endif

inline read() {
  if
  :: !isSeen || (IS_GAP && RESTARTS) -> wait = T; watched = 0
  :: isSeen && IS_GAP && !RESTARTS -> wait = MAX(wait, AFTER_GAP)
  :: else -> watched = MIN(watched + paused, T)
  fi;
  isSeen = true; sawMissing = isMissing; isPaused = false; paused = 0
}

inline change(missing, seen) {
  isMissing = missing; isSeen = seen; due = RENEWAL_GAP - 1;
  if :: !isPaused -> read() :: else fi
}

active proctype World() {
  do
  :: d_step { !isDown && !isCutOff -> printf("the group renews\n"); end = T; change(false, false) }
  :: d_step { !isPaused -> printf("a pause begins\n"); isPaused = true }
  :: d_step { isPaused && !isDown && MAY_RESUME -> printf("the pause ends\n"); read() }
#ifdef OUTAGES
  :: d_step {
      !isDown && !wasDown ->
      printf("an outage begins\n");
#ifdef ONE_OUTAGE
      wasDown = true;
#endif
      isDown = true; isPaused = true }
  :: d_step { isDown -> printf("the outage ends\n"); isDown = false; due = MAX(due, RECONNECT - 1) }
#endif
#ifdef CUT_OFF
  :: d_step { !isCutOff -> printf("the group is cut off\n"); isCutOff = true }
#endif
#ifdef DELETION
  :: d_step { !isDown && !isMissing -> printf("the Lease is deleted\n"); change(true, sawMissing) }
#endif
#ifdef RESTORE
  :: d_step { !wasRestored && !isSeen -> printf("etcd is restored\n"); wasRestored = true; change(sawMissing, true) }
#endif
  :: d_step {
      !isPaused && wait == 0 ->
      printf("the pod may bootstrap a group\n");
#ifdef REACH_GAP_COUNTS
      assert(watched == T);
#endif
#ifndef EXPIRY_ONLY
      assert(isCutOff);
#endif
      assert(end == 0) }
  :: d_step {
      due > 0 || isDown || isCutOff ->
      printf("time passes\n");
      end = LESS(end, 1); due = LESS(due, 1); wait = LESS(wait, 1);
      if :: isPaused -> paused = MIN(paused + 1, T / 5 + 1) :: else -> watched = MIN(watched + 1, T) fi }
  od
}
