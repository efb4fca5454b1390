/*
 * A rollback while named locks are stretched (rule N13 of docs/internals/named-locks.md).
 *
 * Checked: a pod of a version before 0.6.0 grants no lock while a grant of the current version is valid.
 *
 * Spans are remaining ticks. The holder can be cut off after any renewal. The leader's bound on its grants is exact,
 * because long-grants.pml checks that it is never too short. An older member is given the worst behavior: it takes over
 * at any time and waits for one unstretched TTL, as it does if it releases the group to another older pod.
 */
#define S 2
#define STRETCHED 5
#define NEVER 255
#define MAX(a, b) ((a) > (b) -> (a) : (b))

mtype = { ACTIVE, GUARDED, RELEASED, REPLACED, ABSENT, WAITING, SILENT, MEMBER, RESUMABLE };
mtype lease = ACTIVE;
/* SILENT: admitted, but has not replied to this leader. RESUMABLE: a member runs on a disk of the older version. */
mtype older = ABSENT;
byte grant, guard;
byte olderWait = NEVER;

#if defined(MUTANT_IGNORES_SILENT)
#define MAY_STRETCH (older == ABSENT || older == SILENT)
#elif defined(MUTANT_IGNORES_DISK)
#define MAY_STRETCH (older == ABSENT || older == RESUMABLE)
#else
#define MAY_STRETCH (older == ABSENT)
#endif
#ifndef ADMITS_AT
#define ADMITS_AT S
#endif
#ifndef GUARDS_ABOVE
#define GUARDS_ABOVE S
#endif
#ifndef LIFTS_AT
#define LIFTS_AT S
#endif

active proctype group() {
  if :: older = RESUMABLE :: skip fi;
  do
  :: d_step { lease == ACTIVE -> grant = MAX(grant, S) }
  :: d_step { lease == ACTIVE && MAY_STRETCH -> grant = STRETCHED }
  :: d_step { older == ABSENT -> older = WAITING }
  :: d_step { older == WAITING -> older = ABSENT }
  :: d_step { lease == ACTIVE && older == WAITING && grant <= ADMITS_AT -> older = SILENT }
  :: d_step { older == SILENT || older == RESUMABLE -> older = MEMBER }
  :: d_step { older == MEMBER -> older = SILENT }
  :: d_step { lease == ACTIVE -> lease = (grant > GUARDS_ABOVE -> GUARDED : RELEASED); guard = grant }
  /* The last member may be killed before it lifts the guard. */
  :: d_step { lease == GUARDED && grant <= LIFTS_AT -> lease = RELEASED }
  :: d_step {
       lease == RELEASED || (lease == GUARDED && guard == 0) || (lease == ACTIVE && older == MEMBER) ->
       lease = REPLACED; olderWait = S }
  :: d_step { olderWait == 0 -> assert(grant == 0) }
  :: d_step {
       grant = MAX(grant, 1) - 1; guard = MAX(guard, 1) - 1;
       olderWait = (olderWait == NEVER -> NEVER : MAX(olderWait, 1) - 1) }
  od
}
