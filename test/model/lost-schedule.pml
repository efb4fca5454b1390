/*
 * One occurrence of a job with one attempt, across lost groups (rules J18 and J19 of docs/internals/jobs.md).
 *
 * Safety: the occurrence starts at most once, and a group that reports it as missed without doubt is right.
 *
 * Group 0 exists from the start. Each later one is founded by the owner of the published ticket, with its own record,
 * or by a new pod after the Lease has expired, with the Lease's copy. The old group keeps running in both cases.
 *
 * Switches:
 *   SKEW        The wall clock of the Lease's writer is this far behind that of the pod that starts the run.
 *   MUTANT_*    Breaks one rule. REACH_* asserts that a desired behavior is impossible. Both must be refuted.
 *
 * Abstractions:
 * - Raft and the claims within a group are assumed (jobs.pml), and a claim is never withdrawn.
 * - A group starts nothing after its Lease has expired (group-lease.pml). After a recovery with a ticket, it may start
 *   a run until the owner's wait has ended, and the new group starts none before that (recovery-tickets.pml).
 * - A group has one ticket at a time, whose owner is not the leader. A write of the Lease takes effect at once, but the
 *   leader may learn of a revocation late. The copy in the Lease may be arbitrarily old.
 * - A founder's first write has the copy of its predecessor, without the new doubt.
 * - A graceful release has the whole record (notice.pml), and is omitted.
 */
#define GROUPS 3
#define DURATION 2
#define DUE 3
#define END 7
#ifndef SKEW
#define SKEW 0
#endif

byte now, starts;

/* The Lease. */
byte current, writtenAt;
bool hasTicket, copyIsListed, copyIsInDoubt;

/* By group: the leader's record, the record of the ticket's owner, and what the leader knows. */
bool isListed[GROUPS], isInDoubt[GROUPS];
bool ownerIsListed[GROUPS];
bool mayHaveTicket[GROUPS];
bool isWaiting[GROUPS], isReported[GROUPS];
byte expiresAt[GROUPS] = DURATION;
/* The group's successor has used the ticket, and is still waiting for the old group's deadlines. */
bool isOutlasted[GROUPS];
bool hasUsedTicket;

#define IS_ALIVE(g) (now < expiresAt[g] && (g == current || isOutlasted[g]))
#define MAY_WORK(g) (g <= current && IS_ALIVE(g) && (g == 0 || !isOutlasted[g - 1]))

#ifdef MUTANT_STARTS_AT_COMMIT
#define IS_STORED(g) true
#else
#define IS_STORED(g) (ownerIsListed[g] || !mayHaveTicket[g])
#endif

#ifdef MUTANT_CLAIM_IGNORES_DOUBT
#define MAY_CLAIM(g) (!isListed[g])
#else
#define MAY_CLAIM(g) (!isListed[g] && !isInDoubt[g])
#endif

#if defined(MUTANT_NO_DOUBT)
#define IS_DOUBTED false
#elif defined(MUTANT_DOUBT_ENDS_AT_WRITE)
#define IS_DOUBTED (DUE <= writtenAt)
#else
#define IS_DOUBTED (DUE + SKEW <= writtenAt + DURATION)
#endif

active [GROUPS] proctype group() {
end:
  do
  :: atomic {
       _pid == current && now < END ->
       writtenAt = now; expiresAt[_pid] = now + DURATION;
       if
       :: copyIsListed = isListed[_pid]; copyIsInDoubt = isInDoubt[_pid]
       :: skip
       fi;
       printf("group %d renews the Lease at %d\n", _pid, now)
     }
  /* A ticket is published only for an owner that has the leader's log. */
  :: atomic {
       _pid == current && !hasTicket ->
#ifdef MUTANT_TICKET_FOR_LAGGARD
       ownerIsListed[_pid] = false;
#else
       ownerIsListed[_pid] = isListed[_pid];
#endif
       hasTicket = true; mayHaveTicket[_pid] = true;
       printf("group %d publishes a ticket\n", _pid)
     }
  :: atomic { _pid == current && hasTicket -> hasTicket = false; printf("group %d revokes the ticket\n", _pid) }
#ifdef MUTANT_REVOKED_WHEN_SENT
  :: atomic { mayHaveTicket[_pid] -> mayHaveTicket[_pid] = false; printf("group %d sends a revocation\n", _pid) }
#else
  :: atomic { _pid == current && !hasTicket && mayHaveTicket[_pid] -> mayHaveTicket[_pid] = false }
#endif
  :: atomic {
       _pid == current && isListed[_pid] && !ownerIsListed[_pid] ->
       ownerIsListed[_pid] = true;
       printf("the owner in group %d stores the claim\n", _pid)
     }
  :: atomic {
       MAY_WORK(_pid) && now >= DUE && MAY_CLAIM(_pid) && !isReported[_pid] ->
       isListed[_pid] = true; isWaiting[_pid] = true;
       printf("group %d commits a claim\n", _pid)
     }
  :: atomic {
       MAY_WORK(_pid) && isWaiting[_pid] && IS_STORED(_pid) ->
       isWaiting[_pid] = false;
       starts++;
       printf("group %d starts the run at %d\n", _pid, now);
#ifdef REACH_RUN_AFTER_TICKET
       assert(!hasUsedTicket);
#endif
#ifdef REACH_RUN_AFTER_EXPIRY
       assert(_pid == 0 || hasUsedTicket);
#endif
       assert(starts == 1)
     }
  :: atomic {
       MAY_WORK(_pid) && now >= DUE && !isListed[_pid] && !isReported[_pid] ->
       isReported[_pid] = true;
       printf("group %d reports a miss, in doubt: %d\n", _pid, isInDoubt[_pid]);
       assert(isInDoubt[_pid] || starts == 0)
     }
  :: atomic { isOutlasted[_pid] -> isOutlasted[_pid] = false; printf("the wait for group %d ends\n", _pid) }
  od
}

inline found(listed, inDoubt) {
  isListed[current + 1] = listed; isInDoubt[current + 1] = inDoubt;
  current++;
  hasTicket = false; writtenAt = now; expiresAt[current] = now + DURATION
}

active proctype cluster() {
end:
  do
  :: atomic { now < END -> now++; printf("the time is %d\n", now) }
  :: atomic {
       current < GROUPS - 1 && hasTicket && (current == 0 || !isOutlasted[current - 1]) ->
       printf("the owner founds group %d at %d\n", current + 1, now);
       isOutlasted[current] = true; hasUsedTicket = true;
       found(ownerIsListed[current], isInDoubt[current])
     }
  :: atomic {
       current < GROUPS - 1 && now >= writtenAt + DURATION ->
       printf("a new pod founds group %d at %d\n", current + 1, now);
       found(copyIsListed, copyIsInDoubt || IS_DOUBTED)
     }
  od
}
