/*
 * Recovery tickets: rules R1 to R6 of docs/internals/group-lease.md, and named locks that survive a recovery (N11).
 *
 * Properties:
 * - Once a successor group may grant the default lock or a named lock, no deadline of the old group for that lock is
 *   still valid, and the old group issues no new one.
 * - With SURVIVOR: the successor group renews a named lock that the ticket's owner has carried over only if the old
 *   group never grants that lock to another pod.
 *
 * Pod 0 owns the ticket, and pod 1 stands for any other member. One ticket suffices, because only one bootstrap write
 * can succeed and further tickets only restrict the leader more. A new pod waits for the Lease as in G6.
 *
 * Switches:
 *   RELAY       A leader relays the pledge in a message that may be delayed.
 *   LONG_LEASE  Pod 1 grants longer named locks (N10).
 *   RELEASE     Pod 0 may shut down, and release the group with its ticket (R6).
 *   WITHDRAW    A leader removes the ticket from the Lease during its wait, while its predecessor still leads (R4).
 *   SURVIVOR    Pod 0 holds a named lock.
 *   SHORT_S     The TTL of named locks. At 6, a heartbeat fits between a renewal and the end of the wait for it.
 *   MUTANT_*    Breaks one rule. REACH_* asserts that a desired behavior is impossible. Both must be refuted.
 *
 * Abstractions:
 * - Raft is assumed (lease.pml, membership.pml). A leadership starts when its wait (L5) is over, with any configuration
 *   that was appended since the last commit. Writes and deadlines of earlier leaders stay in flight.
 * - The leader always has a quorum and never notices that its group has ended. This covers any number of voters.
 * - A leader knows a bound on the longer grants of its predecessors (long-grants.pml).
 * - Clocks have the worst rates for a drift of 1/3: in each tick, a lease loses 1 and a wait loses 2.
 * - Replies, writes and responses may be delayed without bound or lost. A heartbeat arrives immediately or never,
 *   because a delay only lengthens the owner's wait. All leaders share the best known pledge.
 * - The old group's lease stays full until a bootstrap write succeeds (group-lease.pml covers its expiry).
 * - The leader issues the longest deadlines that the rules allow, after every step.
 * - Policy is nondeterministic: when to list, revoke, waive and bootstrap, and how long to pledge. That includes the
 *   messages after which one of two voters postpones its ticket, and the elections that it stays out of.
 */
#define D 2
#ifndef SHORT_S
#define SHORT_S 4
#endif
#ifdef LONG_LEASE
#define S (leader == 1 -> 6 : SHORT_S)
#else
#define S SHORT_S
#endif
#define W 6
#define T 8

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define LESS(a, b) ((a) > (b) -> (a) - (b) : 0)

/* The Lease, the old group's expiry (G2), and the remaining wait of a new pod. */
bit published, replaced;
byte groupEnd = T / 2, newPodWait = T;

/* Writes that are based on the current version, and their responses. Writes based on older versions can only fail. */
bit writeWith, writeWithout, writeRevoke, revokeResponse, writeBootstrap, bootstrapResponse;

/* The leader's configuration, and the set of configurations that the next leader may have. */
bit listed, termCommitted = 1;
#define CONFIG (1 << listed)
byte possible = 1;

/* The leadership. `acked` is the usable rest of S since the last round that the owner acknowledged. */
byte leader = 1, acked, longGrants, knownPledge;
bit revoking, revoked, ownerHasList;

/* The owner of the ticket. `gracePeriod` is that of a group that it bootstraps (N5). */
bit owns = 1, inGroup = 1, recovered;
byte pledge, promise, gracePeriod;

/* The reply to a heartbeat, and a relayed pledge. */
byte replyAge, replyPledge, relay;
bit reply, replyHasList, replyDiscarded;

/* The deadlines that the old group has issued. */
byte oldLock, oldNamed;

#ifdef SURVIVOR
/* The owner's named lock: its validity, the leader's wait for it (N4), and what the two groups have done with it. */
byte hold = SHORT_S / 2, holdWait = SHORT_S;
bit reassigned, renewedBySuccessor;
#endif

#ifdef RELEASE
bit retired, writeRelease, released;
#endif
#ifdef MUTANT_REVOKED_DURING_WAIT
bit withdrawn;
#else
#define withdrawn 0
#endif

#define LEADS (leader != 0 || inGroup)

