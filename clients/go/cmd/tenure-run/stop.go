package main

import (
	"context"
	"strings"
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
	s.endProbes()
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
	cause, left := context.Cause(hold.Context()), time.Until(hold.Deadline())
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
	settled := s.withdraw()
	killAt := func() time.Time { return hold.Deadline().Add(-min(left/2, p.killTime)) }
	if cause.Error() == backend.NotRenewed {
		// Renewals may resume, and no drain timeout would then end a program that ignores SIGTERM.
		fixed := time.Now().Add(left / 2)
		killAt = func() time.Time { return fixed }
	} else if !strings.Contains(cause.Error(), backend.Refused) {
		awaitUntil(settled, func() time.Time { return hold.Deadline().Add(-left * 2 / 3) })
	}
	say("stopping %s because %v", s.path, cause)
	p.tell(p.processes())
	if !awaitUntil(p.gone, killAt) {
		s.killRemaining(p)
		if text := cause.Error(); strings.Contains(text, "draining") || strings.Contains(text, "revoked") {
			say("%s", s.handoverLimit())
		}
	}
}

// handoverLimit explains why a program was killed in a planned handover. A job does not extend its deadline.
func (s *supervisor) handoverLimit() string {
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

// watchHealth runs the probes until ctx is done. After a failure, it stops the program as the kubelet would. tenure-run
// then exits, so that the kubelet counts the restart and applies its back-off.
func (s *supervisor) watchHealth(ctx context.Context, p *program) {
	h := &health{
		probes: s.probes, startedAt: time.Now(), log: say,
		check:       func(ctx context.Context, each *probe) error { return each.check(ctx, p) },
		setReady:    s.setReady,
		lastBacklog: s.relay.LastBacklog,
	}
	failure := h.watch(ctx)
	s.mu.Lock()
	if failure == nil || ctx.Err() != nil {
		s.mu.Unlock()
		return
	}
	s.stopped, s.isUnhealthy = true, true
	s.mu.Unlock()
	s.withdraw()
	say("stopping %s because %s", s.path, failure.reason)
	p.terminate()
	select {
	case <-p.gone:
	case <-time.After(failure.gracePeriod):
		s.killRemaining(p)
	}
}
