/*
 * The wait that early handovers pass from one leader to the next (rule L11 of docs/internals/lease.md), with clock drift,
 * for the model checker Spin. Only the first handover adds the drift margin, and any number may follow.
 *
 * Checked: no successor's wait ends while the first leader's application may still act.
 *
 * In each step, each clock advances by 2, 3 or 4. That is a drift bound of 1/3, so the margin is a factor of 2. A clock
 * may change its rate in every step, so one clock stands for those of all successors. Raft is not modelled.
 *
 * MUTANT_* breaks one rule and must be refuted. REACH_* denies something that must be possible. See cases.ts.
 */
#ifdef MUTANT_NO_MARGIN
#define MARGIN 1
#else
#define MARGIN 2
#endif
#define LESS(a, b) ((a) > (b) -> (a) - (b) : 0)

mtype = { draining, sent, waiting };
mtype stage = draining;
byte deadline = 20, wait, ticks;
bool isChained;

active proctype Chain() {
  do
  :: d_step { stage == draining -> printf("the leader hands over early\n"); wait = MARGIN * deadline; stage = sent }
  :: d_step { stage == sent -> printf("a successor begins to wait for %d\n", wait); stage = waiting }
  :: d_step {
      stage == waiting && wait > 0 ->
      printf("the successor passes its wait on\n");
#ifdef MUTANT_ROUNDS_DOWN
      wait--;
#endif
      stage = sent; isChained = true }
  :: d_step {
      stage == waiting && wait == 0 ->
      printf("the successor holds the lock\n");
#ifdef REACH_END_OF_CHAIN
      assert(!isChained);
#endif
      assert(deadline == 0) }
  :: atomic {
      select(ticks : 2 .. 4); deadline = LESS(deadline, ticks);
      select(ticks : 2 .. 4); if :: stage == waiting -> wait = LESS(wait, ticks) :: else fi;
      printf("time passes\n"); ticks = 0 }
  od
}
