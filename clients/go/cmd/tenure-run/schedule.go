package main

// This file implements --schedule. The sidecar evaluates the schedule, and says what to run or how long to wait.

import (
	"context"
	"errors"
	"net/url"
	"os"
	"strconv"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/internal/backend"
	"example.com/tenure/clients/go/internal/sidecar"
)

// runSchedule returns when this process is told to stop, or if the sidecar rejects the schedule.
func (s *supervisor) runSchedule(ctx context.Context, lock tenure.Lock, o *options) error {
	client, attempts := sidecar.At(o.relay.SidecarURL), max(1, o.attempts)
	query := url.Values{"name": {lock.Name}, "cron": {o.schedule}, "timeZone": {o.timeZone}, "attempts": {strconv.Itoa(attempts)}}
	if o.given["max-delay"] {
		query.Set("maxDelayMs", strconv.FormatInt(o.maxDelay.Milliseconds(), 10))
	}
	for wasReached := true; ctx.Err() == nil; {
		plan, err := client.Plan(ctx, query)
		switch {
		case errors.As(err, new(backend.Rejection)):
			return err
		case err == nil:
			query.Set("cursor", plan.Cursor)
		case wasReached:
			say("warning: waiting for the sidecar: %v", err)
		}
		wasReached = err == nil

		if plan.Run != nil {
			s.runPlanned(ctx, lock, plan.Run, attempts)
			if !s.resume() {
				return nil
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(plan.WaitMs) * time.Millisecond):
		}
	}
	return nil
}

func (s *supervisor) runPlanned(ctx context.Context, lock tenure.Lock, run *sidecar.PlannedRun, attempts int) {
	lock.Due = time.UnixMilli(run.DueAt)
	number := max(1, attempts-run.AttemptsLeft)
	_ = os.Setenv("TENURE_DUE", strconv.FormatInt(lock.Due.Unix(), 10))
	_ = os.Setenv("TENURE_ATTEMPT", strconv.Itoa(number))

	ctx = context.WithValue(ctx, backend.AttemptKey{}, &backend.Attempt{Left: run.AttemptsLeft})
	own, err := s.runJob(ctx, lock, func() {
		say("starting attempt %d of %d of job %q, due at %s", number, attempts, lock.Name, lock.Due.UTC().Format(time.RFC3339))
	})
	if own != nil {
		say("job %q: %s, with status %d", lock.Name, string(own.judge(false).record), own.status)
	} else if err != nil {
		say("warning: %s", words(err.Error()))
	}
}

// letFinish lets a scheduled run in progress be the last one. The pod's grace period limits the wait.
func (s *supervisor) letFinish() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isLastRun = s.isScheduled && s.running != nil
	return s.isLastRun
}
