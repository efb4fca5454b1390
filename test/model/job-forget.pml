/*
 * One request to forget a job (rule J14 of docs/internals/jobs.md), which is repeated after lost replies. The log is
 * abstracted to the job's last run, and each leadership decides the request at most once (jobs.pml).
 *
 * Checked: no leader erases a run that started after the one that the request names.
 */
#define FORGOTTEN 0
#define NAMED 1
#define LATER 2

byte last = NAMED;
bool isInFlight, isDecided;

#ifdef MUTANT_ANY_RUN
#define MATCHES true
#else
#define MATCHES (last == NAMED)
#endif

active proctype group() {
  do
  :: isInFlight = true
  :: d_step {
       isInFlight && !isDecided ->
       isDecided = true;
       if
       :: MATCHES -> assert(last != LATER); last = FORGOTTEN
       :: else
       fi }
  :: last = LATER
  :: d_step { isInFlight = false; isDecided = false }
  od
}