/* R2 */
#ifdef MUTANT_QUORUM_SUFFICES
#define NEEDS_PLEDGE false
#else
#define NEEDS_PLEDGE (listed && !revoked && leader != 0)
#endif
#define LOCK_COVER (NEEDS_PLEDGE -> MAX(knownPledge, LESS(acked, (S - D) / 2)) : T)
#ifdef MUTANT_NAMED_UNLIMITED
#define NAMED_COVER (LOCK_COVER > 0 -> T : 0)
#else
#define NAMED_COVER (NEEDS_PLEDGE -> MAX(knownPledge, acked) : T)
#endif
#ifdef MUTANT_GRANTS_WHILE_NAMED_COVERED
#define MAY_GRANT (NAMED_COVER > 0 && groupEnd > 0)
#else
#define MAY_GRANT (LOCK_COVER > 0 && groupEnd > 0)
#endif
#define NAMED_TTL (MAY_GRANT -> MIN(MIN(S / 2, groupEnd), NAMED_COVER) : 0)

/* R1 */
#ifdef MUTANT_PUBLISH_UNCOMMITTED
#define COMMITTED true
#else
#define COMMITTED (termCommitted && possible == CONFIG)
#endif
#ifdef MUTANT_PUBLISH_UNACKED
#define OWNER_ACKED true
#else
#define OWNER_ACKED (ownerHasList || leader == 0)
#endif
#if defined(LONG_LEASE) && !defined(MUTANT_LONG_GRANTS_NOT_SENT)
#define EARLIER_GRANTS oldNamed
#else
#define EARLIER_GRANTS 0
#endif
#define KEEPS (listed && !revoking && !revoked)

inline clearReply() { reply = 0; replyAge = 0; replyPledge = 0; replyHasList = 0; replyDiscarded = 0 }

/* The writer stops waiting for the response. Its write may still succeed. */
inline abandonWrite() { writeWithout = writeWithout | writeRevoke; writeRevoke = 0; revokeResponse = 0 }

inline newVersion(duration) {
  writeWith = 0; writeWithout = 0; writeRevoke = 0; writeBootstrap = 0; newPodWait = duration;
#ifdef RELEASE
  writeRelease = 0
#endif
}

inline renewed(withTicket) { published = withTicket; groupEnd = T / 2; newVersion(T) }

inline append() { possible = possible | CONFIG; ownerHasList = 0; replyHasList = 0 }

inline accept(length) {
  pledge = MAX(pledge, length); promise = D; gracePeriod = MAX(gracePeriod, MAX(S, 2 * longGrants))
}

inline ownRound(length) { accept(length); acked = S / 2; knownPledge = MAX(knownPledge, length / 2) }

#define ELECT(i, c) \
  :: d_step { (possible & (1 << c)) && (i != 0 || inGroup) -> \
       printf("pod %d leads; ticket listed: %d\n", i, c); \
       leader = i; listed = c; termCommitted = 0; longGrants = EARLIER_GRANTS; \
       revoking = 0; revoked = listed && withdrawn; ownerHasList = 0; acked = 0; clearReply(); abandonWrite() }
#define ELECT_ANY(i) ELECT(i, 0) ELECT(i, 1)

#define HEARTBEAT(length) \
  :: d_step { leader != 0 && inGroup -> printf("the owner pledges %d and replies\n", length); \
       accept(length); reply = 1; replyAge = 0; replyPledge = pledge; replyHasList = listed; replyDiscarded = !owns }

inline grant() {
  oldLock = MAX(oldLock, MIN(MIN(D / 2, groupEnd), LOCK_COVER));
  oldNamed = MAX(oldNamed, NAMED_TTL)
}

#ifdef RELEASE
#define SUCCESSOR_HOLDS (released || (recovered && pledge == 0 && promise == 0))
#else
#define SUCCESSOR_HOLDS (recovered && pledge == 0 && promise == 0)
#endif

inline grantAndCheck() {
  if :: leader != 0 -> grant() :: else fi;
  assert(!(SUCCESSOR_HOLDS && oldLock > 0));
  assert(!(SUCCESSOR_HOLDS && gracePeriod == 0 && oldNamed > 0));
  assert(!(newPodWait == 0 && oldLock + oldNamed > 0));
#ifdef SURVIVOR
  assert(!(renewedBySuccessor && reassigned));
#endif
#ifdef REACH_RECOVERY_BEFORE_T
  assert(!(SUCCESSOR_HOLDS && gracePeriod == 0 && groupEnd > 0));
#endif
#ifdef REACH_HOLD_AFTER_WAIVER
  assert(!(published && leader != 0 && pledge == 0 && oldLock > 0));
#endif
#ifdef REACH_FAILOVER_WITHOUT_API
  assert(!(published && NEEDS_PLEDGE && !termCommitted && !ownerHasList && LOCK_COVER > 0));
#endif
#ifdef REACH_RELEASE
  assert(!(released && groupEnd > 0));
#endif
#ifdef REACH_LOCK_SURVIVES
  assert(!renewedBySuccessor);
#endif
}

