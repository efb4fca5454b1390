/*
 * Two voters with the Lease as the tiebreaker (docs/internals/group-lease.md#two-voters), for the model checker Spin.
 * It models three nodes, of which one, two or three vote at a time, the leader lease with its promises, and conditional
 * writes of the Lease.
 *
 * As in membership.pml, a configuration takes effect as soon as it is appended. A leader changes it by one voter, once
 * an entry of its own term and the previous configuration are committed and its own wait is over. The lease requires a
 * majority of the latest configuration, and a new leader waits for the promises of its quorum. An election and the
 * round trip of an append (whose reply may be lost) are one step each, and holders need no claim, so the model allows
 * more than the protocol. With LATE, replies from voters and responses from the API server may also be delayed.
 *
 * In each step of Time, each clock advances by 1 or 2, which is a drift bound of 1/3. D = 2 SPAN and U = SPAN.
 *
 * The Lease stores the group, the pair, and `alone`: the voter that holds the tiebreaker, or 0 if either may fail over.
 * A write whose precondition no longer holds is discarded. A write may be applied at any time or never, its response
 * may be delayed or lost, and a node may have several in flight. There is no timer: a node may attempt a failover
 * whenever the rules allow it, even while the other is healthy. The wait of T and the expiry of the group lease are
 * modelled in group-lease.pml.
 *
 * Checked: two applications never have a valid deadline at the same time, tokens (group, term) never decrease
 * (`trust`), and no committed entry is lost (`settle`, with CHECK_LOG).
 *
 * With SETBACKS, a container may restart with an older version that lacks these rules, or with the current one again.
 *
 * MUTANT_* breaks one rule and must be refuted. REACH_* denies something that must be possible. LIVE is described
 * below. A set of nodes is a number in which node i is bit i.
 */
#ifndef N
#define N 3
#endif
#ifndef START
#define START 1 /* the first voters, as a set */
#endif
#ifndef TERMS
#define TERMS 2 /* highest term in a group; at most 3 */
#endif
#ifndef ENTRIES
#define ENTRIES 4 /* longest log; at most 6 */
#endif
#ifndef CHANGES
#define CHANGES 4 /* total number of voter changes */
#endif
#ifndef BOOTS
#define BOOTS 0 /* total number of restarts with the disk */
#endif
#ifndef GROUPS
#define GROUPS 2 /* including the first one */
#endif
#ifndef SPAN
#define SPAN 1
#endif
#ifndef OLD
#define OLD 0 /* the set of nodes whose version lacks the two-voter rules */
#endif
#define USABLE SPAN
#define PROMISED (2 * SPAN)

#define BIT(i) (1 << (i))
#define AT(l, v) ((l) * N + (v))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define LESS(a, b) ((a) > (b) -> (a) - (b) : 0)
#define SIZE(set) (((set) & 1) + (((set) >> 1) & 1) + (((set) >> 2) & 1))
#define QUORUM(set, of) (SIZE((set) & (of)) * 2 > SIZE(of))

/* An entry is its term, two bits, and the voters it appoints, three bits: none in a noop. The oldest is lowest. */
#define PREFIX(log, n) ((log) & ((1 << (5 * (n))) - 1))
#define TERM_AT(log, n) ((n) == 0 -> 0 : ((log) >> (5 * ((n) - 1))) & 3)
#define VOTERS_AT(log, n) (((log) >> (5 * ((n) - 1) + 2)) & 7)
#define LAST_TERM(i) TERM_AT(log[i], length[i])
#define COVERS(c, v) \
  (LAST_TERM(c) > LAST_TERM(v) || (LAST_TERM(c) == LAST_TERM(v) && length[c] >= length[v]))

