/*
 * The lease, claim and handover rules L1 to L7 of docs/internals/lease.md, for the model checker Spin: three voters,
 * with every interleaving and every loss and delay of messages within the bounds below.
 *
 * Time is abstract. In each step of Time, each clock advances by 1 (slow) or 2 (fast), which is a drift bound of 1/3.
 * So D = 2 SPAN and U = D (1 - 1/3) / (1 + 1/3) = SPAN. Any number of other steps fits between two steps of Time.
 * Durations are stored as remaining ticks on the clock of the node that measures them. The lease of a round runs on the
 * leader's clock, also while the round and its reply are in flight.
 *
 * Every d_step is an atomic step of one node, except that a vote is cast and counted in one step. This allows more than
 * the protocol, because a delayed vote only lengthens the wait. One reply completes a majority. The third voter's vote
 * may arrive during the winner's wait, and counts regardless of that voter's log, which also allows more.
 *
 * A message is lost when a later one replaces it. Appends from a leader that has handed over may still arrive.
 * Followers do not drop appends of older rounds here, because no checked property depends on that.
 *
 * Checked: two applications never have a valid deadline at the same time (`tell`), nor do two processes of one
 * application (`hold`); tokens rise (`hold`); a term has one leader at a time (`obey`); and no two different entries
 * have the same index and term (`append`).
 *
 * MUTANT_* breaks one rule and must be refuted. REACH_* denies something that must be possible.
 *
 * PreVote, CheckQuorum and priorities are omitted, because they affect only stability.
 */
#define N 3
#ifndef TERMS
#define TERMS 3 /* highest term; at most 3 */
#endif
#ifndef ENTRIES
#define ENTRIES 6 /* longest log; at most 7 */
#endif
#ifndef BOOTS
#define BOOTS 0 /* total number of restarts */
#endif
#ifndef SPAN
#define SPAN 1 /* U; at most 1 under MUTANT_HOLDER_USES_D, else 3 */
#endif

#define PROMISED (2 * SPAN)
#ifdef MUTANT_HOLDER_USES_D
#define USABLE PROMISED
#else
#define USABLE SPAN
#endif

#define NO_CLAIM 0
#define APPENDED 1
#define HELD 2

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define LESS(a, b) ((a) > (b) -> (a) - (b) : 0)

/* A log is the terms of its entries, two bits each, the oldest lowest. */
#define PREFIX(log, n) ((log) & ((1 << (2 * (n))) - 1))
#define TERM_AT(log, n) ((n) == 0 -> 0 : ((log) >> (2 * ((n) - 1))) & 3)
#define LAST_TERM(i) TERM_AT(log[i], length[i])

/* A message: its number of entries, and the remaining lease that its round can give. 0 means no message. */
#define PACK(entries, left) (1 + 4 * (entries) + (left))
#define SENT_ENTRIES(message) (((message) - 1) / 4)
#define SENT_LEFT(message) (((message) - 1) % 4)

/* Raft */
byte term[N], leads[N], length[N], commit[N];
short log[N];
/*
 * Remaining ticks of the promise (L2 to L4), the leader's wait (L5) and its lease (L1), and of the shorter of the two
 * promises that the leader waits for until the third vote arrives.
 */
byte promise[N], wait[N], lease[N], shorter[N];
/*
 * In flight: the latest reply to a leader; a handover, as 1 + the remaining lease; and an append from a leader that has
 * since handed over, as its number of entries.
 */
byte reply[N], handed[N], late[N];
/* The state and the log index of the claim (L6). */
byte claiming[N], claim[N];
/* Remaining ticks of the application's latest deadline. The application outlives the sidecar. */
byte deadline[N];
byte lastToken, boots;
/* Temporaries, which are 0 between steps. */
byte k, n, x;
#define DONE k = 0; n = 0; x = 0

/* Issues a deadline to the application whenever it can be extended. */
inline tell(i) {
  if
  :: claiming[i] == HELD && lease[i] > deadline[i] ->
    deadline[i] = lease[i];
    for (k : 0 .. N - 1) { assert(k == i || deadline[k] == 0) }
  :: else
  fi
}

inline hold(i) {
  printf("  %d holds the lock with token %d\n", i, claim[i]);
#ifdef REACH_LEADS_AGAIN
  assert(late[i] == 0);
#endif
#ifdef REACH_THIRD_TERM
  assert(term[i] < 3 || TERM_AT(log[i], lastToken) != 2);
#endif
  assert(claim[i] > lastToken && deadline[i] == 0);
  lastToken = claim[i];
  claiming[i] = HELD; claim[i] = 0;
  tell(i)
}

