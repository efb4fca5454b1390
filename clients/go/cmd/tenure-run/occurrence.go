package main

// This file determines the occurrence to which a call of a job belongs.

import (
	"context"
	"os"
	"strconv"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/internal/backend"
)

// fixDueTime determines the occurrence once, so that all requests and the program agree on it.
func (s *supervisor) fixDueTime(ctx context.Context, lock *tenure.Lock) context.Context {
	now, scheduled := time.Now(), lock.Due
	switch {
	case !lock.Due.IsZero():
	case lock.Period > 0:
		lock.Due, scheduled = tenure.DueTime(now, lock.Period), scheduledTime(now, lock.Period)
		ctx = context.WithValue(ctx, backend.RoundedDue{}, true)
	case s.hasAttempts:
		// Cron calls at the start of a minute. The minute is not a period: a run that outlasts it is not stuck.
		lock.Due = tenure.DueTime(now, time.Minute)
		scheduled = lock.Due
		// The sidecar delays only an early call that has a period.
		select {
		case <-ctx.Done():
		case <-time.After(lock.Due.Sub(now)):
		}
	default:
		return ctx
	}
	_ = os.Setenv("TENURE_DUE", strconv.FormatInt(scheduled.Unix(), 10))
	// An inherited number belongs to the run of an outer tenure-run.
	_ = os.Unsetenv("TENURE_ATTEMPT")
	return ctx
}

// scheduledTime returns the minute in which cron has called a job with a period. The start of a long period identifies
// the run, but is of no use to the program, because it can fall on the previous day in the program's time zone.
func scheduledTime(calledAt time.Time, period time.Duration) time.Time {
	start, minute := tenure.DueTime(calledAt, period), tenure.DueTime(calledAt, time.Minute)
	if period > time.Minute && minute.After(start) {
		return minute
	}
	return start
}
