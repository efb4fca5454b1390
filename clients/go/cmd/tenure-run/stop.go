package main

import (
	"context"
	"syscall"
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

// stopAfterLoss ends the program before the deadline, which keeps advancing during a planned drain.
func (s *supervisor) stopAfterLoss(p *program, hold *tenure.Hold, killTime time.Duration) {
	cause, left := context.Cause(hold.Context()), time.Until(hold.Deadline())
	if left <= 0 {
		// A successor may be running, and a shutdown handler would overwrite its work with stale state.
		p.killGroup()
		say("killing %s, because the lock has already expired", s.path)
		p.killAll()
		return
	}
	killAt := func() time.Time { return hold.Deadline().Add(-min(left/2, killTime)) }
	if cause.Error() == backend.NotRenewed {
		// Renewals may resume, and no drain timeout would then end a program that ignores SIGTERM.
		fixed := time.Now().Add(left / 2)
		killAt = func() time.Time { return fixed }
	}
	say("stopping %s because %v", s.path, cause)
	p.tell(descendants())
	for wait := time.Until(killAt()); wait > 0; wait = time.Until(killAt()) {
		select {
		case <-p.gone:
			return
		case <-time.After(wait):
		}
	}
	s.killRemaining(p)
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
		setReady:    func(bool) {},
		lastBacklog: func() time.Time { return time.Time{} },
	}
	failure := h.watch(ctx)
	s.mu.Lock()
	if failure == nil || ctx.Err() != nil {
		s.mu.Unlock()
		return
	}
	s.stopped, s.isUnhealthy = true, true
	s.withdraw()
	s.mu.Unlock()
	say("stopping %s because %s", s.path, failure.reason)
	p.signal(syscall.SIGTERM)
	select {
	case <-p.gone:
	case <-time.After(failure.gracePeriod):
		s.killRemaining(p)
	}
}
