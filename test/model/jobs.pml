/*
 * Job records (docs/internals/jobs.md): the rules J1, J2, J4 and J5, for one occurrence and two pods.
 *
 * The log is abstracted to the owner of the occurrence at two positions: the commit index and the end of the leader's
 * log. A leader change keeps or discards the uncommitted entries. Requests stay in the network forever, so they can be
 * delayed, duplicated or lost. The lock is omitted, because overlapping runs may use different locks.
 *
 * Safety: the occurrence starts at most once, and a pod is denied only if the other pod's claim has been committed.
 */
#define NONE 2
#ifndef CHANGES
#define CHANGES 2
#endif
/* A pod claims, may withdraw, and then claims again. */
#define CLAIM 1
#define WITHDRAWAL 2
#define SECOND_CLAIM 3

byte committed = NONE;
byte latest = NONE;
/* What the follower of two voters knows to be committed. Its log contains at least everything that is. */
byte followerCommitted = NONE;
byte leadership = 0;
byte starts = 0;
bool wasCommitted[2];

/* The batch that each pod has in flight, or 0 once the pod has finished. */
byte batch[2] = CLAIM;
/* sent[pod * 3 + batch - 1] has a bit for each leadership to which that batch was sent. */
byte sent[6];

/* The leader's state for each pod: the latest batch that it has decided, the result, and whether that is committed. */
byte decided[2];
bool accepted[2];
bool isFinal[2];

inline decide(number) {
  decided[_pid] = number;
  isFinal[_pid] = false;
  if
  :: number == WITHDRAWAL -> latest = (latest == _pid -> NONE : latest)
  :: else ->
#if defined(MUTANT_IGNORES_UNCOMMITTED)
    accepted[_pid] = committed != 1 - _pid;
#elif defined(MUTANT_OWN_CLAIM_IS_DUPLICATE)
    accepted[_pid] = latest == NONE;
#else
    accepted[_pid] = latest != 1 - _pid;
#endif
    latest = (accepted[_pid] -> _pid : latest)
  fi
}

#ifdef MUTANT_ANY_LEADERSHIP
#define ARRIVES(number) (sent[_pid * 3 + number - 1] != 0)
#else
#define ARRIVES(number) ((sent[_pid * 3 + number - 1] >> leadership) & 1)
#endif

#ifdef MUTANT_ANY_ORDER
#define IS_NEW(number) (number != decided[_pid])
#else
#define IS_NEW(number) (number > decided[_pid])
#endif

#ifdef MUTANT_REPLIES_EARLY
#define HAS_REPLY (batch[_pid] != 0 && decided[_pid] == batch[_pid])
#else
#define HAS_REPLY (batch[_pid] != 0 && decided[_pid] == batch[_pid] && isFinal[_pid])
#endif

/* A pod, together with the leader's handling of its requests. */
active [2] proctype pod() {
end:
  do
  :: atomic {
       batch[_pid] != 0 ->
       sent[_pid * 3 + batch[_pid] - 1] = sent[_pid * 3 + batch[_pid] - 1] | (1 << leadership)
     }
  :: atomic { ARRIVES(CLAIM) && IS_NEW(CLAIM) -> decide(CLAIM) }
  :: atomic { ARRIVES(WITHDRAWAL) && IS_NEW(WITHDRAWAL) -> decide(WITHDRAWAL) }
  :: atomic { ARRIVES(SECOND_CLAIM) && IS_NEW(SECOND_CLAIM) -> decide(SECOND_CLAIM) }
  :: atomic { HAS_REPLY && batch[_pid] != SECOND_CLAIM -> batch[_pid]++ }
  :: atomic {
       HAS_REPLY && batch[_pid] != WITHDRAWAL && accepted[_pid] ->
       starts++;
       assert(starts == 1);
#ifdef REACH_START_AFTER_FAILOVERS
       assert(!(batch[_pid] == SECOND_CLAIM && leadership == CHANGES));
#endif
       batch[_pid] = 0
     }
  :: atomic {
       HAS_REPLY && batch[_pid] != WITHDRAWAL && !accepted[_pid] ->
       assert(wasCommitted[1 - _pid]);
       batch[_pid] = 0
     }
  od
}

inline commit() {
  committed = latest;
  if
  :: latest != NONE -> wasCommitted[latest] = true
  :: else
  fi
}

inline nextLeadership() {
  leadership++;
  decided[0] = 0;
  decided[1] = 0;
  isFinal[0] = false;
  isFinal[1] = false
}

active proctype raft() {
end:
  do
  /* Every entry up to here is committed, including a claim that a later one of them has withdrawn. */
  :: atomic {
       commit();
       wasCommitted[0] = wasCommitted[0] || (decided[0] != 0 && accepted[0]);
       wasCommitted[1] = wasCommitted[1] || (decided[1] != 0 && accepted[1]);
       isFinal[0] = true;
       isFinal[1] = true
     }
  :: followerCommitted = committed
  /* An election. The new leader may or may not have the uncommitted entries. */
  :: atomic {
       leadership < CHANGES ->
       if
       :: latest = committed
       :: commit()
       fi;
       nextLeadership()
     }
  /* The follower of two voters bootstraps a group with the records at the end of its log. */
  :: atomic {
       leadership < CHANGES ->
#ifdef MUTANT_CARRIES_COMMITTED_ONLY
       latest = followerCommitted;
#else
       if
       :: latest = committed
       :: skip
       fi;
#endif
       commit();
       nextLeadership()
     }
  od
}