/* Raft and the leader lease. `sure`: the node knows that its latest configuration is committed. */
byte group[N], term[N], leads[N], wait[N], length[N], commit[N], voters[N], votersAt[N], sure[N];
int log[N];
byte promise[N], deadline[N];
byte acked[N * N], match[N * N];
byte root[GROUPS + 1];
byte changes, boots, newest;
#ifdef CHECK_LOG
byte committedGroup, committedLength;
int committedLog;
#endif
/* The Lease. */
byte objGroup, pair, alone, founded;
/* Writes in flight, and whether their responses would still count. */
byte founding[N], taking[N], arming[N], counts[N], answered[N], won[N];
#if BOOTS > 0
/* The pending or applied bootstrap write belongs to a previous process, so no node will claim that group. */
byte orphan[N];
#define IS_ORPHAN(i) orphan[i]
#define NO_ORPHAN(i) orphan[i] = 0
#define MAKE_ORPHAN(i) orphan[i] = 1
#else
#define IS_ORPHAN(i) false
#define NO_ORPHAN(i) skip
#define MAKE_ORPHAN(i) skip
#endif
#ifdef SETBACKS
/* Whether the node runs an older version, and the pair (0: none) that it knows to follow the rules. */
byte earlier[N], partners[N];
#define IS_EARLIER(i) earlier[i]
#ifdef MUTANT_VOTES_FOR_EARLIER
#define MAY_LEAD(v, c) true
#else
#define MAY_LEAD(v, c) ((v) == (c) || !earlier[c] || (partners[v] & BIT(c)) == 0)
#endif
#define IS_MUTUAL(i) (partners[i] == voters[i])
#define FORGET_PARTNER(i) if :: sure[i] && partners[i] != voters[i] -> partners[i] = 0 :: else fi
/* v receives an append from the leader l; l receives the reply from v. */
#define LEARN_LEADER(v, l) \
  if \
  :: earlier[v] \
  :: !earlier[v] && earlier[l] -> partners[v] = 0 \
  :: !earlier[v] && !earlier[l] && voters[v] == (BIT(v) | BIT(l)) -> partners[v] = voters[v] \
  :: else \
  fi
#define LEARN_FOLLOWER(l, v) \
  if :: !earlier[v] && !earlier[l] && voters[l] == (BIT(v) | BIT(l)) -> partners[l] = voters[l] :: else fi
#define NO_PARTNER(i) partners[i] = 0
#else
#define IS_EARLIER(i) false
#define MAY_LEAD(v, c) true
#define IS_MUTUAL(i) true
#define FORGET_PARTNER(i) skip
#define LEARN_LEADER(v, l) skip
#define LEARN_FOLLOWER(l, v) skip
#define NO_PARTNER(i) skip
#endif
/* R3: in its current leadership, the node's own write gave it the tiebreaker, and it has sent no write since. */
byte taken[N];
#ifdef LATE
/* The latest reply in flight to a leader: its sender, its match index, and the remaining lease of its round. */
byte replyFrom[N], replyLength[N], replyLeft[N];
#define DROP_REPLY(i) replyFrom[i] = 0; replyLength[i] = 0; replyLeft[i] = 0
#else
#define DROP_REPLY(i) skip
#endif
/* Temporaries, which are 0 between steps. */
byte k, m, n, x, lease, quorum, next;
#define DONE k = 0; m = 0; n = 0; x = 0; lease = 0; quorum = 0; next = 0

/*
 * LIVE: one of nodes 0 and 1 may be lost permanently at any moment at which either may fail over and the lost node has
 * no write in flight. The survivor then immediately follows only R1 and R2, and must hold the lock as soon as its own
 * longest promise has expired.
 */
#ifdef LIVE
byte lost, since;
#define RUNS(i) (lost == 0)
#define IS_LEFT(i) (lost != i + 1)
#else
#define RUNS(i) true
#define IS_LEFT(i) true
#endif

inline configure(i) {
  n = length[i];
  do
  :: n == 0 -> voters[i] = root[group[i]]; votersAt[i] = 0; break
  :: else ->
    if
    :: VOTERS_AT(log[i], n) != 0 -> voters[i] = VOTERS_AT(log[i], n); votersAt[i] = n; break
    :: else -> n--
    fi
  od
}

