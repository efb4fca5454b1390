/*
 * Membership changes under a valid lease, for the model checker Spin. There are four members, of which FOUNDERS are the
 * initial voters. Each change adds or removes one voter, possibly the leader itself.
 *
 * Rules: a configuration takes effect as soon as it is appended; a leader changes it only after an entry of its own
 * term and the previous change of voters are committed; the lease requires a majority of the latest configuration; and
 * a new leader neither holds the lock nor changes the configuration until the reported promises of a majority have
 * expired.
 *
 * The one exception is that a leader which is the only committed voter may retract an uncommitted promotion. A leader's
 * own entries are durable at once, except that with LOST_RETRACTION it may restart before it has synced a retraction.
 *
 * A leader may remove any voter at any time, responsive or not, and continue with any majority of the rest. A removed
 * voter keeps its log and promises, may still campaign, and may receive appends, as if it had been demoted or had not
 * yet learned of its removal.
 *
 * To keep the search feasible, the model is coarser than lease.pml. An election, a handover, and the round trip of an
 * append (whose reply may be lost) are one step each. Votes that arrive during the leader's wait count regardless of
 * the voter's log. A leader holds the lock without a claim as soon as its wait is over and its lease is valid, which
 * allows more than the protocol. Clocks run at one rate and D = U = SPAN, unless DRIFT is set: then each advances by 1
 * or 2 in a step of Time, and D = 2 U. Learners also receive appends and make promises.
 *
 * Checked: two applications never have a valid deadline at the same time (`trust`), and no committed entry is lost or
 * contradicted (`settle`).
 *
 * The switches are as in lease.pml. A set of nodes is a number in which node i is bit i, also in the output.
 *
 * Claims, tokens and restarts are modelled in lease.pml. A new incarnation is a new member. Catching up before a
 * promotion is omitted, because it affects availability but not safety.
 */
#define N 4
#ifndef FOUNDERS
#define FOUNDERS 7 /* the first voters, as a set: nodes 0 to 2 */
#endif
#ifndef TERMS
#define TERMS 3 /* highest term; at most 3 */
#endif
#ifndef ENTRIES
#define ENTRIES 5 /* longest log; at most 5 */
#endif
#ifndef CHANGES
#define CHANGES 2 /* total number of configuration changes */
#endif
#ifndef SPAN
#define SPAN 1
#endif

#define USABLE SPAN
#ifdef DRIFT
#define PROMISED (2 * SPAN)
#else
#define PROMISED SPAN
#endif

#define BIT(i) (1 << (i))
#define AT(l, v) ((l) * N + (v))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define LESS(a, b) ((a) > (b) -> (a) - (b) : 0)
#define SIZE(set) (((set) & 1) + (((set) >> 1) & 1) + (((set) >> 2) & 1) + (((set) >> 3) & 1))
#define QUORUM(set, of) (SIZE((set) & (of)) * 2 > SIZE(of))

/* An entry is its term, two bits, and the voters it appoints, four bits: none in a noop. The oldest is lowest. */
#define PREFIX(log, n) ((log) & ((1 << (6 * (n))) - 1))
#define TERM_AT(log, n) ((n) == 0 -> 0 : ((log) >> (6 * ((n) - 1))) & 3)
#define VOTERS_AT(log, n) (((log) >> (6 * ((n) - 1) + 2)) & 15)
#define VOTERS_OR(l, n, earlier) (commit[l] >= (n) && VOTERS_AT(log[l], n) != 0 -> VOTERS_AT(log[l], n) : (earlier))
#define COMMITTED_VOTERS(l) VOTERS_OR(l, 4, VOTERS_OR(l, 3, VOTERS_OR(l, 2, FOUNDERS))) /* before the fifth entry */
#define LAST_TERM(i) TERM_AT(log[i], length[i])
#define COVERS(c, v) \
  (LAST_TERM(c) > LAST_TERM(v) || (LAST_TERM(c) == LAST_TERM(v) && length[c] >= length[v]))

/* `voters` and `votersAt` follow from the log; `before` is the configuration before the latest. */
byte term[N], leads[N], wait[N], length[N], commit[N], voters[N], votersAt[N];
int log[N];
byte promise[N], deadline[N];
byte acked[N * N], match[N * N];
/* During a leader's wait: 1 + the remaining promise of each node that has voted for it. */
byte reported[N * N];
byte changes, committedLength;
int committedLog;
#ifdef RELAXED_LEASE_OF_COMMITTED
byte before[N];
#endif
/* Temporaries, which are 0 between steps. */
byte k, m, n, x, lease, quorum, next;
#define DONE k = 0; m = 0; n = 0; x = 0; lease = 0; quorum = 0; next = 0

