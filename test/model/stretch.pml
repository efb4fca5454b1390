/*
 * A leader whose lease stretches and shrinks (rule L9 of docs/internals/lease.md), for the model checker Spin. Node 0
 * leads throughout, while rounds are delayed or lost, voters are replaced, and nodes restart.
 *
 * Checked: every quorum that could elect a successor contains a promise that lasts until the application's deadline.
 * lease.pml shows that this gives mutual exclusion, so there are no elections here. long-grants.pml covers named locks.
 *
 * Abstractions:
 * - Spans are stored as remaining ticks. The holder has the slowest clock and the voters the fastest, which the drift
 *   margin makes equal. The configured duration is 1, and the duration may shrink by one tick per tick.
 * - A reply arrives at once. A later one would be worth no more, because a lease counts from the start of its round.
 * - The leader may stretch at any time, whatever it has observed. That includes the lease of a member (L12).
 * - A longer promise reaches the disk in a step of its own. A round counts with its stretch only if the member's disk
 *   covers it, and otherwise with the configured duration. This includes replies that wait for the disk.
 * - A node acknowledges a configuration only after all of its earlier writes.
 *
 * With EARLY_HANDOVER, node 0 also stands for a successor that has taken over before the deadline (L11). It knows how
 * long the deadline lasts, and decides once, as it takes over, from when its rounds will cover the rest. They may request
 * any duration at once, such as the one that it has inherited (L13). drain.pml has its wait for the lock.
 *
 * A set of nodes is a number in which node i is bit i. MUTANT_* breaks one rule and must be refuted. REACH_* denies
 * something that must be possible. See cases.ts.
 */
#define N 3
#ifndef LONGEST
#define LONGEST 3
#endif

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define LESS(a, b) ((a) > (b) -> (a) - (b) : 0)
#define BIT(i) (1 << (i))
#define IN(set, i) (((set) >> (i)) & 1)
#define SIZE(set) (IN(set, 0) + IN(set, 1) + IN(set, 2))
#define MAJORITY(set, of) (2 * SIZE((set) & (of)) > SIZE(of))
#define AT_LEAST(array, ticks) ((array[0] >= (ticks)) | ((array[1] >= (ticks)) << 1) | ((array[2] >= (ticks)) << 2))

/* Per node: its promise, the longest duration on its disk, and what its replies are still worth to the leader. */
byte promise[N], durable[N] = 1, acked[N];
/* The latest round: its duration, and its age up to LONGEST. */
byte duration = 1, age = LONGEST;
/* The latest and the committed voters, and the nodes that have stored the latest configuration. */
byte voters = 1, committed = 1, stored;
byte deadline;
bool leads = true;
/* What remains of the deadline that the leader has inherited, and the duration that it counts on until then. */
byte inherited, covered;
byte k;

#ifdef MUTANT_COUNTS_BEFORE_WRITE
#define CREDITED(n) duration
#else
#define CREDITED(n) (durable[n] >= duration -> duration : 1)
#endif
#ifdef MUTANT_SHRINKS_AT_ONCE
#define MAY_REQUEST(d) true
#elif defined(MUTANT_COVER_SHRINKS)
#define MAY_REQUEST(d) ((d) + age >= duration)
#else
#define MAY_REQUEST(d) ((d) + age >= duration && (d) >= covered)
#endif
#ifdef MUTANT_RESTART_FORGETS_STRETCH
#define AFTER_RESTART(n) 1
#else
#define AFTER_RESTART(n) durable[n]
#endif
#ifdef MUTANT_LOWERS_AT_ONCE
#define STILL_NEEDED(n) 1
#else
#define STILL_NEEDED(n) MAX(1, promise[n])
#endif

#ifdef MUTANT_CHANGES_WHILE_UNCOVERED
#define IS_COVERED true
#else
#define IS_COVERED (inherited <= covered)
#endif

/* L2, L3 */
inline accept(n) {
  promise[n] = MAX(promise[n], duration);
  acked[n] = MAX(acked[n], LESS(CREDITED(n), age))
}

proctype Request(byte d) {
  do
  :: d_step {
      leads && MAY_REQUEST(d) ->
      printf("the leader opens a round that requests %d\n", d);
#ifdef MUTANT_EARLIER_ROUNDS_STRETCH
      for (k : 0 .. N - 1) { if :: acked[k] > 0 && d > duration -> acked[k] = acked[k] + d - duration :: else fi }
      k = 0;
#endif
      duration = d; age = 0; accept(0) }
#ifdef EARLY_HANDOVER
  :: d_step {
      leads && voters == committed ->
      printf("a successor that requests %d takes over early\n", d);
      inherited = deadline; covered = (inherited > 0 -> d : 0);
      duration = d; age = 0; acked[0] = 0; acked[1] = 0; acked[2] = 0; accept(0) }
#endif
  od
}

proctype Node(byte i) {
  do
  :: d_step { leads && i != 0 -> printf("node %d accepts the round\n", i); accept(i) }
  :: d_step { durable[i] < duration -> printf("node %d persists %d\n", i, duration); durable[i] = duration }
  :: d_step {
      durable[i] > STILL_NEEDED(i) ->
      durable[i] = STILL_NEEDED(i); printf("node %d lowers its persisted duration to %d\n", i, durable[i]) }
  /* L4 */
  :: d_step {
      printf("node %d restarts\n", i);
      promise[i] = AFTER_RESTART(i);
      if :: i == 0 -> leads = false; acked[0] = 0; acked[1] = 0; acked[2] = 0; stored = 0 :: else fi }
  :: d_step {
      leads && i != 0 && voters == committed && IS_COVERED ->
      voters = voters ^ BIT(i); stored = 0; printf("the leader changes the voters to the set %d\n", voters) }
  :: d_step {
      leads && voters != committed && !IN(stored, i) ->
      printf("node %d stores the configuration\n", i);
      durable[i] = MAX(durable[i], duration); accept(i); stored = stored | BIT(i);
      if :: MAJORITY(stored, voters) -> committed = voters; stored = 0 :: else fi }
  od
}

/* Some quorum of these voters has no promise that lasts until the deadline. */
#define UNBACKED(of) MAJORITY(7 ^ AT_LEAST(promise, deadline), of)

init {
  atomic {
    for (k : 0 .. N - 1) { run Node(k) }
    for (k : 1 .. LONGEST) { run Request(k) }
    k = 0
  }
  do
  /* L1 */
  :: d_step {
      leads && MAJORITY(AT_LEAST(acked, deadline + 1), voters) ->
      deadline++; printf("the application may act for %d\n", deadline) }
  :: d_step {
      printf("time passes\n");
      for (k : 0 .. N - 1) { promise[k] = LESS(promise[k], 1); acked[k] = LESS(acked[k], 1) }
      k = 0; deadline = LESS(deadline, 1); inherited = LESS(inherited, 1);
      if :: inherited == 0 -> covered = 0 :: else fi;
      if :: age < LONGEST -> age++ :: else fi }
  :: d_step {
      UNBACKED(voters) || UNBACKED(committed) ->
      printf("a quorum could elect a leader that does not wait for the deadline\n"); assert(false) }
#ifdef REACH_LONGEST_DEADLINE
  :: d_step { committed == 7 && deadline == LONGEST -> assert(false) }
#endif
  od
}