active proctype World() {
  do :: atomic { if
  /* Raft */
  ELECT_ANY(0) ELECT_ANY(1)
  :: d_step { LEADS -> printf("the log is committed\n"); possible = CONFIG; termCommitted = 1;
       if :: leader == 0 -> ownRound(D) :: else fi } /* A commit takes a round (L3). */

  /* R1: list, then publish */
  :: d_step { LEADS && termCommitted && !listed ->
       printf("the leader lists the ticket\n"); listed = 1; append() }
  :: d_step { LEADS && !replaced && KEEPS && (published || (COMMITTED && OWNER_ACKED)) ->
       printf("the leader sends a write with the ticket\n"); abandonWrite(); writeWith = 1 }
  :: d_step { writeWith -> printf("a write with the ticket succeeds\n"); renewed(1) }
  :: d_step { !replaced -> printf("a follower renews and copies the tickets\n"); renewed(published) }

  /* R2: pledge */
  HEARTBEAT(D) HEARTBEAT(W)
  :: d_step { reply -> printf("the leader receives the reply\n");
#ifdef MUTANT_PLEDGE_FROM_ARRIVAL
       knownPledge = MAX(knownPledge, replyPledge / 2);
#elif defined(MUTANT_NO_DRIFT_MARGIN)
       knownPledge = MAX(knownPledge, LESS(replyPledge, replyAge));
#else
       knownPledge = MAX(knownPledge, LESS(replyPledge / 2, replyAge));
#endif
       acked = MAX(acked, LESS(S / 2, replyAge));
       ownerHasList = ownerHasList | replyHasList;
       revoked = revoked | (listed & replyDiscarded);
       clearReply() }
  :: d_step { LEADS && leader == 0 -> printf("the owner leads a round and pledges %d\n", W); ownRound(W); grant() }
  :: d_step { LEADS && leader == 0 -> printf("the owner leads a round and pledges %d\n", D); ownRound(D); grant() }
#ifdef RELAY
  :: d_step { knownPledge > 0 -> printf("the leader relays a pledge of %d\n", knownPledge); relay = knownPledge }
  :: d_step { relay > 0 -> printf("the relayed pledge arrives\n"); knownPledge = MAX(knownPledge, relay); relay = 0 }
#endif

  /* R3: recover */
  :: d_step { inGroup && owns && published && !replaced && pledge <= D / 2 ->
       printf("the owner sends a bootstrap write\n"); writeBootstrap = 1 }
  :: d_step { writeBootstrap -> printf("the bootstrap write succeeds\n");
       replaced = 1; published = 0; bootstrapResponse = 1;
#ifdef MUTANT_BOOTSTRAP_SHORTENS_T
       newVersion(T / 2)
#else
       newVersion(T)
#endif
     }
  :: d_step { bootstrapResponse -> printf("the owner receives the response and leaves the old group\n");
       bootstrapResponse = 0; inGroup = 0; recovered = owns;
#ifdef MUTANT_NO_TICKET_RECHECK
       recovered = 1;
#endif
#ifdef MUTANT_NO_PLEDGE_RECHECK
       pledge = 0;
#endif
     }

  /* R4: revoke, then unlist */
  :: d_step { LEADS && listed && !replaced -> printf("the leader sends a write that revokes the ticket\n");
       abandonWrite(); revoking = 1; writeRevoke = 1;
#ifdef MUTANT_REVOKED_WHEN_SENT
       revoked = 1;
#endif
     }
  :: d_step { writeRevoke -> printf("the revoking write succeeds\n"); renewed(0); revokeResponse = 1 }
  :: d_step { writeWithout -> printf("an abandoned write without the ticket succeeds\n"); renewed(0) }
  :: d_step { revokeResponse -> printf("the leader receives the response\n"); revokeResponse = 0; revoked = listed }
#ifdef MUTANT_REVOCATION_OVERTAKEN
  :: d_step { revokeResponse && !replaced -> printf("a write with the ticket overtakes the response\n"); renewed(1) }
#endif
  :: d_step { revoking -> printf("the owner responds, and the leader stops revoking its ticket\n"); revoking = 0 }
#ifdef WITHDRAW
  :: d_step { published -> printf("the next leader removes the ticket during its wait\n"); renewed(0);
#ifdef MUTANT_REVOKED_DURING_WAIT
       withdrawn = 1
#endif
     }
#endif
#ifdef MUTANT_REVOKED_BY_READ
  :: d_step { LEADS && listed && !published && !replaced -> printf("the leader reads no ticket\n"); revoked = 1 }
#endif
  :: d_step { LEADS && termCommitted && revoked ->
       printf("the leader unlists the ticket\n"); listed = 0; revoking = 0; revoked = 0; append() }

  /* R5: waive */
  :: d_step { inGroup && owns -> printf("the owner discards the ticket\n"); owns = 0 }
  :: d_step { LEADS && leader == 0 && listed && !owns -> revoked = 1 }
#ifdef MUTANT_WAIVER_UNCONFIRMED
  :: d_step { LEADS && listed -> printf("the leader requests a waiver and relies on it\n"); revoked = 1 }
#endif
  :: d_step { inGroup && leader != 0 -> printf("the owner restarts\n");
       pledge = 0; bootstrapResponse = 0; accept(0);
#ifdef SURVIVOR
       hold = 0;
#endif
#ifndef MUTANT_TICKET_SURVIVES_RESTART
       owns = 0;
#endif
     }

#ifdef RELEASE
  /*
   * R6: release. Any pod may then bootstrap a group and hold the lock at once. Its grace period starts even later. The
   * release is stored, so it may be sent at any later time, even after a restart.
   */
  :: d_step { inGroup -> printf("the owner replaces its member with the release\n"); retired = owns;
#ifndef MUTANT_RELEASE_AS_MEMBER
       inGroup = 0
#endif
     }
#ifdef MUTANT_RELEASE_BEFORE_PLEDGE
#define MAY_RELEASE (published && promise == 0)
#elif defined(MUTANT_RELEASE_UNPUBLISHED)
#define MAY_RELEASE (pledge == 0 && promise == 0)
#else
#define MAY_RELEASE (published && pledge == 0 && promise == 0)
#endif
  :: d_step { retired && !replaced && MAY_RELEASE -> printf("the owner sends a release\n"); writeRelease = 1 }
  :: d_step { writeRelease -> printf("the release succeeds\n"); replaced = 1; published = 0; released = 1; newVersion(T) }
#endif

#ifdef SURVIVOR
  /* N11: the owner's named lock. An expired hold is never resumed (N1). */
  :: d_step { LEADS && inGroup && hold > 0 && !reassigned && NAMED_TTL > 0 ->
       printf("the old group renews the owner's named lock\n"); hold = MAX(hold, NAMED_TTL); holdWait = S }
  :: d_step { leader != 0 && MAY_GRANT && holdWait == 0 && !reassigned ->
       printf("the old group grants the owner's named lock to another pod\n"); reassigned = 1 }
#if defined(MUTANT_RENEWS_BEFORE_WAIT)
#define MAY_RENEW (recovered && hold > 0)
#elif defined(MUTANT_RENEWS_EXPIRED)
#define MAY_RENEW SUCCESSOR_HOLDS
#else
#define MAY_RENEW (SUCCESSOR_HOLDS && hold > 0)
#endif
  :: d_step { MAY_RENEW -> printf("the successor group renews the owner's named lock\n"); renewedBySuccessor = 1 }
#endif

  :: d_step { printf("time passes\n");
       groupEnd = LESS(groupEnd, replaced); oldLock = LESS(oldLock, 1); oldNamed = LESS(oldNamed, 1);
       acked = LESS(acked, 1); longGrants = LESS(longGrants, 1); knownPledge = LESS(knownPledge, 1);
       replyAge = (reply -> MIN(replyAge + 1, W / 2) : 0);
#ifndef MUTANT_RELAY_FROM_ARRIVAL
       relay = LESS(relay, 1);
#endif
#ifdef SURVIVOR
       hold = LESS(hold, 1); holdWait = LESS(holdWait, 2);
#endif
       pledge = LESS(pledge, 2); promise = LESS(promise, 2); gracePeriod = LESS(gracePeriod, 2);
       newPodWait = LESS(newPodWait, 2 * replaced) }
  fi; d_step { grantAndCheck() } } od
}