inline measureLease(l) {
  lease = USABLE;
  do
  :: lease == 0 -> break
  :: else ->
    m = BIT(l);
    for (k : 0 .. N - 1) { if :: acked[AT(l, k)] >= lease -> m = m | BIT(k) :: else fi }
    if :: QUORUM(m, voters[l]) -> break :: else -> lease-- fi
  od
}

inline trust(l) {
  measureLease(l);
  if
  :: lease > deadline[l] && wait[l] == 0 ->
#ifdef REACH_NO_GAP
    /* The leader of a pair becomes the only voter before its lease has expired. */
    assert(!(START == 3 && voters[l] == BIT(l) && group[l] == 1 && deadline[l] > 0));
#endif
    deadline[l] = lease;
    /* L3: the leader promises to itself for the round that gives this lease. */
    if :: SIZE(voters[l]) == 1 -> promise[l] = PROMISED :: else fi;
    printf("  %d holds in group %d, term %d, by the replies of %d of the voters %d\n", l, group[l], term[l], m, voters[l]);
#ifdef REACH_SURVIVOR
    assert(group[l] == 1);
#endif
#ifdef REACH_ROUND_TRIP
    assert(!(changes == 4 && voters[l] == 2 && VOTERS_AT(log[l], 2) == 7));
#endif
#ifdef REACH_PAIR_AGAIN
    assert(!(group[l] == 2 && SIZE(voters[l]) == 2 && objGroup == 2 && pair == voters[l] && alone == 0));
#endif
    for (k : 0 .. N - 1) { assert(k == l || deadline[k] == 0) }
    assert(group[l] * 4 + term[l] >= newest);
    newest = group[l] * 4 + term[l]
  :: else
  fi
}

inline settle(l) {
  n = length[l];
  do
  :: n <= commit[l] || TERM_AT(log[l], n) != term[l] -> break
  :: else ->
    m = BIT(l);
    for (k : 0 .. N - 1) { if :: match[AT(l, k)] >= n -> m = m | BIT(k) :: else fi }
    if
    :: QUORUM(m, voters[l]) ->
      commit[l] = n;
#ifdef CHECK_LOG
      if
      :: group[l] < committedGroup
      :: group[l] > committedGroup -> committedGroup = group[l]; committedLog = PREFIX(log[l], n); committedLength = n
      :: else ->
        if
        :: n <= committedLength -> assert(PREFIX(log[l], n) == PREFIX(committedLog, n))
        :: else ->
          assert(PREFIX(log[l], committedLength) == committedLog);
          committedLog = PREFIX(log[l], n); committedLength = n
        fi
      fi;
#endif
      break
    :: else -> n--
    fi
  od;
  if :: commit[l] >= votersAt[l] && commit[l] > 0 -> sure[l] = 1 :: else fi;
  FORGET_PARTNER(l);
  for (k : 0 .. N - 1) { if :: match[AT(l, k)] <= commit[l] -> match[AT(l, k)] = 0 :: else fi }
  trust(l)
}

inline stepDown(i) {
  for (k : 0 .. N - 1) { acked[AT(i, k)] = 0; match[AT(i, k)] = 0 }
  leads[i] = 0; wait[i] = 0; commit[i] = 0; DROP_REPLY(i);
#ifndef MUTANT_TAKEN_BEFORE
  taken[i] = 0; counts[i] = 0; answered[i] = 0
#endif
}

inline adopt(i, newer) {
  if :: term[i] < newer -> stepDown(i); term[i] = newer :: else fi
}

inline append(i, appointed) {
  log[i] = log[i] | ((term[i] + 4 * (appointed)) << (5 * length[i]));
  length[i]++
}

#define VOTES(v, c, newer, set) \
  (((set) & BIT(v)) == 0 || (MAY_LEAD(v, c) && group[v] == group[c] && term[v] < (newer) && COVERS(c, v)))
