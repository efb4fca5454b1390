package main

import (
	"syscall"

	"example.com/tenure/clients/go/internal/backend"
)

// outcome describes how one run of the program has ended.
type outcome struct {
	// status is the program's own, as a shell reports it. For a program that has not started, it gives the reason.
	status int
	// wasLost is true if the lock was lost before the run had ended.
	wasLost bool
	// wasCutOff is true if that loss has stopped a program that was meant to finish. A service that merely hands over
	// its lock is not cut off.
	wasCutOff bool
	// wasSignalled is true if tenure-run has received a signal that stops the program.
	wasSignalled bool
	// wasHungUp is true if SIGHUP has been forwarded, which stops some programs and reloads others.
	wasHungUp bool
	// isUnhealthy is true if a startup or liveness probe has failed.
	isUnhealthy bool
	// wasWithdrawn is true if the program was not started, because tenure-run was already stopping.
	wasWithdrawn bool
	// failsJob is true if the run was interrupted in the pod of a Kubernetes Job.
	failsJob bool
}

// verdict has everything that follows from an outcome.
type verdict struct {
	// record is what the group stores for a job.
	record backend.Outcome
	// retries is true if this process remains a caller, provided that the run has attempts left.
	retries bool
	// status is the exit status of tenure-run, if it ends after this run.
	status int
}

// judge is the only function that decides whether a run has succeeded.
func (o outcome) judge(hasAttempts bool) verdict {
	v := verdict{record: backend.Succeeded, status: o.status}
	switch {
	case o.wasLost, o.wasSignalled, o.wasHungUp && o.status == 0 && !o.isUnhealthy:
		v.record = backend.Interrupted
	case o.status != 0, o.isUnhealthy:
		v.record = backend.JobFailed
	}
	needsAttempt := hasAttempts && v.record != backend.Succeeded
	// A program that exits cleanly on its stop signal must not appear to have finished its work.
	if o.status == 0 && (needsAttempt || o.wasCutOff || o.isUnhealthy || o.failsJob) {
		v.status = cutOff
	}
	// Ctrl+C at a terminal reaches only the program.
	v.retries = needsAttempt && !o.wasSignalled && o.status != bySignal+int(syscall.SIGINT)
	return v
}
