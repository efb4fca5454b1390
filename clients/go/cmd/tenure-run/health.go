package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// The time until a startup or readiness probe first passes is part of every failover, so such a probe is repeated
	// after minEagerPause instead of its period. The pause grows with the time since the start and the cost of an
	// attempt.
	minEagerPause = 100 * time.Millisecond
	// backlogTime is how long a program may be too busy for its liveness probe after the relay has delivered the
	// connections that it held. It ends early when a later attempt passes.
	backlogTime = 30 * time.Second
	// maxLivenessWait bounds the wait for a liveness probe's first pass. A sound program may pass only after a long
	// first task, and after a crash, TenureProgramDown fires if the program is starting for two minutes.
	maxLivenessWait = 90 * time.Second
)

// health runs the probes during one run of the program.
type health struct {
	probes    map[string]*probe
	startedAt time.Time
	check     func(context.Context, *probe) error
	// isEarly makes the additional attempts begin with the program, and continue until it is ready.
	isEarly bool
	// setReady receives each change of readiness. The program is not ready initially.
	setReady func(bool)
	// setAlive, if not nil, is called once the liveness probe has passed, which is then tried before its initial delay.
	setAlive func()
	// lastBacklog returns when the program last received a connection that the relay had held.
	lastBacklog func() time.Time
	log         func(format string, values ...any)
}

// probeFailure is the failure of a startup or liveness probe.
type probeFailure struct {
	reason      string
	gracePeriod time.Duration
}

// watch returns when the program must be stopped, or with nil when ctx is done.
func (h *health) watch(ctx context.Context) *probeFailure {
	if h.probes[startup] != nil {
		if failure := h.runUntilFailure(ctx, startup); failure != nil || ctx.Err() != nil {
			return failure
		}
	}
	if h.probes[readiness] != nil {
		go h.watchReadiness(ctx)
	} else {
		h.setReady(true)
	}
	if h.probes[liveness] != nil {
		if h.setAlive != nil {
			defer time.AfterFunc(maxLivenessWait, h.setAlive).Stop()
		}
		return h.runUntilFailure(ctx, liveness)
	}
	<-ctx.Done()
	return nil
}

// runUntilFailure also returns, with nil, once a startup probe has passed.
func (h *health) runUntilFailure(ctx context.Context, kind string) *probeFailure {
	p, attempts := h.probes[kind], h.schedule(kind)
	var failures int32
	// passedAt is when the last successful attempt began.
	var failingSince, passedAt time.Time
	for {
		isCounted, err := attempts.next(ctx)
		if ctx.Err() != nil || err == nil && kind == startup {
			return nil
		}
		if kind == liveness && h.setAlive != nil && (err == nil || errors.Is(err, errNotRun)) {
			attempts.eagerAt = time.Time{}
			h.setAlive()
		}
		if err == nil {
			failures, failingSince, passedAt = 0, time.Time{}, attempts.began
			continue
		}
		if failingSince.IsZero() && (isCounted || kind == startup) {
			failingSince = time.Now()
		}
		if !isCounted {
			continue
		}
		backlogAt := h.lastBacklog()
		if backlogAt.After(passedAt) && time.Since(backlogAt) < backlogTime && time.Since(failingSince) < backlogTime {
			h.log("the %s probe failed, which does not count just after a backlog of connections: %v", kind, err)
			continue
		}
		if failures++; failures >= p.FailureThreshold {
			reason := fmt.Sprintf("its %s probe failed (%d of %d): %v", kind, failures, p.FailureThreshold, err)
			return &probeFailure{reason, seconds(p.TerminationGracePeriodSeconds)}
		}
		if kind == liveness {
			h.log("the liveness probe failed (%d of %d): %v", failures, p.FailureThreshold, err)
		}
	}
}

func (h *health) watchReadiness(ctx context.Context) {
	p, attempts := h.probes[readiness], h.schedule(readiness)
	var successes, failures int32
	for isReady := false; ; {
		isCounted, err := attempts.next(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			if successes, failures = successes+1, 0; !isReady && successes >= p.SuccessThreshold {
				isReady = true
				h.setReady(true)
				h.log("the program is ready")
			}
		case isCounted:
			if successes, failures = 0, failures+1; failures == p.FailureThreshold {
				isReady = false
				h.setReady(false)
				h.log("the program is not ready: %v", err)
			} else if !isReady && failures == 1 {
				// The threshold may be minutes away, and the program is unavailable meanwhile.
				h.log("the readiness probe has not passed yet: %v", err)
			}
		case !errors.Is(err, errNotRun):
			successes = 0
		}
	}
}

// schedule times the attempts of one probe.
type schedule struct {
	*health
	kind string
	// countAt is the next regular attempt, and eagerAt an additional one, whose failure does not count. eagerAt is zero
	// once the probe has passed.
	countAt, eagerAt time.Time
	// passes counts the consecutive attempts that have passed.
	passes int32
	// began is the start of the latest attempt.
	began     time.Time
	hasWarned bool
}

// schedule places the first regular attempt a whole period after the initial delay. The kubelet's first attempt falls
// anywhere in that period, so a program never has less time to start than it has there.
func (h *health) schedule(kind string) *schedule {
	p := h.probes[kind]
	begin := h.startedAt.Add(seconds(p.InitialDelaySeconds))
	if now := time.Now(); now.After(begin) {
		begin = now
	}
	s := &schedule{health: h, kind: kind, countAt: begin.Add(seconds(p.PeriodSeconds))}
	if kind != liveness {
		s.eagerAt = begin
		if h.isEarly {
			s.eagerAt = time.Now()
		}
	} else if h.setAlive != nil {
		s.eagerAt = time.Now()
	}
	return s
}

// next waits for the next attempt, and returns its result and whether a failure counts toward the threshold.
func (s *schedule) next(ctx context.Context) (bool, error) {
	p, at := s.probes[s.kind], s.countAt
	isRegular := s.eagerAt.IsZero() || !s.eagerAt.Before(s.countAt)
	if !isRegular {
		at = s.eagerAt
	}
	timer := time.NewTimer(time.Until(at))
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case <-timer.C:
	}
	s.began = time.Now()
	err := s.check(ctx, p)
	if err == nil {
		s.passes++
	} else if !errors.Is(err, errNotRun) {
		s.passes = 0
	}
	hasPassed := err == nil && (!s.isEarly || s.passes >= p.SuccessThreshold)
	if isRegular || hasPassed && s.kind != liveness {
		s.countAt = s.began.Add(seconds(p.PeriodSeconds))
	}
	if hasPassed {
		s.eagerAt = time.Time{}
	} else if !s.eagerAt.IsZero() {
		s.eagerAt = time.Now().Add(max(minEagerPause, time.Since(s.startedAt)/20, 3*time.Since(s.began)))
	}
	if !errors.Is(err, errNotRun) {
		return isRegular, err
	}
	if !s.hasWarned && ctx.Err() == nil && !errors.Is(err, context.Canceled) {
		s.hasWarned = true
		s.log("warning: the %s probe neither passes nor fails, because %v", s.kind, err)
	}
	return false, err
}
