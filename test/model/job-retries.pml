/*
 * Outcomes and retries of a job (docs/internals/jobs.md): the rules J10 and J11, for one occurrence and three calls.
 *
 * The record is the occurrence's run and its state, at the commit index and at the end of the leader's log. jobs.pml
 * shows that a pod's operations take effect in order, so here each call has one current operation, which every new
 * leader may decide again. An inferred interruption can be decided at any time, even if it is wrong.
 *
 * Safety: the occurrence starts again only at a call's request, and only after its previous run has really failed.
 *
 * With JOB_POD, a retry also replaces an interrupted run. A wrong inference can then repeat a run that has succeeded,
 * but never one whose success has been committed.
 */
#define CALLS 3
#define NONE CALLS
#ifndef CHANGES
#define CHANGES 2
#endif

mtype = { unknown, running, retrying, succeeded, failed, interrupted, claim, withdrawal, finish, done };

byte owner = NONE;
mtype state = unknown;
byte committedOwner = NONE;
mtype committedState = unknown;
byte changes = 0;

/* How the run that started last has really ended. */
mtype truth = unknown;
byte starts = 0;
bool hasCommittedSuccess;

/* A call claims while its pod holds the lock, and starts only under that same hold. Only JOB_POD depends on this. */
#ifdef JOB_POD
byte holder = NONE;
#define HAS_KEPT_LOCK (holder == _pid)
#else
#define HAS_KEPT_LOCK true
#endif

mtype operation[CALLS] = claim;
bool isDecided[CALLS];
bool isFinal[CALLS];

#if defined(MUTANT_RETRIES_SUCCEEDED)
#define MAY_RETRY (retries && state != running && state != retrying)
#elif defined(MUTANT_RETRIES_INTERRUPTED) || defined(JOB_POD)
#define MAY_RETRY (retries && (state == failed || state == interrupted))
#elif defined(MUTANT_RETRIES_UNKNOWN)
#define MAY_RETRY (retries && (state == failed || state == unknown))
#else
#define MAY_RETRY (retries && state == failed)
#endif

#ifdef MUTANT_FINISHES_ANY_RUN
#define IS_OWN (owner != NONE)
#else
#define IS_OWN (owner == _pid)
#endif

#define IS_OPEN (state != succeeded && state != failed)

/* A call, together with the leader's handling of its operations. The first call does not retry. */
active [CALLS] proctype call() {
  bool retries = _pid > 0;
  bool accepted;
  bool isWorking;
  mtype outcome;
end:
  do
  :: atomic {
       operation[_pid] != done && !isDecided[_pid] ->
       isDecided[_pid] = true;
       if
       :: operation[_pid] == claim ->
#ifdef JOB_POD
          holder = _pid;
#endif
          accepted = true;
          if
          :: owner == NONE -> owner = _pid; state = running
          :: owner != NONE && MAY_RETRY -> owner = _pid; state = retrying
          :: owner == _pid && state == interrupted -> state = (retries -> retrying : running)
          :: else -> accepted = owner == _pid && state != failed
          fi
       :: operation[_pid] == withdrawal && owner == _pid && IS_OPEN ->
          if
#ifndef MUTANT_WITHDRAWAL_ERASES_FAILURE
          :: state == retrying -> state = failed
#endif
          :: else -> owner = NONE; state = unknown
          fi
       :: operation[_pid] == finish && IS_OWN && IS_OPEN -> state = outcome
       :: else
       fi
     }
  :: atomic {
       isFinal[_pid] ->
       isDecided[_pid] = false;
       isFinal[_pid] = false;
       if
       :: operation[_pid] == claim && accepted -> operation[_pid] = withdrawal
       :: operation[_pid] == claim && accepted && !HAS_KEPT_LOCK -> skip /* It claims again under its next hold. */
       :: operation[_pid] == claim && accepted && HAS_KEPT_LOCK ->
          assert(!hasCommittedSuccess);
#ifndef JOB_POD
          assert(starts == 0 || truth == failed);
#elif !defined(LOSSY)
          assert(starts == 0 || truth == failed || truth == interrupted);
#endif
#ifndef LOSSY
          assert(starts == 0 || retries);
#endif
#ifdef REACH_SECOND_RETRY
          assert(starts < 2);
#endif
          starts++;
          truth = running;
          isWorking = true;
          operation[_pid] = done
       :: else -> operation[_pid] = done
       fi
     }
  :: atomic {
       isWorking ->
       isWorking = false;
       if
       :: outcome = succeeded
       :: outcome = failed
       :: outcome = interrupted
       fi;
       truth = outcome;
       operation[_pid] = finish
     }
  od
}

active proctype raft() {
  byte each;
end:
  do
  :: atomic {
       committedOwner = owner;
       committedState = state;
       hasCommittedSuccess = hasCommittedSuccess || state == succeeded;
       for (each : 0 .. CALLS - 1) { isFinal[each] = isDecided[each] }
       each = 0
     }
  /* An election. The new leader may or may not have the uncommitted entries. */
  :: atomic {
       changes < CHANGES ->
       changes++;
       if
       :: owner = committedOwner; state = committedState
       :: skip
       fi;
       for (each : 0 .. CALLS - 1) { isDecided[each] = false; isFinal[each] = false }
       each = 0
     }
#ifdef LOSSY
  /*
   * An inferred interruption, and a full Lease that has no room for the state. Both hide that a run is a retry, so after
   * its withdrawal any call may repeat the failed run.
   */
  :: atomic { state == running || state == retrying -> state = interrupted }
  :: atomic { owner != NONE -> state = unknown }
#endif
  od
}
