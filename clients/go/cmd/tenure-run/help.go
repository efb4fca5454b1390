package main

import "example.com/tenure/clients/go/internal/relay"

const usage = `Runs a program only while holding a tenure lock, so that one instance runs across all pods.

  tenure-run [OPTION]... -- PROGRAM [ARGUMENT]...
  tenure-run --lock NAME --schedule "30 2 * * *" [OPTION]... -- PROGRAM [ARGUMENT]...
  tenure-run --version

The fencing token is passed to the program in TENURE_TOKEN. If the lock is lost, the program receives its stop signal,
and all of its processes are killed before another pod can acquire the lock. In a planned handover, they have the
sidecar's drain timeout to stop, or in a job only the rest of the lease. The exit status is that of the program, or
124 if it was cut off or failed a probe but exited with 0, 125 if tenure-run itself fails, 126 if the program cannot be
executed, and 127 if it is not found. With --try and either --attempts or the pod of a Kubernetes Job, the status is 0
only if the run has succeeded in some pod. It is 122 if the run has failed in other pods, and 123 if this process has
ended without learning the result.

A job also receives its due time in TENURE_DUE, in Unix seconds, and the number of its attempt in TENURE_ATTEMPT.

  --lock NAME       use this named lock instead of the default lock. Programs with different locks can run at the same
                    time in different pods
  --schedule CRON   keep running, and start the program for each occurrence in one pod. CRON is a quoted expression
                    as in a CronJob. SIGTERM lets a run finish, and SIGINT interrupts it. Requires --lock
  --time-zone ZONE  with --schedule: the zone of the schedule, such as Europe/Berlin (default: UTC)
  --max-delay 1h    with --schedule: an occurrence that has not started within this time is missed (default: 1h)
  --attempts 3      with --schedule or --try: start a failed or interrupted run again, for at most this many attempts
                    in the group. With --try, wait for the result if the job runs elsewhere; SIGWINCH ends that wait.
                    Without --due or --period, the due time is then the current minute, in which cron has called
  --try             for a job that a scheduler starts in every pod: exit with status 0 if the job is running or has
                    already run, and do not restart the program if the lock is lost. Requires --lock
  --keep 20s        with --try, and without --due or --period: skip the job if it started less than this long ago.
                    Choose a value shorter than the interval between runs
  --due TIME        with --try: the time at which this occurrence was due, such as 2026-03-01T02:00:00Z, 20260301 or
                    Unix seconds. Each occurrence runs once, however late a pod reaches it
  --period 1h       with --try: the shortest gap between two runs of the job, from which the due time is derived. The
                    default of --keep is then at most half of the period
  --retry-failed    with --try: run an occurrence again if its last run exited with a status other than 0. In the pod
                    of a Kubernetes Job, also run it again after an interruption
  --max-hold 10m    stop the program and release the lock after this time, as if the lock had been lost
  --then wait|exit  after losing the lock, reacquire it and restart the program (default), or exit. In the pod of a
                    Kubernetes Job, tenure-run fails after a loss, unless you pass --then wait
  --stop-signal SIGQUIT
                    the image's STOPSIGNAL. tenure-run stops when it receives this signal or SIGTERM, and stops the
                    program by sending this signal to its main process only. By default, the signal is SIGTERM, and a
                    handover also sends it to the other programs that the main process has started
  --stop-time 2s    the time between that signal and SIGKILL after losing the lock (default: a tenth of the lease, or a
                    quarter with --lock). The lease must be at least five times as long: see TENURE_LEASE_DURATION, or
                    lease.duration in the chart
  --startup-probe JSON, --liveness-probe JSON, --readiness-probe JSON
                    a Kubernetes probe, such as {"httpGet":{"path":"/healthz","port":8080}}, which runs only while the
                    program does. If the startup or liveness probe fails, stop the program, release the lock and
                    exit. With --schedule, only that run fails
  --probe-early     try the startup and readiness probes from the program's start until it is ready, without waiting
                    for initialDelaySeconds or periodSeconds. The failures of these attempts do not count
  --post-start-hook JSON, --pre-stop-hook JSON
                    a Kubernetes lifecycle hook, such as {"exec":{"command":["nginx","-s","quit"]}}, which runs after
                    each start of the program, or before each planned stop
  --named-port NAME=PORT
                    the number of a port that a probe or hook refers to by name. May be repeated
` + relay.Usage + `
A duration is written like 90s, 1h30m, 1d or 2w. A number without a unit is in seconds.
TENURE_URL sets the address of the sidecar (default: http://127.0.0.1:4040).
TENURE_POD_IP sets the address at which the probes and the relay reach the program. By default, the probes use
127.0.0.1, and the relay uses the pod's address if it has only one.
TENURE_GODEBUG is passed to the program as GODEBUG, in which a setting that Go has removed would stop tenure-run.
TENURE_WORKLOAD names the program's workload. Different names in one group are reported as a problem.
TENURE_GRACE_PERIOD is the pod's termination grace period (default: 30s), from which the relay derives its waits.
`