#if N > 2
#define VOTES_OF_THIRD(c, newer, set) VOTES(2, c, newer, set)
#else
#define VOTES_OF_THIRD(c, newer, set) true
#endif
#define CAN_WIN(c, newer, set) \
  (group[c] != 0 && ((set) & BIT(c)) != 0 && ((set) & voters[c]) == (set) && SIZE(set) == SIZE(voters[c]) / 2 + 1 && \
  (newer) <= TERMS && length[c] < ENTRIES && VOTES(0, c, newer, set) && VOTES(1, c, newer, set) && \
  VOTES_OF_THIRD(c, newer, set))

inline win(i, newer, set) {
  printf("%d wins term %d of group %d by the votes of %d of the voters %d\n", i, newer, group[i], set, voters[i]);
  m = 0;
  for (k : 0 .. N - 1) { if :: ((set) & BIT(k)) != 0 -> m = MAX(m, promise[k]) :: else fi }
  for (n : 0 .. N - 1) { if :: ((set) & BIT(n)) != 0 -> adopt(n, newer) :: else fi }
  printf("  it waits for %d\n", m);
  leads[i] = 1; wait[i] = m;
  append(i, 0);
  settle(i)
}

#define ELECTION(newer, set) \
  :: d_step { RUNS(i) && CAN_WIN(i, newer, set) -> quorum = set; next = newer }
#if N > 2
#define EACH_QUORUM(step, of) step(of, 1) step(of, 2) step(of, 3) step(of, 4) step(of, 5) step(of, 6)
#else
#define EACH_QUORUM(step, of) step(of, 1) step(of, 2) step(of, 3)
#endif

/* The successor has the whole log, which is fully committed, and inherits the remaining lease. */
#define HANDOVER(l) \
  :: d_step { \
      RUNS(i) && i != l && MAY_LEAD(l, i) && leads[l] && wait[l] == 0 && commit[l] == length[l] && (voters[l] & BIT(i)) != 0 && \
      group[i] == group[l] && term[i] == term[l] && length[i] == length[l] && log[i] == log[l] -> \
      printf("%d, leader of term %d, has stopped, and hands over to %d\n", l, term[l], i); \
      measureLease(l); x = lease; \
      stepDown(l); deadline[l] = 0; \
      leads[i] = 1; commit[i] = length[i]; sure[i] = 1; \
      for (k : 0 .. N - 1) { acked[AT(i, k)] = x } \
      trust(i); DONE }

/* LEARNERS: nodes that do not vote also receive appends and make promises. */
#ifdef LEARNERS
#define HEARS(l, v) true
#else
#define HEARS(l, v) ((voters[l] & BIT(v)) != 0)
#endif
#ifdef LATE
#define HEAR(v, heard) \
  if :: heard -> replyFrom[i] = v + 1; replyLength[i] = length[i]; replyLeft[i] = USABLE :: else fi
#else
#define HEAR(v, heard) \
  if :: heard -> LEARN_FOLLOWER(i, v); acked[AT(i, v)] = USABLE; match[AT(i, v)] = length[i]; settle(i) :: else fi
#endif
#ifdef MUTANT_NO_SELF_PROMISE
#define PROMISE_TO_SELF skip
#else
#define PROMISE_TO_SELF promise[i] = PROMISED
#endif
#define APPEND(v, heard) \
  :: d_step { \
      RUNS(i) && i != v && leads[i] && HEARS(i, v) && group[v] == group[i] && term[v] <= term[i] -> \
      printf("%d, leader of term %d, has %d accept its log; the reply is heard: %d\n", i, term[i], v, heard); \
      PROMISE_TO_SELF; \
      adopt(v, term[i]); \
      if \
      :: length[v] >= length[i] && PREFIX(log[v], length[i]) == log[i] \
      :: else -> \
        log[v] = log[i]; length[v] = length[i]; x = votersAt[v]; configure(v); \
        if :: votersAt[v] != x -> sure[v] = 0 :: else fi \
      fi; \
      sure[v] = (sure[v] || (sure[i] && votersAt[v] <= votersAt[i])); \
      promise[v] = PROMISED; \
      FORGET_PARTNER(v); LEARN_LEADER(v, i); \
      HEAR(v, heard); \
      DONE }

