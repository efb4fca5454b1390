package tenuretest

import (
	"context"
	"fmt"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

// scheduleWait allows for a call of Schedule that another goroutine is about to make.
const scheduleWait = 10 * time.Second

// RunSchedule makes an occurrence of a job due, and returns when its run has ended. A zero due time means a new
// occurrence at the current time. The fake neither parses a schedule nor runs an occurrence by itself.
//
// RunSchedule reports whether the function of Lock.Schedule was called, and returns that function's error. As with a
// sidecar, the function is not called if the lock is unavailable, or if the occurrence has succeeded or used up its
// attempts. RunSchedule returns an error if no call of Schedule is ready for the job within 10 s.
func (s *Sidecar) RunSchedule(name string, due time.Time) (hasRun bool, err error) {
	ended := make(chan struct{})
	run := &backend.PlannedRun{DueAt: due, OnEnd: func(ran bool, result error) {
		hasRun, err = ran, result
		close(ended)
	}}
	timeout := time.NewTimer(scheduleWait)
	defer timeout.Stop()

	select {
	case s.table.occurrencesOf(name) <- run:
		<-ended
		return hasRun, err
	case <-timeout.C:
		return false, fmt.Errorf("tenuretest: no call of Schedule is waiting for job %q", name)
	}
}

// occurrencesOf returns the channel on which the calls of Schedule for a job wait.
func (l *lockTable) occurrencesOf(name string) chan *backend.PlannedRun {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.occurrences[name] == nil {
		l.occurrences[name] = make(chan *backend.PlannedRun)
	}
	return l.occurrences[name]
}

// Plan states the lease at once, and then waits for RunSchedule.
func (l *lockTable) Plan(ctx context.Context, query backend.ScheduleQuery) (backend.Plan, error) {
	plan := backend.Plan{Cursor: "started", Lease: grantDuration}
	if query.Cursor == "" {
		return plan, nil
	}

	select {
	case <-ctx.Done():
		return backend.Plan{}, ctx.Err()
	case run := <-l.occurrencesOf(query.Name):
		l.mu.Lock()
		defer l.mu.Unlock()
		record := l.jobs[query.Name]
		if run.DueAt.IsZero() {
			run.DueAt = record.unusedDueTime(time.Now())
		}
		run.DueAt = run.DueAt.Truncate(time.Millisecond).UTC()
		run.AttemptsLeft = max(0, query.Attempts-1-len(record.runsOf(run.DueAt)))
		plan.Run = run
		return plan, nil
	}
}