inline configure(i) {
  n = length[i];
  do
  :: n == 0 -> voters[i] = FOUNDERS; votersAt[i] = 0; break
  :: else ->
    if
    :: VOTERS_AT(log[i], n) != 0 -> voters[i] = VOTERS_AT(log[i], n); votersAt[i] = n; break
    :: else -> n--
    fi
  od
}

#if defined(MUTANT_LEARNERS_COUNT)
#define GIVES_LEASE(set, l) (SIZE(set) * 2 > SIZE(voters[l]))
#elif defined(RELAXED_LEASE_OF_COMMITTED)
#define GIVES_LEASE(set, l) QUORUM(set, (votersAt[l] <= commit[l] -> voters[l] : before[l]))
#else
#define GIVES_LEASE(set, l) QUORUM(set, voters[l])
#endif

inline measureLease(l) {
  lease = USABLE;
  do
  :: lease == 0 -> break
  :: else ->
    m = BIT(l);
    for (k : 0 .. N - 1) { if :: acked[AT(l, k)] >= lease -> m = m | BIT(k) :: else fi }
    if :: GIVES_LEASE(m, l) -> break :: else -> lease-- fi
  od
}

inline endWait(l) {
  if
  :: wait[l] ->
    m = 0;
    for (k : 0 .. N - 1) { if :: reported[AT(l, k)] == 1 -> m = m | BIT(k) :: else fi }
    if
    :: QUORUM(m, voters[l]) -> wait[l] = 0; for (k : 0 .. N - 1) { reported[AT(l, k)] = 0 }
    :: else
    fi
  :: else
  fi
}

inline trust(l) {
  measureLease(l);
  if
  :: lease > deadline[l] && wait[l] == 0 ->
    deadline[l] = lease;
    printf("  %d holds, by the replies of %d of the voters %d\n", l, m, voters[l]);
#ifdef REACH_SILENT_VOTER_REPLACED
    assert(voters[l] != 11 || length[2] > 0 || votersAt[l] > commit[l]);
#endif
#ifdef REACH_DEMOTED_VOTER_VOTES_AGAIN
    assert(voters[l] != FOUNDERS || votersAt[l] == 0 || votersAt[l] > commit[l]);
#endif
#ifdef REACH_RETRACTION
    assert(voters[l] != 1 || votersAt[l] != 3 || VOTERS_AT(log[l], 2) != 3 || length[1] > 1);
#endif
#ifdef REACH_LEASE_IN_THIRD_CONFIGURATION
    assert(changes < 2 || votersAt[l] < commit[l] || term[l] == 1);
#endif
    for (k : 0 .. N - 1) { assert(k == l || deadline[k] == 0) }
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
      if
      :: n <= committedLength -> assert(PREFIX(log[l], n) == PREFIX(committedLog, n))
      :: else ->
        assert(PREFIX(log[l], committedLength) == committedLog);
        committedLog = PREFIX(log[l], n); committedLength = n
      fi;
      break
    :: else -> n--
    fi
  od;
  for (k : 0 .. N - 1) { if :: match[AT(l, k)] <= commit[l] -> match[AT(l, k)] = 0 :: else fi }
  trust(l)
}

inline stepDown(i) {
  for (k : 0 .. N - 1) { acked[AT(i, k)] = 0; match[AT(i, k)] = 0; reported[AT(i, k)] = 0 }
  leads[i] = 0; wait[i] = 0; commit[i] = 0
}

inline adopt(i, newer) {
  if :: term[i] < newer -> stepDown(i); term[i] = newer :: else fi
}

inline append(i, appointed) {
  log[i] = log[i] | ((term[i] + 4 * (appointed)) << (6 * length[i]));
  length[i]++
}

/* An election uses only minimal quorums; the other votes arrive later. */
#define VOTES(v, c, newer, set) (((set) & BIT(v)) == 0 || (term[v] < (newer) && COVERS(c, v)))
#define CAN_WIN(c, newer, set) \
  (((set) & BIT(c)) != 0 && ((set) & voters[c]) == (set) && SIZE(set) == SIZE(voters[c]) / 2 + 1 && \
  (newer) <= TERMS && length[c] < ENTRIES && VOTES(0, c, newer, set) && VOTES(1, c, newer, set) && \
  VOTES(2, c, newer, set) && VOTES(3, c, newer, set))

