/*
 * One request to forget a job (rule J14 of docs/internals/jobs.md), with lost replies and leaders of either version.
 * The log is abstracted to the job's last run, and each leadership decides the request at most once (jobs.pml).
 *
 * Checked: no leader erases a run that started after the request had taken effect, and a current leader erases only the
 * run that the request names.
 */
#define FORGOTTEN 0
#define NAMED 1
#define LATER 2

byte last = NAMED;
bool isLeaderOld, wasSent, isInFlight, isDecided, hasTakenEffect;

#ifdef MUTANT_REPEATS_TO_OLD
#define MAY_SEND true
#else
#define MAY_SEND (!isLeaderOld || !wasSent)
#endif
#ifdef MUTANT_ANY_RUN
#define MATCHES true
#else
#define MATCHES (last == NAMED)
#endif

active proctype group() {
  do
  :: d_step { MAY_SEND -> wasSent = true; isInFlight = true }
  :: d_step {
       isInFlight && !isDecided ->
       isDecided = true;
       if
       :: isLeaderOld || MATCHES ->
          assert(last != LATER || (isLeaderOld && !hasTakenEffect));
          last = FORGOTTEN; hasTakenEffect = true
       :: else
       fi }
  :: last = LATER
  :: atomic { isInFlight = false; isDecided = false; if :: isLeaderOld = true :: isLeaderOld = false fi }
  od
}
