package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/internal/backend"
	"example.com/tenure/clients/go/internal/relay"
	"example.com/tenure/clients/go/internal/sidecar"
)

type supervisor struct {
	// path is empty while the program is missing, which only --attempts tolerates.
	path    string
	command []string
	once    bool
	isJob   bool
	// alwaysRestarts is true with an explicit --then wait, which also applies in the pod of a Kubernetes Job.
	alwaysRestarts bool
	// isScheduled is true with --schedule.
	isScheduled bool
	stopTime    time.Duration
	maxHold     time.Duration
	reporter    *reporter
	probes      map[string]*probe
	relay       *relay.Relay
	// probesEarly is true with --probe-early.
	probesEarly bool
	// stopSignal is 0 without --stop-signal.
	stopSignal         syscall.Signal
	postStart, preStop *hook
	hasAttempts        bool
	// isUnrunnable is true with --attempts if the program or its interpreter was unusable at the call.
	isUnrunnable bool
	// dismissed is closed by the signal that ends a standby. It is nil without --attempts.
	dismissed chan struct{}
	// end ends Run, or the wait for a job.
	end context.CancelFunc
	// last is the outcome of the latest run, or the zero value before the first.
	last outcome
	// hasRun is true once this process has been granted its job.
	hasRun bool

	mu sync.Mutex
	// running gets the signals that we get.
	running *program
	// stopped: somebody wants us to stop, so nothing is started any more.
	stopped bool
	// doesJobsWork is also true for a mutex inside a job's run, whose exit status becomes the outcome of that run.
	doesJobsWork bool
	// isScheduleOver is true once the stop signal has arrived with --schedule.
	isScheduleOver bool
	// wasSignalled is true once tenure-run has received a signal that stops the program.
	wasSignalled bool
	// endedBy is the signal that has ended the wait for the lock, or 0.
	endedBy syscall.Signal
}

// supervise runs the program under the lock, and returns the exit status.
func (s *supervisor) supervise(ctx context.Context, o *options) int {
	if !s.isJob {
		say("waiting for the lock")
	}
	slog.SetDefault(slog.New(operator{}))
	ctx = sidecar.Supervise(ctx, o.relay.SidecarURL, o.command[0])
	// The second half of the time is for the kernel: it has to end what does not stop, on a node that may be busy.
	lock := tenure.Lock{Name: o.lock, Keep: o.keepTime(), StopTime: 2 * o.stopTime}
	lock.OnOverrun = func() {} // The default would exit before a program that was frozen can be killed: see abortOnOverrun.
	lock.Due, lock.Period, lock.MaxHold, lock.RetryFailed = o.due, o.period, o.maxHold, o.retryFailed
	var err error
	var short backend.ShortLeaseError
	var status int
	switch {
	case s.isScheduled:
		status, err = s.runSchedule(ctx, lock, o)
	case o.attempts > 0:
		status, err = s.runAttempts(ctx, lock, o)
	case o.isTry:
		status, err = s.runOnce(ctx, lock)
	default:
		err = lock.Run(ctx, s.serve)
		status = s.last.judge(false).status
	}
	switch {
	case errors.Is(err, tenure.ErrUnknown):
		say("not running %s: %s", cmp.Or(s.path, s.command[0]), words(err.Error()))
		return fault
	case errors.Is(err, context.Canceled): // stopped while it tried
	case o.stopTime != 0 && errors.As(err, &short):
		say("--stop-time %v needs a lease of %v or more, so %s. Reduce --stop-time, or increase TENURE_LEASE_DURATION",
			o.stopTime, 5*o.stopTime, short)
		return fault
	case err != nil:
		say("%s", words(err.Error()))
		return fault
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.endedBy != 0 {
		return bySignal + int(s.endedBy)
	}
	return status
}

// hold runs the program once. Nothing of it is left when it returns.
func (s *supervisor) hold(ctx context.Context, hold *tenure.Hold) outcome {
	killTime := s.killTime(hold)
	isHeld := func() bool { return time.Now().Before(hold.Deadline()) }
	probing, endProbes := context.WithCancel(ctx)
	defer endProbes()
	s.relay.Starting(isHeld)
	defer s.relay.Exited()
	p, unstarted := s.start(hold, killTime, endProbes)
	if p == nil {
		return unstarted
	}
	defer context.AfterFunc(ctx, p.abortOnOverrun)()
	go s.watchHealth(probing, p)
	// A Job's program is meant to finish. Kubernetes decides whether it starts again, and counts that as a failure.
	endsJob := !s.isJob && !s.alwaysRestarts && sidecar.IsJobPod(ctx)
	if s.letRun(ctx, p) {
		wasLost := ctx.Err() != nil
		return s.ended(outcome{wasLost: wasLost, failsJob: wasLost && endsJob}, true)
	}
	s.stopAfterLoss(p, hold)
	wasCutOff := s.doesJobsWork || endsJob || s.once && backend.CauseOf(context.Cause(ctx)) == backend.MaxHoldElapsed
	o := s.ended(outcome{wasLost: true, wasCutOff: wasCutOff}, s.once || endsJob)
	if endsJob && !s.once && !o.wasSignalled {
		say("not starting %s again, because this pod belongs to a Kubernetes Job. To allow that, pass --then wait", s.path)
	}
	if o.wasCutOff && o.status == 0 && !o.isUnhealthy && !s.hasAttempts && !s.isScheduled {
		say("exiting with status %d, because %s was stopped before it had finished", cutOff, s.path)
	}
	return o
}

// letRun returns true when the program and all that it has started have ended, and false when the lock is lost before.
func (s *supervisor) letRun(ctx context.Context, p *program) bool {
	select {
	case <-ctx.Done():
		return false
	case <-p.ended:
	}
	// After a freeze, a forwarded signal can kill the program before ctx reports the loss.
	if p.overdue.Load() != nil {
		return false
	}
	if s.doesJobsWork && p.status == 0 && !s.awaitBackground(ctx, p) {
		return false
	}
	left := namesOf(p.probes.exclude(descendants()))
	s.withdraw()
	if s.isStopped(p.status) {
		return p.stopOrphans(ctx.Done(), nil)
	}
	if left != "" && p.status == 0 && s.doesJobsWork {
		say("warning: %s has exited; killing the processes that it left behind: %s. If they are part of the job, "+
			"end its script with `wait`. If not, stop them, and the job need not wait for them", s.path, left)
	} else if left != "" && p.status == 0 {
		say("%s has exited; killing the processes that it left behind: %s. If the program daemonizes, "+
			"use its option to stay in the foreground", s.path, left)
	}
	p.killAll()
	return true
}

// isStopped: the program has ended because it was told to, by a signal to us or by Ctrl+C at its terminal.
func (s *supervisor) isStopped(status syscall.WaitStatus) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = s.stopped || status.Signaled() && status.Signal() == syscall.SIGINT
	return s.stopped
}