#ifdef MUTANT_NO_WAIT
#define REPORT(v) 1
#else
#define REPORT(v) (1 + promise[v])
#endif

inline win(i, newer, set) {
  printf("%d wins term %d by the votes of %d of the voters %d\n", i, newer, set, voters[i]);
  for (n : 0 .. N - 1) { if :: ((set) & BIT(n)) != 0 -> adopt(n, newer) :: else fi }
  leads[i] = 1; wait[i] = 1;
  for (n : 0 .. N - 1) { if :: ((set) & BIT(n)) != 0 -> reported[AT(i, n)] = REPORT(n) :: else fi }
  endWait(i);
  printf("  it waits: %d\n", wait[i]);
  append(i, 0);
  settle(i)
}

#define LATER_VOTE(v) \
  :: d_step { \
      i != v && wait[i] && (voters[i] & BIT(v)) != 0 && reported[AT(i, v)] == 0 && term[v] < term[i] -> \
      printf("%d, leader of term %d, hears the vote of %d, too, which has promised %d\n", i, term[i], v, promise[v]); \
      adopt(v, term[i]); \
      reported[AT(i, v)] = REPORT(v); \
      endWait(i); trust(i); DONE }

#ifdef MUTANT_CHANGE_BEFORE_COMMIT
#define OWN_TERM_COMMITTED(l) true
#else
#define OWN_TERM_COMMITTED(l) (commit[l] > 0)
#endif
#ifdef MUTANT_TWO_CHANGES_AT_ONCE
#define LAST_CHANGE_COMMITTED(l) true
#else
#define LAST_CHANGE_COMMITTED(l) (votersAt[l] <= commit[l])
#endif
#define RETRACTS(l, set) (COMMITTED_VOTERS(l) == BIT(l) && (voters[l] ^ (set)) == BIT(l))
#ifdef MUTANT_CHANGE_WITHIN_WAIT
#define WAIT_OVER(l) true
#else
#define WAIT_OVER(l) (wait[l] == 0)
#endif
#ifdef RELAXED_LEASE_OF_COMMITTED
#define REMEMBER(l) before[l] = voters[l]
#else
#define REMEMBER(l) skip
#endif

/* The quorum is chosen in a separate step, so that the election itself is compiled only once. */
#define ELECTION(newer, set) \
  :: d_step { CAN_WIN(i, newer, set) -> quorum = set; next = newer }

/* The successor has the whole log, which is fully committed, and inherits the remaining lease. */
#define HANDOVER(l) \
  :: d_step { \
      i != l && leads[l] && wait[l] == 0 && commit[l] == length[l] && (voters[l] & BIT(i)) != 0 && \
      term[i] == term[l] && length[i] == length[l] && log[i] == log[l] -> \
      printf("%d, leader of term %d, has stopped, and hands over to %d\n", l, term[l], i); \
      measureLease(l); \
      stepDown(l); deadline[l] = 0; \
      leads[i] = 1; commit[i] = length[i]; \
      for (k : 0 .. N - 1) { acked[AT(i, k)] = lease } \
      trust(i); DONE }

#define APPEND(v, heard) \
  :: d_step { \
      i != v && leads[i] && term[v] <= term[i] -> \
      printf("%d, leader of term %d, has %d accept its log; the reply is heard: %d\n", i, term[i], v, heard); \
      promise[i] = PROMISED; \
      adopt(v, term[i]); \
      if \
      :: length[v] >= length[i] && PREFIX(log[v], length[i]) == log[i] \
      :: else -> log[v] = log[i]; length[v] = length[i]; configure(v) \
      fi; \
      promise[v] = PROMISED; \
      if :: heard -> acked[AT(i, v)] = USABLE; match[AT(i, v)] = length[i]; settle(i) :: else fi; \
      DONE }

#define CHANGE(set) \
  :: d_step { \
      leads[i] && OWN_TERM_COMMITTED(i) && (LAST_CHANGE_COMMITTED(i) || RETRACTS(i, set)) && WAIT_OVER(i) && \
      changes < CHANGES && length[i] < ENTRIES && (voters[i] ^ (set)) != 0 -> \
      printf("%d, leader of term %d, appends the voters %d\n", i, term[i], voters[i] ^ (set)); \
      changes++; \
      REMEMBER(i); \
      append(i, voters[i] ^ (set)); \
      configure(i); \
      settle(i); DONE }

#ifdef MUTANT_RETRACTION_NO_PROMISE
#define PROMISE_OF_ROUND(l) promise[l]
#else
#define PROMISE_OF_ROUND(l) PROMISED
#endif

