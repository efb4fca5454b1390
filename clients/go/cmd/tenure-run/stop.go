package main

import (
	"context"
	"errors"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/internal/backend"
)

// minKillTime is the least time that is reserved for the kernel to end the program, unless the lease is nearly over.
const minKillTime = 200 * time.Millisecond

// killTime returns how long before the deadline the program is killed. It must be called when the hold starts.
func (s *supervisor) killTime(hold *tenure.Hold) time.Duration {
	return max(s.stopTime, minKillTime, time.Until(hold.Deadline())/8)
}

// withdraw ends the probes and the delivery of new connections. The channel is closed once the program has responded to
// the connections that it has just received, which it would reset if it closed its listener first.
func (s *supervisor) withdraw() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running != nil {
		s.running.endProbes()
	}
	return s.relay.Stopping()
}

// awaitUntil reports whether done is closed before a limit that may advance.
func awaitUntil(done <-chan struct{}, limit func() time.Time) bool {
	for wait := time.Until(limit()); wait > 0; wait = time.Until(limit()) {
		select {
		case <-done:
			return true
		case <-time.After(wait):
		}
	}
	return false
}

// stopAfterLoss ends the program before the deadline, which keeps advancing during a planned drain.
func (s *supervisor) stopAfterLoss(p *program, hold *tenure.Hold) {
	cause, deadline := context.Cause(hold.Context()), hold.Deadline()
	left := time.Until(deadline)
	if overdue := p.overdue.Load(); overdue != nil {
		left = -*overdue
	}
	if left <= 0 {
		// A successor may be running, and a shutdown handler would overwrite its work with stale state.
		p.killGroup()
		say("killing %s, because the lock has already expired", s.path)
		p.killAll()
		// The sidecar's timeouts do not matter here, because the program is killed without waiting for a renewal.
		say("warning: the lock was lost after this process was paused or blocked until %.1f s past its deadline. "+
			"To tolerate longer pauses, raise TENURE_LEASE_DURATION in the sidecar", -left.Seconds())
		return
	}
	postponed, wasPostponed := errors.AsType[backend.PostponedLoss](cause)
	if wasPostponed {
		left = deadline.Sub(postponed.Since) // The wait for a renewal must not delay SIGKILL.
	}
	kind := backend.CauseOf(cause)
	killAt := func() time.Time { return hold.Deadline().Add(-min(left/2, p.killTime)) }
	if kind == backend.HandedOver {
		// A hook that outlasts the drain leaves the program the last part of the lease.
		limit := func() time.Time { return hold.Deadline().Add(-min(left*2/3, 3*p.killTime)) }
		if !awaitUntil(s.runPreStop(p), limit) && s.preStop != nil {
			say("warning: the preStop hook has not finished in time: %s", s.handoverLimit())
		}
	}
	settled := s.withdraw()
	if kind == backend.NotRenewed || wasPostponed && kind != backend.HandedOver {
		// Renewals may resume, and no drain timeout would then end a program that ignores its stop signal.
		killAt = func() time.Time { return deadline.Add(-left / 2) }
	} else if kind != backend.SidecarExited {
		awaitUntil(settled, func() time.Time { return hold.Deadline().Add(-left * 2 / 3) })
	}
	say("stopping %s because %v", s.path, cause)
	// Reading /proc can block, which must not delay the kill. The goroutine must not live to see the next program.
	signalled := make(chan struct{})
	defer func() { <-signalled }()
	go func() {
		defer close(signalled)
		p.stop(kind == backend.HandedOver)
	}()
	if !awaitUntil(p.gone, killAt) {
		s.killRemaining(p)
		if kind == backend.HandedOver {
			say("%s", s.handoverLimit())
		}
	}
}

// stop signals the program after the loss of the lock. With --stop-signal, it does exactly what a pod deletion does.
func (p *program) stop(isPlanned bool) {
	var early []process
	switch {
	case p.stopSignal != 0:
	case isPlanned:
		early = launched(p.probes.exclude(p.processes()))
	default:
		// No worker has the time to finish its task, but each may be able to clean up.
		p.tell(p.processes())
		return
	}
	p.terminate()
	p.stopOrphans(p.gone, early)
}

// handoverLimit explains why a program was killed in a planned handover. A job does not extend its deadline.
func (s *supervisor) handoverLimit() string {
	if s.isScheduled {
		return "with --schedule, a planned handover waits only for the rest of the lease"
	}
	if s.isJob {
		return "with --try, a planned handover waits only for the rest of the lease"
	}
	return "a planned handover waits for at most the sidecar's TENURE_DRAIN_TIMEOUT"
}

func (s *supervisor) killRemaining(p *program) {
	p.killGroup()
	say("killing the remaining processes of %s", s.path)
	p.killAll()
}

// watchHealth runs the postStart hook, and then the probes until ctx is done. After a failure, it stops the program as
// the kubelet would. tenure-run then exits, so that the kubelet counts the restart and applies its back-off.
func (s *supervisor) watchHealth(ctx context.Context, p *program) {
	h := &health{
		probes: s.probes, isEarly: s.probesEarly, startedAt: time.Now(), log: say,
		check:       func(ctx context.Context, each *probe) error { return each.check(ctx, p) },
		setReady:    s.setReady,
		lastBacklog: s.relay.LastBacklog,
	}
	if s.reporter != nil && s.probes[liveness] != nil {
		h.setAlive = s.reporter.awaitLiveness()
	}
	failure := s.runPostStart(p)
	if failure == nil && ctx.Err() == nil && !p.hasEnded() {
		failure = h.watch(ctx)
	}
	s.mu.Lock()
	if failure == nil || ctx.Err() != nil {
		s.mu.Unlock()
		return
	}
	s.stopped, p.isUnhealthy = true, true
	s.mu.Unlock()
	if s.reporter != nil {
		s.reporter.failed()
	}
	say("stopping %s because %s", s.path, failure.reason)
	killAt := time.Now().Add(failure.gracePeriod)
	if s.preStop != nil {
		awaitUntil(s.runPreStop(p), func() time.Time { return killAt })
		if time.Until(killAt) < minStopTime {
			killAt = time.Now().Add(minStopTime)
		}
	}
	s.withdraw()
	p.terminate()
	select {
	case <-p.gone:
	case <-time.After(time.Until(killAt)):
		s.killRemaining(p)
	}
}