inline append(i) {
  length[i]++;
  for (k : 0 .. N - 1) { assert(length[k] < length[i] || k == i || TERM_AT(log[k], length[i]) != term[i]) }
  log[i] = log[i] | (term[i] << (2 * (length[i] - 1)))
}

inline appendClaim(i) {
  append(i); claim[i] = length[i]; claiming[i] = APPENDED
}

inline stepDown(i) {
  leads[i] = 0; commit[i] = 0; wait[i] = 0; shorter[i] = 0; lease[i] = 0; reply[i] = 0; claiming[i] = NO_CLAIM; claim[i] = 0
}

/* Also clears state that can no longer matter, so that otherwise equal states are merged. */
inline adopt(i, newer) {
  if
  :: term[i] < newer ->
    stepDown(i);
    term[i] = newer; late[i] = 0;
#ifndef MUTANT_OBEYS_IN_LATER_TERM
    handed[i] = 0
#endif
  :: else
  fi
}

#ifdef MUTANT_STALE_LOG_WINS
#define COVERS(c, v) true
#else
#define COVERS(c, v) \
  (LAST_TERM(c) > LAST_TERM(v) || (LAST_TERM(c) == LAST_TERM(v) && length[c] >= length[v]))
#endif
#ifdef MUTANT_HALF_IS_ENOUGH
#define MAY_ELECT(c, v) (c == v)
#else
#define MAY_ELECT(c, v) (c != v && COVERS(c, v))
#endif
#ifdef MUTANT_TWO_VOTES
#define NEXT_TERM(c, v) MAX(term[c] + 1, term[v])
#else
#define NEXT_TERM(c, v) (MAX(term[c], term[v]) + 1)
#endif
#if defined(MUTANT_NO_WAIT)
#define WAIT(c, v) 0
#elif defined(MUTANT_OWN_PROMISE_IGNORED)
#define WAIT(c, v) promise[v]
#elif defined(MUTANT_ONE_PROMISE_IS_OVER)
#define WAIT(c, v) MIN(promise[c], promise[v])
#else
#define WAIT(c, v) MAX(promise[c], promise[v])
#endif

/* L5, L6: the claim is appended after the first entry of the term, and is committed while the leader waits. */
inline win(i, v) {
  n = NEXT_TERM(i, v);
  adopt(i, n); adopt(v, n);
  leads[i] = 1; wait[i] = WAIT(i, v); shorter[i] = MIN(wait[i], MIN(promise[i], promise[v]));
  printf("%d leads term %d by the vote of %d; it waits for %d\n", i, n, v, wait[i]);
#ifndef MUTANT_NO_NOOP
  append(i);
#endif
  appendClaim(i);
#ifdef MUTANT_HOLDS_UNCOMMITTED
  commit[i] = length[i]
#endif
}

#ifdef MUTANT_LAST_VOTE_ENDS_THE_WAIT
#define SOONEST(i) 0
#else
#define SOONEST(i) shorter[i]
#endif
/* L5: of three promises, the two that expire first are those of a majority. */
inline hearVote(i, v) {
  adopt(v, term[i]);
#ifdef REACH_SHORTER_WAIT
  assert(promise[v] >= wait[i]);
#endif
  wait[i] = MAX(SOONEST(i), MIN(wait[i], promise[v]));
  shorter[i] = wait[i]
}

/* L2: the follower keeps a matching prefix, truncates its log at a conflict, and renews its promise. */
inline accept(f, l, entries) {
  adopt(f, term[l]);
  if
  :: length[f] >= entries && PREFIX(log[f], entries) == PREFIX(log[l], entries)
  :: else -> log[f] = PREFIX(log[l], entries); length[f] = entries
  fi;
  promise[f] = PROMISED
}

inline hear(i, message) {
#ifdef MUTANT_ACK_TIME
  lease[i] = USABLE;
#else
  lease[i] = MAX(lease[i], SENT_LEFT(message));
#endif
  n = SENT_ENTRIES(message);
  if :: n > commit[i] && TERM_AT(log[i], n) == term[i] -> commit[i] = n :: else fi;
  tell(i)
}