/* The leader commits the promotion and holds the lock alone, and then restarts with the promotion as its last entry. */
#define LOSE_RETRACTION(v, sent) \
  :: d_step { \
      leads[i] && OWN_TERM_COMMITTED(i) && !LAST_CHANGE_COMMITTED(i) && RETRACTS(i, BIT(v)) && WAIT_OVER(i) && \
      changes < CHANGES && length[i] < ENTRIES && (!sent || term[v] <= term[i]) -> \
      printf("%d, leader of term %d, retracts %d and restarts; the entry was sent: %d\n", i, term[i], v, sent); \
      changes++; \
      append(i, BIT(i)); \
      configure(i); \
      promise[i] = PROMISE_OF_ROUND(i); \
      if \
      :: sent -> adopt(v, term[i]); log[v] = log[i]; length[v] = length[i]; configure(v); promise[v] = PROMISED \
      :: else \
      fi; \
      length[i]--; log[i] = PREFIX(log[i], length[i]); \
      settle(i); \
      stepDown(i); configure(i); DONE }

/* A change that only adds or removes learners. Later changes need not wait for its commit. */
#define CHANGE_OF_LEARNERS \
  :: d_step { \
      leads[i] && OWN_TERM_COMMITTED(i) && LAST_CHANGE_COMMITTED(i) && WAIT_OVER(i) && changes < CHANGES && \
      length[i] < ENTRIES -> \
      printf("%d, leader of term %d, appends the same voters, and other learners\n", i, term[i]); \
      changes++; \
      append(i, 0); \
      settle(i); DONE }

#define EACH_QUORUM(step, of) \
  step(of, 1) step(of, 2) step(of, 3) step(of, 4) step(of, 5) step(of, 6) step(of, 7) step(of, 8) step(of, 9) \
  step(of, 10) step(of, 11) step(of, 12) step(of, 13) step(of, 14)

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
  APPEND(0, 0) APPEND(0, 1) APPEND(1, 0) APPEND(1, 1) APPEND(2, 0) APPEND(2, 1) APPEND(3, 0) APPEND(3, 1)
  LATER_VOTE(0) LATER_VOTE(1) LATER_VOTE(2) LATER_VOTE(3)
  HANDOVER(0) HANDOVER(1) HANDOVER(2) HANDOVER(3)
  CHANGE(1) CHANGE(2) CHANGE(4) CHANGE(8)
  CHANGE_OF_LEARNERS
#ifdef LOST_RETRACTION
  LOSE_RETRACTION(0, 0) LOSE_RETRACTION(1, 0) LOSE_RETRACTION(2, 0) LOSE_RETRACTION(3, 0)
  LOSE_RETRACTION(0, 1) LOSE_RETRACTION(1, 1) LOSE_RETRACTION(2, 1) LOSE_RETRACTION(3, 1)
#endif
#ifdef MUTANT_SWAP
  CHANGE(9) CHANGE(10) CHANGE(12)
#endif
  od
}

#define TICK(fast) \
  :: d_step { \
      printf("time passes; the clocks of %d are fast\n", fast); \
      for (x : 0 .. N - 1) { \
        n = 1 + ((fast >> x) & 1); \
        promise[x] = LESS(promise[x], n); deadline[x] = LESS(deadline[x], n); \
        for (k : 0 .. N - 1) { \
          acked[AT(x, k)] = LESS(acked[AT(x, k)], n); \
          if :: reported[AT(x, k)] > 1 -> reported[AT(x, k)] = 1 + LESS(reported[AT(x, k)] - 1, n) :: else fi \
        } \
      } \
      for (x : 0 .. N - 1) { if :: leads[x] -> endWait(x); trust(x) :: else fi }; DONE }

proctype Time() {
  do
  TICK(0)
#ifdef DRIFT
  TICK(1) TICK(2) TICK(3) TICK(4) TICK(5) TICK(6) TICK(7)
  TICK(8) TICK(9) TICK(10) TICK(11) TICK(12) TICK(13) TICK(14) TICK(15)
#endif
  od
}

/* Without loss of generality the first leader is node 0, in term 1, by the votes of the next ones. */
init {
  atomic {
    d_step {
      for (x : 0 .. N - 1) { configure(x) }
      for (x : 0 .. SIZE(FOUNDERS) / 2) { term[x] = 1 }
      leads[0] = 1;
      append(0, 0);
      DONE
    }
    run Node(0); run Node(1); run Node(2); run Node(3); run Time()
  }
}
