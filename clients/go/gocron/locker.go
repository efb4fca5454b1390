// Package gocron lets each job of gocron run in one pod at a time, though each pod has a scheduler. The tenure sidecar of
// the pod says in which.
package gocron

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/internal/backend"
	"github.com/go-co-op/gocron/v2"
)

var errHeld = errors.New("tenure: another process is running this job or has just run it")

// Locker is for gocron.WithDistributedLocker, and for gocron.WithDistributedJobLocker. The name of a job is that of its
// lock.
type Locker struct {
	// Keep is for how long, from its start, a job keeps its lock at least: see [tenure.Lock]. By default 20 s, so a job
	// that runs more often needs less.
	Keep time.Duration
	// Period is the shortest gap between two runs of a job. Each job then runs at most once per period, even if the pods
	// start it at different times. A scheduler from [Locker.NewScheduler] uses it only for scheduled runs whose due time is unknown.
	Period time.Duration
	// MaxHold limits how long the lock of a running job is renewed. The default is no limit.
	MaxHold time.Duration
	// RetryFailed lets a pod that reaches an occurrence later run it again if it has failed. Only a scheduler from
	// [Locker.NewScheduler] can report that a job has returned an error.
	RetryFailed bool
}

var _ gocron.Locker = Locker{}

// Lock takes the lock of this job if nobody has it. An error means that the job is skipped here. The skip is logged,
// because gocron logs none.
func (l Locker) Lock(ctx context.Context, job string) (gocron.Lock, error) {
	warnIfSchedulerIsBypassed(job)
	return l.lock(ctx, job, occurrence{}, new(outcomeMonitor))
}

func (l Locker) lock(
	ctx context.Context, job string, current occurrence, monitor *outcomeMonitor,
) (gocron.Lock, error) {
	lock := tenure.Lock{
		Name: lockName(job), Keep: l.Keep, MaxHold: l.MaxHold, Due: current.due, Period: cmp.Or(current.period, l.Period),
	}
	lock.RetryFailed = l.RetryFailed
	if current.isExtra && l.Period > 0 {
		lock.Period, lock.Keep = 0, cmp.Or(l.Keep, min(backend.DefaultKeep, l.Period/2))
	}
	ctx = context.WithValue(ctx, backend.RoundedDue{}, current.isRounded)
	ctx = context.WithValue(ctx, backend.HiddenResult{}, true)
	held, done, ended := make(chan struct{}), make(chan backend.Outcome, 1), make(chan error, 1)
	go func() {
		_, err := lock.TryRun(ctx, func(context.Context, *tenure.Hold) error {
			close(held)
			return <-done
		})
		ended <- err
	}()
	select {
	case <-held:
		monitor.outcomes.Delete(job) // A run without this lock may have left one.
		return unlock(func() { done <- monitor.take(job); <-ended }), nil
	case err := <-ended:
		if err == nil {
			return nil, errHeld
		}
		logFailure(job, err)
		return nil, err
	}
}

// logFailure reports a request that was neither granted nor denied. The other pods may have the same problem.
func logFailure(job string, err error) {
	if errors.Is(err, context.Canceled) {
		slog.Warn(`tenure: skipped job "` + job + `": the job or its scheduler is stopping`)
		return
	}
	slog.Error(`tenure: job "` + job + `" may not run in any pod: ` + strings.TrimPrefix(err.Error(), "tenure: "))
}

type unlock func()

// Unlock returns when the sidecar knows that the job has ended, so that the process can end, too.
func (u unlock) Unlock(context.Context) error {
	u()
	return nil
}