/* R3. A pair that includes an older version is never recorded in the Lease (R5). */
#if defined(MUTANT_NO_TAKING)
#define MAY_LEAVE_PAIR(i) true
#elif defined(SETBACKS)
#define MAY_LEAVE_PAIR(i) (SIZE(voters[i]) != 2 || earlier[i] || taken[i])
#elif defined(MUTANT_READING_IS_ENOUGH)
#define MAY_LEAVE_PAIR(i) \
  (SIZE(voters[i]) != 2 || (voters[i] & OLD) != 0 || (objGroup == group[i] && (pair != voters[i] || alone == i + 1)))
#else
#define MAY_LEAVE_PAIR(i) (SIZE(voters[i]) != 2 || (voters[i] & OLD) != 0 || taken[i])
#endif
#define OWN_TERM_COMMITTED(l) (term[l] == 1 || commit[l] > 0)
/* A leader neither removes nor demotes itself. */
#ifdef NO_DEMOTION
#define MAY_CHANGE(i, set) ((voters[i] & (set)) == 0)
#else
#define MAY_CHANGE(i, set) true
#endif
#define CHANGE(set) \
  :: d_step { \
      RUNS(i) && (set) != BIT(i) && MAY_CHANGE(i, set) && leads[i] && wait[i] == 0 && OWN_TERM_COMMITTED(i) && votersAt[i] <= commit[i] && \
      changes < CHANGES && length[i] < ENTRIES && MAY_LEAVE_PAIR(i) -> \
      printf("%d, leader of term %d, appends the voters %d\n", i, term[i], voters[i] ^ (set)); \
      changes++; \
      append(i, voters[i] ^ (set)); \
      sure[i] = 0; configure(i); \
      settle(i); DONE }

#ifdef MUTANT_UNCONDITIONAL
#define ONCE(sent) sent = 0
#else
#define ONCE(sent) skip
#endif

/* A write has been applied, so all other writes that are based on the previous version can only fail. */
inline landed() {
#ifdef MUTANT_UNCONDITIONAL
  skip
#else
  for (k : 0 .. N - 1) { if :: founding[k] -> NO_ORPHAN(k) :: else fi; founding[k] = 0; taking[k] = 0; arming[k] = 0; counts[k] = 0 }
#endif
}

/* Forgets the group and the promises made in it. The application may continue until its deadline. */
inline leave(i) {
  stepDown(i);
  group[i] = 0; term[i] = 0; log[i] = 0; length[i] = 0; voters[i] = 0; votersAt[i] = 0; sure[i] = 0; promise[i] = 0;
  taken[i] = 0; counts[i] = 0; answered[i] = 0; NO_ORPHAN(i); NO_PARTNER(i)
}

/* R1: the pair in the Lease is this node's latest configuration, and the Lease allows the node to fail over. */
#if defined(MUTANT_ANY_PAIR)
#define NAMED(i) (pair != 0 && SIZE(voters[i]) == 2)
#else
#define NAMED(i) (pair == voters[i])
#endif
#if defined(MUTANT_ALONE_UNSURE)
#define ALLOWED(i) (alone == 0 || alone == i + 1)
#elif defined(MUTANT_TAKEN_IGNORED)
#define ALLOWED(i) true
#else
#define ALLOWED(i) (alone == 0 || (alone == i + 1 && sure[i]))
#endif
#define MAY_GO_ON(i) \
  (group[i] != 0 && objGroup == group[i] && IS_MUTUAL(i) && NAMED(i) && (voters[i] & BIT(i)) != 0 && ALLOWED(i))

