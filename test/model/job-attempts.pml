/*
 * The attempts of one occurrence (rule J15 of docs/internals/jobs.md), with the log and the calls of job-retries.pml.
 * Each call claims any place in the count, at any time. An interruption can be inferred wrongly, the leader can give up
 * at any time, and with PLAIN_CALLS a call may also claim the occurrence without a count. The advice of a schedule
 * (J16) only selects among these claims.
 *
 * Safety: the occurrence starts at most LIMIT times, and no claim is accepted after a success has been committed.
 * named-locks.pml shows that two attempts cannot overlap.
 */
#define CALLS 3
#define NONE CALLS
#define LIMIT 2
#define NO_COUNT 9
#ifndef CHANGES
#define CHANGES 1
#endif

mtype = { running, succeeded, failed, interrupted, claim, withdrawal, finish, done };

byte owner = NONE, committedOwner = NONE;
mtype state = failed, committedState = failed;
byte left = NO_COUNT, committedLeft = NO_COUNT;
byte changes, starts;
bool hasSucceeded;

mtype operation[CALLS] = claim;
bool isDecided[CALLS];
bool isFinal[CALLS];

#ifdef MUTANT_FOLLOWS_SUCCESS
#define HAS_ENDED (state != running)
#else
#define HAS_ENDED (state == failed || state == interrupted)
#endif

#if defined(MUTANT_KEEPS_COUNT)
#define IS_NEXT (left != NO_COUNT && left > 0)
#elif defined(MUTANT_FOLLOWS_NO_COUNT)
#define IS_NEXT (left == NO_COUNT || left == wanted + 1)
#else
#define IS_NEXT (left == wanted + 1)
#endif

#define IS_OPEN (state == running || state == interrupted)

active [CALLS] proctype call() {
  byte wanted;
  bool accepted, isWorking;
  mtype outcome;
  select (wanted : 0 .. LIMIT - 1);
#ifdef PLAIN_CALLS
  if :: wanted = NO_COUNT :: skip fi;
#endif
end:
  do
  :: atomic {
       operation[_pid] != done && !isDecided[_pid] ->
       isDecided[_pid] = true;
       if
       :: operation[_pid] == claim ->
          accepted = true;
          if
          :: owner == _pid && IS_OPEN -> state = running
          :: owner == NONE || (HAS_ENDED && IS_NEXT && !(owner == _pid && IS_OPEN)) ->
             assert(!hasSucceeded);
             owner = _pid; state = running; left = wanted
          :: else -> accepted = false
          fi
       /* Without the count, a withdrawal follows J10, which job-retries.pml checks. */
       :: operation[_pid] == withdrawal && owner == _pid && IS_OPEN && left != NO_COUNT ->
#ifdef MUTANT_WITHDRAWAL_ERASES
          owner = NONE;
#endif
          state = failed; left++
       :: operation[_pid] == finish && owner == _pid && IS_OPEN -> state = outcome
       :: else
       fi
     }
  :: atomic {
       isFinal[_pid] ->
       isDecided[_pid] = false;
       isFinal[_pid] = false;
       if
       :: operation[_pid] == claim && accepted -> operation[_pid] = withdrawal
       :: operation[_pid] == claim && accepted ->
          starts++;
          assert(starts <= LIMIT);
#ifdef REACH_LAST_ATTEMPT
          assert(starts < LIMIT);
#endif
          isWorking = true;
          operation[_pid] = done
       /* A denied or withdrawn call may try again. */
       :: operation[_pid] != finish && !(operation[_pid] == claim && accepted) -> operation[_pid] = claim
       :: else -> operation[_pid] = done
       fi;
       accepted = false
     }
  :: atomic {
       isWorking ->
       isWorking = false;
       if
       :: outcome = succeeded
       :: outcome = failed
       :: outcome = interrupted
       fi;
       operation[_pid] = finish
     }
  od
}

active proctype raft() {
  byte each;
end:
  do
  :: atomic {
       committedOwner = owner; committedState = state; committedLeft = left;
       hasSucceeded = hasSucceeded || state == succeeded;
       for (each : 0 .. CALLS - 1) { isFinal[each] = isDecided[each] }
       each = 0
     }
  /* An election. The new leader may or may not have the uncommitted entries. */
  :: atomic {
       changes < CHANGES ->
       changes++;
       if
       :: owner = committedOwner; state = committedState; left = committedLeft
       :: skip
       fi;
       for (each : 0 .. CALLS - 1) { isDecided[each] = false; isFinal[each] = false }
       each = 0
     }
  :: atomic { state == running -> state = interrupted }
  :: atomic { HAS_ENDED && left != NO_COUNT -> left = 0 }
  od
}
