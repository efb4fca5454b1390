package tenure

import (
	"cmp"
	"context"
	"errors"
	"time"

	"example.com/tenure/clients/go/internal/backend"
	"example.com/tenure/clients/go/internal/sidecar"
)

const (
	defaultKeep = 20 * time.Second
	maxKeep     = 31 * 24 * time.Hour
	// maxEarlyStart bounds how early a scheduler may call for an occurrence that is derived from a period.
	maxEarlyStart = 5 * time.Second

	// jobTimeout outlasts a failover. The group records each run, so a late grant cannot repeat one.
	jobTimeout         = 30 * time.Second
	unreachableTimeout = 10 * time.Second
	jobCheckInterval   = 100 * time.Millisecond
)

// DueTime returns the occurrence to which a call at the given time belongs: the latest multiple of period since the
// Unix epoch. A call that is early by up to a tenth of the period, or at most 5 s, belongs to the coming occurrence.
// The period must be positive.
func DueTime(calledAt time.Time, period time.Duration) time.Time {
	sinceEpoch := time.Duration(calledAt.UnixNano()) + min(period/10, maxEarlyStart)
	return time.Unix(0, int64(sinceEpoch.Truncate(period)))
}

// TryRun guards a job that a scheduler starts in every pod. It calls work and returns true and the result of work,
// unless the job has already run or another process is running it; then it returns false and no error. Set [Lock.Due]
// or [Lock.Period] to identify the occurrence. Without them, runs are told apart by [Lock.Keep].
//
// While the lock's state is unknown, for example during a failover, TryRun waits up to 30 s, or 10 s if the sidecar is
// unreachable, and then returns [ErrUnknown]. If the lock is lost, the context of work is cancelled, and the process
// continues.
func (l *Lock) TryRun(ctx context.Context, work Work) (bool, error) {
	_, source, err := l.prepare()
	if err != nil {
		return false, err
	}
	job, err := l.newJob()
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return false, err
	}
	// An older sidecar remembers a run only for the keep time. A longer wait could end after that, and repeat the run.
	pollingTimeout := unreachableTimeout
	if job.Keep > 0 {
		pollingTimeout = min(pollingTimeout, job.Keep/2)
	}
	r := l.submit(source, backend.Request{
		Name: l.Name, Job: job, TryUntil: job.CalledAt.Add(pollingTimeout), RetryOn: []string{backend.TooManyWaiters},
	}, nil)
	var hold *Hold
	defer func() { r.ticket.Close(hold != nil, backend.Confirmed) }()

	hold, err = l.awaitJob(ctx, r, job.CalledAt, pollingTimeout)
	if errors.Is(err, errDenied) {
		return false, nil
	}
	if err != nil {
		return false, r.publicError(err)
	}
	_, err = hold.run(ctx, work)
	return true, err
}

func (l *Lock) newJob() (*backend.Job, error) {
	switch {
	case l.Name == "":
		return nil, errorOf(ErrInvalid, "TryRun requires a lock with a Name")
	case l.Keep > maxKeep:
		return nil, errorOf(ErrInvalid, "the keep time must be at most 31 days, not %v", l.Keep)
	case l.Period != 0 && l.Period < time.Millisecond:
		return nil, errorOf(ErrInvalid, "the period must be at least 1ms, not %v", l.Period)
	case !l.Due.IsZero() && l.Due.Unix() < 0:
		return nil, errorOf(ErrInvalid, "the due time must not precede the Unix epoch, but is %v", l.Due)
	}
	job := &backend.Job{Run: sidecar.RandomID(), CalledAt: time.Now(), DueAt: l.Due, Keep: defaultKeep}
	if l.Period > 0 {
		job.Keep = min(defaultKeep, l.Period/2)
		if l.Due.IsZero() {
			job.DueAt = DueTime(job.CalledAt, l.Period)
		}
	}
	job.Keep = max(0, cmp.Or(l.Keep, job.Keep))
	return job, l.requireSingleLock("TryRun")
}

// awaitJob waits for the result of a job's request. The timeout depends on the transport, which is not known until the
// sidecar has responded.
func (l *Lock) awaitJob(
	ctx context.Context, r *request, calledAt time.Time, pollingTimeout time.Duration,
) (*Hold, error) {
	ticker := time.NewTicker(jobCheckInterval)
	defer ticker.Stop()
	var previous *Hold
	for ctx.Err() == nil {
		if hold, err := r.poll(ctx, l.holdOptions(l.logOverrun)); hold != nil || err != nil {
			return hold, err
		}
		status, unusable := r.ticket.Status(), r.oldestPending()
		timeout := jobTimeout
		switch {
		case status.IsPolling && unusable != nil && unusable == previous:
			// Without a grant, the poller gives up by itself. A new grant gets one more round to start.
			timeout = pollingTimeout
		case !status.IsPolling && !status.WasReached:
			timeout = unreachableTimeout
		}
		if time.Since(calledAt) > timeout {
			if unusable != nil {
				if err := unusable.checkStopTime(); err != nil {
					return nil, err
				}
			}
			return nil, requestError(l.Name, errors.New(r.explain()))
		}
		previous = unusable
		select {
		case <-r.wake:
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
	return nil, ctx.Err()
}