#ifdef MUTANT_ARMS_UNCOMMITTED
#define SETTLED(i) true
#else
#define SETTLED(i) sure[i]
#endif
#ifdef MUTANT_ARMS_WITH_OLD
#define BOTH_NEW(i) true
#else
#define BOTH_NEW(i) ((voters[i] & OLD) == 0)
#endif
#ifdef MUTANT_TAKES_UNSURE
#define TAKES_WHEN_SURE(i) true
#else
#define TAKES_WHEN_SURE(i) sure[i]
#endif
#define IS_NEW(i) ((OLD & BIT(i)) == 0 && !IS_EARLIER(i))

inline foundGroup(i) {
  founded++;
  printf("the write of %d succeeds: group %d\n", i, founded);
  ONCE(founding[i]); objGroup = founded; pair = 0; alone = 0; root[founded] = BIT(i); won[i] = founded;
  n = IS_ORPHAN(i); landed(); if :: n -> MAKE_ORPHAN(i) :: else fi
}

/*
 * R2: the node learns of its bootstrap from the response or a later read. Until then, it may have made further promises
 * in its old group.
 */
inline enterOwn(i) {
  n = won[i]; m = promise[i];
  printf("%d hears that it has founded group %d; it waits for %d\n", i, n, m);
  leave(i);
  group[i] = n; won[i] = 0; term[i] = 1; voters[i] = BIT(i); leads[i] = 1; sure[i] = 1;
#ifndef MUTANT_FOUNDER_DOES_NOT_WAIT
  wait[i] = m; promise[i] = m;
#endif
  n = 0; m = 0;
  trust(i)
}

/* The response counts only for the leadership and the request that caused it. If it is lost, the write is retried. */
#ifdef LATE
#define HEARD(i) answered[i] = 1
#else
#define HEARD(i) taken[i] = 1
#endif
#define TAKE(heard) \
  :: d_step { \
      taking[i] != 0 && heard <= counts[i] -> \
      printf("the write of %d succeeds: it alone may go on; the answer is heard: %d\n", i, heard); \
      pair = taking[i]; alone = i + 1; \
      landed(); ONCE(taking[i]); \
      if :: heard -> HEARD(i) :: else fi; DONE }

#ifdef REBORN
#define NOBODY 8
#define REPLACE(l) \
  :: d_step { \
      RUNS(i) && i != l && leads[l] && sure[l] && (voters[l] & BIT(i)) == 0 && group[i] == group[l] && won[i] == 0 && term[i] != 0 -> \
      printf("%d is out, and comes back as a new member\n", i); \
      leave(i); \
      group[i] = group[l]; log[i] = log[l]; length[i] = length[l]; sure[i] = 1; configure(i); \
      founding[i] = 0; if :: (pair & BIT(i)) != 0 -> pair = NOBODY; alone = 0 :: else fi; \
      for (k : 0 .. N - 1) { \
        if :: (taking[k] & BIT(i)) != 0 -> taking[k] = NOBODY :: else fi; \
        if :: (arming[k] & BIT(i)) != 0 -> arming[k] = NOBODY :: else fi \
      }; DONE }
#endif

#if N > 2
#define IS_THERE (group[0] == objGroup || group[1] == objGroup || group[2] == objGroup)
#else
#define IS_THERE (group[0] == objGroup || group[1] == objGroup)
#endif

