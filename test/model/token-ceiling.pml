/*
 * Fencing tokens across groups (rule G8 of docs/internals/group-lease.md, src/core/lease/token.ts), for the model checker
 * Spin. A token is the group's base plus a log index. A pod issues no token above the highest ceiling that it knows,
 * renewals raise the ceiling in the Lease, and the next group's base is the higher of that ceiling and the wall clock.
 *
 * Checked: every token is higher than all tokens before it.
 *
 * Abstractions:
 * - Groups exclude each other (group-lease.pml), so a group issues tokens only until a later group has issued one.
 *   Otherwise any pod may bootstrap at any time, and any member may renew and issue tokens.
 * - Each log entry is committed at once and is a token. A pod that renews has either the whole log or none of it.
 * - `current` replaces the version number. A write may be applied late or never. A pod learns the ceiling from a read
 *   or from another member, in a step of its own. A release keeps the ceiling, so it is not a separate step.
 * - Without REINSTALL the wall clock stands still, so it never helps.
 *
 * OLD_LEASE: the model starts with a stored Lease whose ceiling is stale, because a version before 0.6.0 renewed it last.
 * Its group has already issued up to LEGACY tokens, whatever the ceiling.
 *
 * RAISE: an operator raises the ceiling above the token FOREIGN, by a conditional write. Also checked: every later group
 * issues only tokens above that one, and a pod takes its group for raised only after that write.
 *
 * REINSTALL: the Lease and all pods are lost, and PAUSE ticks pass before the next bootstrap. The clock advances by one
 * token per tick, and two pods' clocks differ by at most ERROR. The rule holds under these conditions:
 * - PAUSE is at least ERROR + QUICK * HEADROOM.
 * - The log grows no faster than the clock.
 * - At most QUICK groups are replaced before the clock has gained HEADROOM on their log, which takes about a second.
 * - The ceiling in the Lease is not stale.
 *
 * MUTANT_* breaks one rule and must be refuted. REACH_* denies something that must be possible. See cases.ts.
 */
#define N 2
#ifndef GROUPS
#define GROUPS 3 /* including the first one */
#endif
#ifndef ENTRIES
#define ENTRIES 3 /* per group */
#endif
#ifndef HEADROOM
#define HEADROOM 1
#endif
#ifndef BOOTS
#define BOOTS 0 /* restarts with the disk */
#endif
#define LEGACY 5
#define FOREIGN 20
#ifdef MUTANT_RESERVATION_COUNTS_AS_RAISED
#define GAP (HEADROOM - 1)
#else
#define GAP (2 * HEADROOM)
#endif
#ifdef REINSTALL
#define ERROR 1
#define TICKS 3 /* apart from the pause */
#else
#define ERROR 0
#endif
#ifndef QUICK
#define QUICK 1
#endif
#ifndef PAUSE
#define PAUSE (ERROR + HEADROOM)
#endif

#define MAX(a, b) ((a) > (b) -> (a) : (b))

/* The Lease: its group (0: there is no Lease), its ceiling, and whether that ceiling is stale. */
byte owner = 1, ceiling = ERROR + HEADROOM;
bool stale;
/* Per group, numbered from 1: its token base and its log length. */
byte base[GROUPS + 1], entries[GROUPS + 1];
/* Per pod: its group, the highest ceiling that it knows, and whether it has read the current Lease. */
byte group[N], known[N];
bool current[N];
/* Per pod, the write in flight: the ceiling of a renewal, or 1 + the base of a new group. */
byte renewing[N], bootstrapping[N];
byte groups = 1, lastToken, lastGroup, boots;
/* The wall clock, what it has gained on the newest group's log (at most HEADROOM), and the groups replaced early. */
byte clock, gained, quick;
bool reinstalled;
/* The group whose ceiling the operator has raised, and the ceiling of the write in flight. */
byte raised, raising;
byte k;

#ifdef MUTANT_TRUSTS_STALE_CEILING
#define LEASE_CEILING ceiling
#else
#define LEASE_CEILING (stale -> MAX(ceiling, base[owner] + LEGACY) : ceiling)
#endif
#define USED(i) (base[group[i]] + entries[group[i]])
#define WANTED(i, used) MAX(known[i], (used) + HEADROOM)
#ifdef MUTANT_RENEWAL_LOWERS
#define RENEWED(i, used) WANTED(i, used)
#else
#define RENEWED(i, used) MAX(WANTED(i, used), LEASE_CEILING)
#endif

/* The code also considers the pod's own previous group, which can only raise the base. REINSTALL includes it, because
 * a higher base does harm there. */
#if defined(MUTANT_BASE_FROM_OWN_LOG)
#define AFTER_LEASE(i) (group[i] == 0 -> base[owner] + HEADROOM : WANTED(i, USED(i)))
#elif defined(REINSTALL)
#define AFTER_LEASE(i) MAX(LEASE_CEILING, (group[i] == 0 -> 0 : WANTED(i, USED(i))))
#else
#define AFTER_LEASE(i) LEASE_CEILING
#endif
#ifdef MUTANT_IGNORES_CLOCK
#define NEW_BASE(i, error) (owner == 0 -> 0 : AFTER_LEASE(i))
#else
#define NEW_BASE(i, error) MAX(clock + (error), (owner == 0 -> 0 : AFTER_LEASE(i)))
#endif