/* L4. A leader sends entries before they are durable, so a restart may lose its uncommitted entries. */
inline restart(i) {
  do
  :: leads[i] && length[i] > commit[i] && LAST_TERM(i) == term[i] -> length[i]--; log[i] = PREFIX(log[i], length[i])
  :: else -> break
  od;
  stepDown(i);
  late[i] = 0;
#ifdef MUTANT_OBEYS_AFTER_RESTART
  if :: handed[i] != 0 -> handed[i] = 1 + USABLE :: else fi;
#else
  handed[i] = 0;
#endif
#ifdef MUTANT_BOOT_FORGETS_VOTE
  term[i]--;
#endif
#ifdef MUTANT_BOOT_FORGETS_PROMISE
  promise[i] = 0
#else
  promise[i] = PROMISED
#endif
}

#ifdef MUTANT_HANDS_OVER_UNCOMMITTED
#define ALL_COMMITTED(i) true
#else
#define ALL_COMMITTED(i) (commit[i] == length[i])
#endif
#ifdef MUTANT_HANDS_OVER_A_SHORT_LOG
#define HAS_ALL(v, i) true
#else
#define HAS_ALL(v, i) (length[v] == length[i] && log[v] == log[i])
#endif
#ifdef MUTANT_HANDS_OVER_BEFORE_WAIT
#define WAIT_OVER(i) true
#else
#define WAIT_OVER(i) (wait[i] == 0)
#endif

/*
 * L7: the application has stopped. The successor is assumed to have just replied, because an older reply would only
 * shorten its lease.
 */
inline handOver(i, v) {
  handed[v] = 1 + lease[i]; late[i] = length[i];
#ifndef MUTANT_RELEASED_TOO_EARLY
  deadline[i] = 0;
#endif
#if defined(MUTANT_HANDS_OVER_UNCOMMITTED)
  restart(i)
#elif defined(MUTANT_ROUNDS_BEGIN_AGAIN)
  x = reply[i]; stepDown(i); reply[i] = x
#elif !defined(MUTANT_LEADS_ON)
  stepDown(i)
#endif
}

/* L7: the successor leads the same term, and holds before its claim is committed. */
inline obey(i) {
  for (k : 0 .. N - 1) { assert(k == i || !leads[k] || term[k] != term[i]) }
  leads[i] = 1; commit[i] = length[i]; lease[i] = handed[i] - 1; handed[i] = 0;
#ifdef MUTANT_ROUNDS_BEGIN_AGAIN
  if :: reply[i] != 0 -> reply[i] = PACK(SENT_ENTRIES(reply[i]), USABLE) :: else fi;
#endif
}

/* Advances the clock of node i. An expired lease ends its claim, because a leader checks for expiry in every step. */
inline pass(i, by) {
  promise[i] = LESS(promise[i], by);
  wait[i] = LESS(wait[i], by);
  shorter[i] = LESS(shorter[i], by);
  lease[i] = LESS(lease[i], by);
  deadline[i] = LESS(deadline[i], by);
#ifndef MUTANT_LEASE_FROM_ARRIVAL
  if :: handed[i] > 1 -> handed[i] = 1 + LESS(handed[i] - 1, by) :: else fi;
#endif
  if :: reply[i] != 0 -> reply[i] = PACK(SENT_ENTRIES(reply[i]), LESS(SENT_LEFT(reply[i]), by)) :: else fi;
  if :: lease[i] == 0 && claiming[i] == HELD -> claiming[i] = NO_CLAIM :: else fi
}

#ifdef MUTANT_NO_SECOND_LOOK
#define RUNS(i) true
#else
#define RUNS(i) (lease[i] > 0)
#endif
#ifdef MUTANT_NO_SELF_PROMISE
#define PROMISE_TO_SELF skip
#else
#define PROMISE_TO_SELF promise[i] = PROMISED
#endif
/* L1 to L3. A round without entries renews the lease, too. */
#define ROUND(v, entries) \
  :: d_step { \
      i != v && leads[i] && term[v] <= term[i] -> \
      n = entries; \
      printf("%d, leader of term %d, notes the time; %d accepts %d entries, and promises\n", i, term[i], v, n); \
      PROMISE_TO_SELF; accept(v, i, n); reply[i] = PACK(n, USABLE); DONE }