proctype Node(byte i) {
  do
  :: atomic {
      if
      EACH_QUORUM(ELECTION, 2)
#if TERMS > 2
      EACH_QUORUM(ELECTION, 3)
#endif
      fi;
      d_step { win(i, next, quorum); DONE } }
  APPEND(0, 0) APPEND(0, 1) APPEND(1, 0) APPEND(1, 1)
  HANDOVER(0) HANDOVER(1)
  CHANGE(1) CHANGE(2)
#ifdef LATE
  :: d_step {
      replyFrom[i] != 0 ->
      printf("%d, leader of term %d, hears a reply; its round is good for %d\n", i, term[i], replyLeft[i]);
      x = AT(i, replyFrom[i] - 1);
      acked[x] = MAX(acked[x], replyLeft[i]); match[x] = MAX(match[x], replyLength[i]);
      DROP_REPLY(i);
      settle(i); DONE }
#endif
#if N > 2
  APPEND(2, 0) APPEND(2, 1) HANDOVER(2) CHANGE(4)
#endif
  /* Reads. */
  :: d_step {
      (won[i] == 0 || IS_ORPHAN(i)) && group[i] != 0 && group[i] < objGroup ->
      printf("%d reads that its group is over\n", i);
      won[i] = 0; leave(i); DONE }
  /* A node whose group has ended joins the next one as a new member. */
  :: d_step {
      RUNS(i) && group[i] == 0 && won[i] == 0 && IS_THERE ->
      printf("%d joins group %d\n", i, objGroup);
      group[i] = objGroup; sure[i] = 1; configure(i); DONE }
  /* R1 */
  :: d_step {
      IS_LEFT(i) && IS_NEW(i) && MAY_GO_ON(i) && !founding[i] && founded < GROUPS ->
      printf("%d sends: a new group\n", i);
      founding[i] = 1; counts[i] = 0; answered[i] = 0;
#ifndef MUTANT_FOUNDS_AND_CHANGES
      taken[i] = 0
#endif
      }
  :: d_step { founding[i] && founded < GROUPS -> foundGroup(i); DONE }
  :: d_step { IS_LEFT(i) && won[i] != 0 && !IS_ORPHAN(i) -> enterOwn(i); DONE }
  /* R3 */
  :: d_step {
      RUNS(i) && IS_NEW(i) && leads[i] && objGroup == group[i] && SIZE(voters[i]) == 2 && BOTH_NEW(i) && !taken[i] &&
      !(taking[i] && counts[i]) && TAKES_WHEN_SURE(i) ->
      printf("%d sends: it alone may go on of %d\n", i, voters[i]);
      taking[i] = voters[i]; counts[i] = 1; answered[i] = 0 }
  TAKE(0)
  TAKE(1)
#ifdef LATE
  :: d_step { answered[i] -> printf("%d hears that it alone may go on\n", i); answered[i] = 0; taken[i] = 1; DONE }
#endif
  /* R4, R5 */
  :: d_step {
      RUNS(i) && IS_NEW(i) && leads[i] && objGroup == group[i] && SIZE(voters[i]) == 2 && BOTH_NEW(i) && IS_MUTUAL(i) && SETTLED(i) &&
      !(pair == voters[i] && alone == 0) && arming[i] == 0 ->
      printf("%d sends: either may go on of %d\n", i, voters[i]);
      arming[i] = voters[i];
#ifndef MUTANT_ARMS_AND_CHANGES
      taken[i] = 0;
#endif
#ifndef MUTANT_LATE_ANSWER
      counts[i] = 0; answered[i] = 0
#endif
      }
  :: d_step {
      arming[i] != 0 ->
      printf("the write of %d succeeds: either may go on of %d\n", i, arming[i]);
      pair = arming[i]; alone = 0;
      landed(); ONCE(arming[i]); DONE }
#ifdef REBORN
  /*
   * A node that a committed configuration has removed returns as a new incarnation, with the leader's log and no
   * promise. No version of the Lease names its new ID.
   */
  REPLACE(0) REPLACE(1)
#endif
#if OLD > 0 || defined(SETBACKS)
  /* In the file store, a renewal by an older version drops unknown fields. The API server preserves them. */
  :: d_step {
      !IS_NEW(i) && group[i] == objGroup && pair != 0 ->
      printf("%d renews the object, and drops the pair\n", i);
      pair = 0; alone = 0; landed(); DONE }
#endif
#if BOOTS > 0
#ifdef SETBACKS
#define OTHER_RELEASE partners[i] = 0; earlier[i] = 1 - earlier[i]
#else
#define OTHER_RELEASE skip
#endif
  :: d_step {
      RUNS(i) && boots < BOOTS && group[i] != 0 ->
      printf("the container of %d restarts, with its directory\n", i);
      boots++; OTHER_RELEASE;
      stepDown(i);
      sure[i] = (votersAt[i] == 0); orphan[i] = (founding[i] || won[i] != 0); taken[i] = 0; counts[i] = 0; answered[i] = 0;
#ifdef MUTANT_FOUNDER_FORGETS_PROMISE
      promise[i] = (group[i] == 1 -> PROMISED : 0);
#else
      promise[i] = PROMISED;
#endif
      DONE }
#endif
  od
}

