/*
 * A drain in which the holder extends its deadline (rule L10 of docs/internals/lease.md), for the model checker Spin.
 * Processes 0 and 1 share the draining pod, and hold its first and second tenure. The next holder is in another pod.
 * The lock may be the default lock or a named one.
 *
 * Checked: no holder starts while a process may still act; a deadline that has passed is not resumed; and no extension
 * exceeds the drain timeout.
 *
 * Abstractions:
 * - Spans are stored as remaining ticks of the pod's clock. The group may renew the lease at any time, or never.
 *   Another pod can take over once the lease has expired, and no earlier, as lease.pml and named-locks.pml show.
 * - Responses and confirmations may be delayed for any time. A response counts from the moment it was computed. A
 *   process acts on every deadline that it receives until it has stopped, and may request an extension at any time.
 * - The sidecar may release the lock whenever the recorded deadline has passed. This includes the end of the drain
 *   timeout, a revocation and the expiry of the client's session.
 *
 * With EARLY_HANDOVER, the sidecar may hand over during a drain, and the successor waits for the recorded deadline (L11).
 * A further handover continues that wait. handover-chain.pml checks its drift margin.
 *
 * MUTANT_* breaks one rule and must be refuted. REACH_* denies something that must be possible. See cases.ts.
 */
#ifndef LEASE
#define LEASE 3
#endif
#ifndef TIMEOUT
#define TIMEOUT 8
#endif

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define LESS(a) ((a) > 0 -> (a) - 1 : 0)
#define ELSEWHERE 2

/* The sidecar: whose tenure it is, its lease, the latest deadline that it has recorded, and the state of the drain. */
byte tenure, lease = LEASE, recorded, drainLeft;
bool draining, confirmed;
/* Per process: its deadline, one in a response in flight, and whether it has stopped and sent a confirmation. */
byte deadline[2], response[2];
bool stopped[2], confirming[2];
byte granted;
/* After an early handover: 1 + the successor's remaining wait. */
byte successorWait;

#define MAY_ACT(p) (!stopped[p] && (deadline[p] > 0 || response[p] > 0))

#ifdef MUTANT_ANY_TOKEN
#define OWNS(p) (tenure != ELSEWHERE)
#else
#define OWNS(p) (tenure == p)
#endif
#ifdef MUTANT_RESUMES
#define OUTSTANDING true
#else
#define OUTSTANDING (recorded > 0)
#endif
#if defined(MUTANT_BEYOND_LEASE)
#define EXTENSION drainLeft
#elif defined(MUTANT_BEYOND_TIMEOUT)
#define EXTENSION lease
#else
#define EXTENSION MIN(lease, drainLeft)
#endif
#ifdef MUTANT_TIMEOUT_RELEASES
#define IS_OVER (confirmed || recorded == 0 || (draining && drainLeft == 0))
#else
#define IS_OVER (confirmed || recorded == 0)
#endif

inline issue(p) {
  response[p] = MAX(response[p], granted);
  assert(!MAY_ACT(p) || !MAY_ACT(1 - p));
  granted = 0
}

inline moveTo(next) {
  assert(!MAY_ACT(0) && !MAY_ACT(1));
  tenure = next; recorded = 0; drainLeft = 0; draining = false; confirmed = false
}

proctype Process(byte p) {
  do
  :: d_step {
      tenure == p && !draining && lease > 0 ->
      printf("%d polls, and is issued %d\n", p, lease);
      granted = lease; recorded = MAX(recorded, granted); issue(p) }
  :: d_step {
      OWNS(p) && draining && !confirmed && OUTSTANDING && lease > 0 && drainLeft > 0 ->
      granted = EXTENSION;
      printf("%d extends, and is issued %d\n", p, granted);
      assert(recorded > 0 && granted <= drainLeft);
#ifdef REACH_WORKS_UNTIL_TIMEOUT
      assert(drainLeft > 1 || deadline[p] == 0 || stopped[p]);
#endif
#if defined(MUTANT_REPLACES_RECORD)
      recorded = granted;
#elif !defined(MUTANT_NOT_RECORDED)
      recorded = MAX(recorded, granted);
#endif
      issue(p) }
  :: d_step {
      response[p] > 0 ->
      printf("%d receives a deadline of %d\n", p, response[p]);
      deadline[p] = MAX(deadline[p], response[p]); response[p] = 0 }
  :: d_step {
      !stopped[p] ->
      printf("%d stops, and sends its confirmation\n", p);
      stopped[p] = true; confirming[p] = true }
  :: d_step {
      confirming[p] ->
      printf("the confirmation of %d arrives\n", p);
      confirming[p] = false;
      if :: tenure == p -> draining = true; confirmed = true :: else fi }
  od
}

proctype Sidecar() {
  do
  :: d_step { tenure != ELSEWHERE && lease > 0 -> printf("the lease is renewed\n"); lease = LEASE }
  :: d_step { tenure != ELSEWHERE && !draining -> printf("a drain starts\n"); draining = true; drainLeft = TIMEOUT }
#ifndef REACH_WORKS_UNTIL_TIMEOUT
  :: d_step { drainLeft > 0 -> printf("SIGTERM shortens the timeout\n"); drainLeft-- }
#endif
  :: d_step { tenure == 0 && IS_OVER -> printf("the lock passes to process 1\n"); moveTo(1) }
  :: d_step { tenure != ELSEWHERE && IS_OVER -> printf("the lock is handed over\n"); moveTo(ELSEWHERE) }
#ifdef EARLY_HANDOVER
  :: d_step {
      tenure != ELSEWHERE && draining ->
      printf("the sidecar hands over early\n");
#ifdef MUTANT_SUCCESSOR_DOES_NOT_WAIT
      successorWait = 1;
#else
      successorWait = 1 + recorded;
#endif
      tenure = ELSEWHERE }
  :: d_step { successorWait == 1 -> printf("the successor holds the lock\n"); successorWait = 0; moveTo(ELSEWHERE) }
#endif
  :: d_step { tenure != ELSEWHERE && lease == 0 -> printf("another pod takes over\n"); moveTo(ELSEWHERE) }
  :: d_step {
      printf("time passes\n");
      lease = LESS(lease); recorded = LESS(recorded); drainLeft = LESS(drainLeft);
      if :: successorWait > 1 -> successorWait-- :: else fi;
      deadline[0] = LESS(deadline[0]); response[0] = LESS(response[0]);
      deadline[1] = LESS(deadline[1]); response[1] = LESS(response[1]) }
  od
}

init {
  atomic { run Process(0); run Process(1); run Sidecar() }
}
