/*
 * The release of a deserted group (rule G10 of docs/internals/group-lease.md), for the model checker Spin. Pods 0 and 1
 * are witnesses, and pod 2 has the application. A replacement reaches none of them, and has only the Lease.
 *
 * RAISE: an operator has raised the token ceiling (G8), and pod 0 has an application too. It releases the group by the
 * same steps while its own application may have a deadline. The replacement then stands for any pod of the next group.
 *
 * Checked: the replacement holds no lock while the application has a valid deadline for it.
 *
 * Abstractions:
 * - Spans are stored as remaining ticks. The old group has the slowest clock and the replacement the fastest, which the
 *   drift margin makes equal.
 * - Raft is assumed. There is one leader, its wait covers earlier deadlines (L5), and an election either keeps or drops an
 *   uncommitted configuration.
 * - Pod 0 may take the group for deserted or raised at any time, so no timeout matters for safety.
 * - The old group's group lease does not expire, and its members never read the release.
 * - A write may be applied at any time or never, even after its sender has died.
 * - The old group grants a named lock for LONG_TTL, and the replacement is configured with the shorter TTL.
 *
 * MUTANT_* breaks one rule and must be refuted. REACH_* denies something that must be possible. See cases.ts.
 */
#ifndef D
#define D 2
#endif
#define TTL (2 * D)
#define LONG_TTL (3 * D)
#define NONE 3

#define LESS(a) ((a) > 0 -> (a) - 1 : 0)
#define BIT(pod) (1 << (pod))
#define COUNT(set) (((set) & 1) + (((set) >> 1) & 1) + (((set) >> 2) & 1))
#define HAS_QUORUM(set) (2 * COUNT((set) & members) > COUNT(set))

mtype = { group, released, replaced };
mtype lease = group;
/* The committed and the latest voters, and the pods that act as members. */
byte committed = 7, latest = 7, members = 7;
byte leader = 2, wait;
/* The application's deadlines for the default lock and for a named lock, and the replacement's grace period. */
byte deadline, named, grace;
/* The last deadline that the running process of pod 0 has issued. */
byte issued;
/* Pod 0: whether its disk has the member, whether it has restarted, and whether a release is in flight. */
bool onDisk = true, restarted, releasing;

#ifdef MUTANT_OTHER_VOTERS
#define IS_SOLE_VOTER true
#else
#define IS_SOLE_VOTER (latest == BIT(0) && committed == BIT(0))
#endif
#ifdef MUTANT_NO_WAIT
#define IS_WAIT_OVER true
#else
#define IS_WAIT_OVER (wait == 0)
#endif
#ifdef MUTANT_SENT_WHILE_ON_DISK
#define IS_STORED true
#else
#define IS_STORED !onDisk
#endif
#ifdef MUTANT_OMITS_LONGEST_LEASE
#define GRACE TTL
#else
#define GRACE LONG_TTL
#endif

#ifdef MUTANT_IGNORES_OWN_DEADLINE
#define HAS_DEADLINE_PASSED true
#else
#define HAS_DEADLINE_PASSED (issued == 0)
#endif
#ifdef MUTANT_STORED_BEFORE_DEADLINE
#define MAY_STORE true
#else
#define MAY_STORE HAS_DEADLINE_PASSED
#endif

#define IS_ACTIVE (leader != NONE && wait == 0 && HAS_QUORUM(latest))
#define ELECT(pod, set) \
  d_step { \
    leader != pod && (members & (set) & BIT(pod)) && HAS_QUORUM(set) -> \
    printf("%d is elected\n", pod); latest = set; leader = pod; wait = deadline }
#define CHANGE(pod) \
  d_step { \
    IS_ACTIVE && leader != pod && latest == committed -> \
    printf("%d promotes or demotes %d\n", leader, pod); latest = latest ^ BIT(pod) }

proctype Group() {
  do
  :: d_step { IS_ACTIVE && leader == 2 -> printf("2 may act\n"); deadline = D; assert(lease != replaced) }
#ifdef RAISE
  :: d_step { IS_ACTIVE && leader == 0 -> printf("0 may act\n"); deadline = D; issued = D; assert(lease != replaced) }
#endif
  :: d_step { IS_ACTIVE -> printf("2 is granted a named lock\n"); named = LONG_TTL; assert(lease != replaced) }
  :: ELECT(0, latest) :: ELECT(1, latest) :: ELECT(2, latest)
  :: ELECT(0, committed) :: ELECT(1, committed) :: ELECT(2, committed)
  :: CHANGE(0) :: CHANGE(1) :: CHANGE(2)
  :: d_step { IS_ACTIVE && latest != committed -> printf("the change is committed\n"); committed = latest }
  /* R3. The pledge covers the old group's deadlines, so the new group stands for the old one. */
  :: d_step {
      leader != 0 && (members & committed & BIT(0)) ->
      printf("0 uses its recovery ticket\n");
      committed = BIT(0); latest = BIT(0); leader = 0; wait = deadline }
  /* G10 */
  :: d_step {
      leader == 0 && IS_SOLE_VOTER && IS_WAIT_OVER ->
      printf("0 stops being a member\n");
#ifdef REACH_STOPS_WHILE_HOLDING
      assert(deadline == 0);
#endif
      members = members & ~BIT(0); leader = NONE }
  :: d_step { !(members & BIT(0)) && onDisk && MAY_STORE -> printf("0 stores its release\n"); onDisk = false }
  :: d_step {
      !(members & BIT(0)) && IS_STORED && HAS_DEADLINE_PASSED -> printf("0 sends its release\n"); releasing = true }
  :: d_step {
      !restarted ->
      printf("0 restarts\n");
      restarted = true; issued = 0;
      members = (onDisk -> members | BIT(0) : members); leader = (leader == 0 -> NONE : leader) }
  :: d_step { releasing && lease == group -> printf("the release is written\n"); lease = released }
  /* G6 and N5 */
  :: d_step {
      lease == released ->
      printf("the replacement starts a group\n");
#ifdef REACH_NAMED_LOCK_OUTLIVES_RELEASE
      assert(named == 0);
#endif
      assert(deadline == 0);
      lease = replaced; grace = GRACE }
  :: d_step { lease == replaced && grace == 0 -> printf("the replacement grants the named lock\n"); assert(named == 0) }
  :: d_step {
      printf("time passes\n");
      wait = LESS(wait); deadline = LESS(deadline); named = LESS(named); grace = LESS(grace); issued = LESS(issued) }
  od
}

init { run Group() }