// start returns nil and the run's outcome if the program does not start.
func (s *supervisor) start(hold *tenure.Hold, killTime time.Duration, endProbes func()) (*program, outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped || s.isScheduleOver {
		return nil, outcome{status: bySignal + int(s.endedBy), wasSignalled: true, wasWithdrawn: true}
	}
	if s.path == "" {
		var status int
		if s.path, status = findProgram(s.command[0]); status != 0 {
			s.stop()
			return nil, outcome{status: status}
		}
	}
	token := hold.Token()
	// A nested tenure-run inherits a token, and most programs would read the first of two entries.
	env := withVariable(os.Environ(), "TENURE_TOKEN", strconv.FormatInt(token, 10))
	if end, isLimited := s.holdEnd(time.Now()); isLimited && s.doesJobsWork {
		env = withVariable(env, holdEndVariable, strconv.FormatInt(end.UnixMilli(), 10))
	}
	// With a setting that Go has removed in GODEBUG itself, this process would not have started.
	// Neither would a nested tenure-run, which passes the variable on.
	if settings := os.Getenv("TENURE_GODEBUG"); settings != "" && !isThisProgram(s.path) {
		env = withVariable(env, "GODEBUG", settings)
	}
	p, err := start(s.path, s.command, env, hold.Deadline, killTime)
	if err != nil {
		say("cannot run %s: %v", s.path, cmp.Or(checkInterpreter(s.path), err))
		s.stop()
		return nil, outcome{status: cannotRun}
	}
	say("acquired the lock with token %d and started %s", token, s.path)
	p.stopSignal, p.endProbes = s.stopSignal, endProbes
	s.running = p
	return p, outcome{}
}

func isThisProgram(path string) bool {
	self, selfErr := os.Stat("/proc/self/exe")
	other, otherErr := os.Stat(path)
	return selfErr == nil && otherErr == nil && os.SameFile(self, other)
}

func withVariable(env []string, name, value string) []string {
	env = slices.DeleteFunc(env, func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
	return append(env, name+"="+value)
}

// ended completes the outcome of the running program. Signals are ours again.
func (s *supervisor) ended(o outcome, isLast bool) outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.running
	succeedInForeground(p.pid)
	s.running = nil
	// The lost run is followed by another attempt, which a stopping process must not make.
	if o.wasLost && p.wasStoppedLate {
		s.stopped, s.wasSignalled = true, true
	}
	o.status, o.wasSignalled, o.wasHungUp, o.isUnhealthy = exitStatus(p.status), s.wasSignalled, p.wasHungUp, p.isUnhealthy
	if isLast || s.stopped {
		s.stop()
	} else {
		say("waiting for the lock")
	}
	return o
}

// stop makes the run that has just ended the last one. The mutex must be held.
func (s *supervisor) stop() {
	s.stopped = true
	// TryRun ends with the program. Cancelling its context would record the run as interrupted, or end a schedule.
	if !s.isJob {
		s.end()
	}
}

// exitStatus returns the status as a shell reports it.
func exitStatus(status syscall.WaitStatus) int {
	if status.Signaled() {
		return bySignal + int(status.Signal())
	}
	return status.ExitStatus()
}