#ifdef MUTANT_IGNORES_CEILING
#define MAY_ISSUE(i) true
#else
#define MAY_ISSUE(i) (USED(i) < known[i])
#endif
#ifdef REINSTALL
#define CLOCK_ALLOWS_ENTRY (gained > 0)
#define IS_QUICK (owner != 0 && gained < HEADROOM)
#else
#define CLOCK_ALLOWS_ENTRY true
#define IS_QUICK false
#endif
#define MAY_WRITE(i) (current[i] && renewing[i] == 0 && bootstrapping[i] == 0)

/* The version changes, so every other write in flight can only fail. */
inline changeVersion() {
  for (k : 0 .. N - 1) { current[k] = 0; renewing[k] = 0; bootstrapping[k] = 0 }
  k = 0; raising = 0
}

inline write(newCeiling) {
  stale = 0; ceiling = newCeiling;
  printf("the write of pod %d is applied: group %d, base %d, ceiling %d\n", i, owner, base[owner], LEASE_CEILING);
  changeVersion()
}

inline renew(used) {
  renewing[i] = RENEWED(i, used);
#ifdef MUTANT_CEILING_BEFORE_RESPONSE
  known[i] = renewing[i];
#endif
  printf("pod %d sends a renewal\n", i)
}

inline restart() {
  boots++; known[i] = 0; current[i] = 0; renewing[i] = 0; bootstrapping[i] = 0;
  printf("pod %d restarts\n", i)
}

#define BOOTSTRAP(error) \
  :: d_step { \
      MAY_WRITE(i) && groups < GROUPS -> \
      bootstrapping[i] = 1 + NEW_BASE(i, error); printf("pod %d sends a new group\n", i) }

proctype Pod(byte i) {
end: /* Reaching the bounds is not a deadlock. */
  do
  :: d_step { !current[i] -> printf("pod %d reads the Lease\n", i); current[i] = 1 }
  :: d_step {
      current[i] && owner != 0 && group[i] == owner && known[i] < LEASE_CEILING ->
      known[i] = LEASE_CEILING; printf("pod %d takes the ceiling %d from the Lease\n", i, known[i]) }
  :: d_step {
      group[i] != 0 && group[1 - i] == group[i] && known[i] < known[1 - i] ->
      known[i] = known[1 - i]; printf("pod %d takes the ceiling %d from a reply\n", i, known[i]) }
  :: d_step { MAY_WRITE(i) && owner != 0 && group[i] == owner -> renew(USED(i)) }
  :: d_step { MAY_WRITE(i) && owner != 0 && group[i] == owner -> renew(base[owner]) }
  :: d_step { renewing[i] != 0 -> write(renewing[i]) }
  BOOTSTRAP(0)
#ifdef REINSTALL
  BOOTSTRAP(ERROR)
#endif
  :: d_step {
      bootstrapping[i] != 0 && (!IS_QUICK || quick < QUICK) ->
      if :: IS_QUICK -> quick++ :: else fi;
      groups++; owner = groups; base[owner] = bootstrapping[i] - 1; gained = 0;
      write(base[owner] + HEADROOM) }
  /* The pod that bootstrapped the group receives its response, or another pod joins. */
  :: d_step {
      group[i] < owner && MAY_WRITE(i) -> printf("pod %d enters group %d\n", i, owner); group[i] = owner; known[i] = 0 }
  :: d_step {
      group[i] != 0 && group[i] >= lastGroup && entries[group[i]] < ENTRIES && MAY_ISSUE(i) && CLOCK_ALLOWS_ENTRY ->
      entries[group[i]]++;
#ifdef REINSTALL
      gained--;
#endif
      printf("pod %d issues token %d in group %d\n", i, USED(i), group[i]);
      assert(USED(i) > lastToken);
      assert(raised == 0 || group[i] <= raised || USED(i) > FOREIGN);
#ifdef REACH_RAISED_CEILING
      assert(lastGroup == group[i] || entries[lastGroup] <= HEADROOM);
#endif
      lastToken = USED(i); lastGroup = group[i] }
#ifdef RAISE
  :: d_step {
      group[i] != 0 && known[i] > USED(i) + GAP ->
      printf("pod %d would release group %d\n", i, group[i]); assert(group[i] == raised) }
#endif
  :: d_step { boots < BOOTS -> restart() }
  od
}

init {
  /* The first group was bootstrapped by the clock that is furthest ahead. */
  atomic {
    base[1] = ERROR; group[0] = 1; group[1] = 1;
#ifdef OLD_LEASE
    select(k : 0 .. LEGACY); stale = 1; entries[1] = k; lastToken = base[1] + k; lastGroup = 1; k = 0;
#endif
    run Pod(0); run Pod(1)
  }
#ifdef RAISE
end:
  do
  :: d_step {
      raised == 0 && raising == 0 -> raising = MAX(FOREIGN, LEASE_CEILING) + GAP; printf("the operator sends a write\n") }
  :: d_step {
      raising != 0 ->
      raised = owner; ceiling = raising; printf("the operator's write is applied: ceiling %d\n", ceiling); changeVersion() }
  od
#endif
#ifdef REINSTALL
end:
  do
  :: d_step {
      clock < TICKS + reinstalled * PAUSE ->
      clock++; printf("the clock shows %d\n", clock);
      if :: gained < HEADROOM -> gained++ :: else fi }
  :: d_step {
      !reinstalled && groups < GROUPS ->
      reinstalled = 1; clock = clock + PAUSE; owner = 0; ceiling = 0; changeVersion();
      group[0] = 0; group[1] = 0; known[0] = 0; known[1] = 0;
      printf("the Lease and all pods are lost; after the pause the clock shows %d\n", clock) }
  od
#endif
}