#ifdef LIVE
#define SURVIVOR (2 - lost)
#ifdef REACH_TAKEOVER
#define HAS_TAKEN_OVER (deadline[SURVIVOR] == 0)
#else
#define HAS_TAKEN_OVER (deadline[SURVIVOR] > 0)
#endif
#define MAY_PASS \
  (lost == 0 || (won[SURVIVOR] == 0 && !founding[SURVIVOR] && (objGroup == 2 || !MAY_GO_ON(SURVIVOR))))
#define PASSED \
  if \
  :: lost != 0 -> since++; assert(since < PROMISED || HAS_TAKEN_OVER); if :: since > PROMISED -> since = PROMISED :: else fi \
  :: else \
  fi
/* A node that restarts with a write in flight may have to wait for the group lease to expire. */
#if BOOTS > 0 && !defined(LIVE_ALWAYS)
#define IS_QUIET(i) (taking[SURVIVOR_OF(i)] == 0 && !orphan[SURVIVOR_OF(i)])
#else
#define IS_QUIET(i) true
#endif
#define SURVIVOR_OF(i) (1 - (i))
#define LOSE(i) \
  :: d_step { \
      lost == 0 && objGroup == 1 && pair == 3 && alone == 0 && !founding[i] && taking[i] == 0 && IS_QUIET(i) -> \
      printf("%d is lost for good\n", i); \
      lost = i + 1; \
      assert(MAY_GO_ON(SURVIVOR)) }
#else
#define MAY_PASS true
#define PASSED skip
#endif

#ifdef LATE
#define AGE_REPLY(i, by) replyLeft[i] = LESS(replyLeft[i], by)
#else
#define AGE_REPLY(i, by) skip
#endif
#define TICK(fast) \
  :: d_step { \
      MAY_PASS -> \
      printf("time passes; the clocks of %d are fast\n", fast); \
      for (x : 0 .. N - 1) { \
        n = 1 + ((fast >> x) & 1); \
        promise[x] = LESS(promise[x], n); wait[x] = LESS(wait[x], n); deadline[x] = LESS(deadline[x], n); \
        AGE_REPLY(x, n); \
        for (k : 0 .. N - 1) { acked[AT(x, k)] = LESS(acked[AT(x, k)], n) } \
      } \
      for (x : 0 .. N - 1) { if :: leads[x] && IS_LEFT(x) -> trust(x) :: else fi }; PASSED; DONE }

proctype Time() {
  do
  TICK(0) TICK(1) TICK(2) TICK(3)
#if N > 2
  TICK(4) TICK(5) TICK(6) TICK(7)
#endif
#ifdef LIVE
  LOSE(0) LOSE(1)
#endif
  od
}

/* Without loss of generality node 0 leads first. */
init {
  atomic {
    d_step {
      founded = 1; objGroup = 1; root[1] = START;
      for (x : 0 .. N - 1) { group[x] = 1; configure(x); sure[x] = 1 }
      for (x : 0 .. SIZE(START) / 2) { term[x] = 1 }
      leads[0] = 1;
      DONE
    }
    run Node(0); run Node(1);
#if N > 2
    run Node(2);
#endif
    run Time()
  }
}
