package main

// This file waits for the processes that a job's program leaves behind, within the job's maximum hold time.

import (
	"context"
	"os"
	"slices"
	"strconv"
	"time"
)

const (
	// backgroundTime is how long a job's process group may outlive its program. A proxy never ends, so it must be short.
	backgroundTime     = 10 * time.Second
	backgroundInterval = 200 * time.Millisecond
	// holdEndVariable passes the end of a job's maximum hold time to a nested tenure-run, in Unix milliseconds.
	holdEndVariable = "TENURE_HOLD_END"
)

// awaitBackground lets a job's last tasks finish, such as the upload in `dump > >(upload)`. A daemon has left the process
// group, and is not awaited. It returns false after a loss.
func (s *supervisor) awaitBackground(ctx context.Context, p *program) bool {
	s.mu.Lock()
	p.hasSucceeded = !s.stopped
	s.mu.Unlock()
	if !p.hasSucceeded {
		return true
	}
	// The program would now fail its probes.
	p.endProbes()

	limit := backgroundTime
	if end, isLimited := s.holdEnd(p.startedAt); isLimited {
		// This wait must not turn a finished run into an interrupted one.
		limit = min(limit, time.Until(end)/2)
	}

	isTask := func(each process) bool { return each.group == p.pid && !each.isZombie }
	for end := time.Now().Add(limit); time.Now().Before(end); {
		if !slices.ContainsFunc(descendants(), isTask) {
			break
		}
		select {
		case <-ctx.Done():
			return false
		case <-p.reaped:
		case <-time.After(backgroundInterval):
		}
	}
	return true
}

// holdEnd returns the time at which a maximum hold time stops the program: its own, or that of the job around it.
func (s *supervisor) holdEnd(startedAt time.Time) (end time.Time, isLimited bool) {
	outerMs, err := strconv.ParseInt(os.Getenv(holdEndVariable), 10, 64)
	outer, own := time.UnixMilli(outerMs), startedAt.Add(s.maxHold)
	if s.maxHold > 0 && (err != nil || own.Before(outer)) {
		return own, true
	}
	return outer, err == nil
}