/* The steps of node i with node v. */
#define STEPS_WITH(v) \
  :: d_step { \
      MAY_ELECT(i, v) && NEXT_TERM(i, v) <= TERMS && length[i] + 2 <= ENTRIES -> \
      win(i, v); DONE } \
  :: d_step { \
      leads[i] && term[v] < term[i] && SOONEST(i) < wait[i] -> \
      printf("%d, leader of term %d, hears the vote of %d, too, which has promised %d\n", i, term[i], v, promise[v]); \
      hearVote(i, v); DONE } \
  ROUND(v, length[i]) ROUND(v, 0) \
  :: d_step { \
      i != v && leads[i] && term[v] == term[i] && WAIT_OVER(i) && ALL_COMMITTED(i) && HAS_ALL(v, i) -> \
      printf("%d, leader of term %d, has stopped, and hands over to %d\n", i, term[i], v); \
      handOver(i, v); DONE } \
  :: d_step { \
      i != v && late[v] != 0 && term[i] <= term[v] && (term[i] < term[v] || !leads[i]) -> \
      n = late[v]; \
      printf("%d accepts a late append of term %d, with %d entries, and promises\n", i, term[v], n); \
      accept(i, v, n); DONE }

proctype Node(byte i) {
  do
  STEPS_WITH(0) STEPS_WITH(1) STEPS_WITH(2)
  :: d_step {
      reply[i] != 0 && leads[i] ->
      x = reply[i]; reply[i] = 0;
      printf("%d, leader of term %d, hears a reply; its round is good for %d\n", i, term[i], SENT_LEFT(x));
      hear(i, x); DONE }
  :: d_step {
      handed[i] != 0 && length[i] < ENTRIES ->
      printf("%d takes over term %d; the lease is good for %d\n", i, term[i], handed[i] - 1);
      obey(i);
      appendClaim(i);
      if :: lease[i] > 0 -> hold(i) :: else fi; DONE }
  :: d_step {
      handed[i] != 0 ->
      printf("%d takes over term %d without a claim; the lease is good for %d\n", i, term[i], handed[i] - 1);
      obey(i); DONE }
  :: d_step {
      handed[i] != 0 && length[i] < ENTRIES ->
      printf("%d takes over term %d with a no-op or a release; the lease is good for %d\n", i, term[i], handed[i] - 1);
      obey(i);
      append(i);
#ifdef MUTANT_HOLDS_BEHIND_NOOP
      if :: length[i] < ENTRIES && lease[i] > 0 -> appendClaim(i); hold(i) :: else fi;
#endif
      DONE }
  :: d_step {
      leads[i] && claiming[i] == NO_CLAIM && length[i] < ENTRIES ->
      printf("%d, leader of term %d, has become ineligible and appends a no-op\n", i, term[i]);
      append(i); DONE }
  :: d_step {
      leads[i] && claiming[i] == NO_CLAIM && length[i] < ENTRIES ->
      printf("%d, leader of term %d, appends another claim\n", i, term[i]);
      appendClaim(i);
#ifdef MUTANT_HOLDS_AGAIN_UNCOMMITTED
      commit[i] = length[i];
#endif
      DONE }
  :: d_step {
      claiming[i] == APPENDED && commit[i] >= claim[i] && wait[i] == 0 && RUNS(i) ->
#ifdef MUTANT_NO_SECOND_LOOK
      lease[i] = MAX(lease[i], 1);
#endif
      hold(i); DONE }
  :: d_step {
      claiming[i] == HELD && length[i] < ENTRIES ->
      printf("%d, leader of term %d: a process has stopped, and another one is next\n", i, term[i]);
#ifndef MUTANT_RECLAIMED_TOO_EARLY
      deadline[i] = 0;
#endif
      appendClaim(i); DONE }
#if BOOTS > 0
  :: d_step {
      boots < BOOTS ->
      printf("%d restarts\n", i);
      boots++;
      restart(i); DONE }
#endif
  od
}

#define TICK(fast) \
  :: d_step { \
      printf("time passes; clocks advance by %d, %d, %d\n", 1 + (fast & 1), 1 + ((fast >> 1) & 1), 1 + (fast >> 2)); \
      pass(0, 1 + (fast & 1)); pass(1, 1 + ((fast >> 1) & 1)); pass(2, 1 + (fast >> 2)); DONE }

proctype Time() {
  do
  TICK(0) TICK(1) TICK(2) TICK(3) TICK(4) TICK(5) TICK(6) TICK(7)
  od
}

/* Without loss of generality the first leader is node 0, in term 1, by the vote of node 1. */
init {
  atomic {
    d_step { win(0, 1); DONE }
    run Node(0); run Node(1); run Node(2); run Time()
  }
}
