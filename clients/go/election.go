package tenure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

// failurePauses are the pauses after consecutive failed terms, in seconds. The last one repeats.
var failurePauses = [...]int{1, 1, 1, 2, 4, 8, 15}

// goodTerm is the length of a term that starts the pauses over, even if it ends in a failure.
const goodTerm = 15 * time.Second

// Callbacks receive the changes of leadership. They are called from one goroutine and alternate strictly, starting with
// OnElected. Either may be nil. A panic in a callback is logged and ends that term of leadership.
type Callbacks struct {
	// OnElected is called when this process becomes the leader. It should start the leader's work and return. If it
	// blocks, it must return when the hold's context is done. Work that fails later calls [Hold.Fail].
	OnElected func(hold *Hold)
	// OnRevoked must stop the leader's work. The lock is released only after it has returned.
	OnRevoked func()
}

// Election is the candidacy of this process for a lock.
type Election struct {
	ctx    context.Context
	cancel context.CancelFunc
	hold   atomic.Pointer[Hold]
	// failedTerms belongs to the election's goroutine.
	failedTerms int
	// err is set before done is closed.
	err  error
	done chan struct{}
}

// Elect is [Lock.Elect] for the default lock.
func Elect(ctx context.Context, callbacks Callbacks) (*Election, error) {
	return new(Lock).Elect(ctx, callbacks)
}

// Elect campaigns for the lock in the background until ctx is done or the election is closed. It returns immediately,
// and never exits the process. Two elections of one process for the same lock compete with each other.
func (l *Lock) Elect(ctx context.Context, callbacks Callbacks) (*Election, error) {
	_, source, err := l.prepare(ctx)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(l.requireSingleLock("Elect"), l.rejectJobOptions("Elect")); err != nil {
		return nil, err
	}
	lock := *l
	e := &Election{done: make(chan struct{})}
	e.ctx, e.cancel = context.WithCancel(ctx)
	endCampaign := startCampaign(e.ctx, lockKey{source, l.Name}, "Elect")
	go func() {
		defer close(e.done)
		defer endCampaign()
		for e.ctx.Err() == nil {
			err := lock.runLock(e.ctx, source, lock.holdOptions(lock.logOverrun), e.lead(callbacks))
			if err != nil && e.ctx.Err() == nil && !errors.Is(err, backend.JobFailed) {
				e.err = err
				slog.Error(fmt.Sprintf("%v. The election has ended", e.err))
				return
			}
			e.pause()
		}
	}()
	return e, nil
}

// pause follows a failed term, and ends early if the election is closed.
func (e *Election) pause() {
	if e.ctx.Err() != nil {
		return
	}
	seconds := failurePauses[min(e.failedTerms, len(failurePauses)-1)]
	e.failedTerms++
	slog.Warn(fmt.Sprintf("tenure: rejoining the election in %d s (consecutive failures: %d)", seconds, e.failedTerms))

	select {
	case <-e.ctx.Done():
	case <-time.After(time.Duration(seconds) * time.Second):
	}
}

// lead returns the function that runs one term. It returns an error if a failure has ended the term.
func (e *Election) lead(callbacks Callbacks) Work {
	return func(ctx context.Context, hold *Hold) (err error) {
		startedAt := time.Now()
		e.hold.Store(hold)
		if callbacks.OnElected == nil || callSafely("OnElected", func() { callbacks.OnElected(hold) }) {
			<-ctx.Done()
		} else if hold.Err() == nil {
			hold.fail(backend.JobFailed)
		}
		e.hold.Store(nil)
		if callbacks.OnRevoked != nil {
			callSafely("OnRevoked", callbacks.OnRevoked)
		}

		if hold.failureReason() != nil {
			err = backend.JobFailed
		}
		if err == nil || time.Since(startedAt) >= goodTerm {
			e.failedTerms = 0
		}
		return err
	}
}

// callSafely reports whether the callback returned without a panic.
func callSafely(name string, callback func()) (hasReturned bool) {
	defer func() {
		if value := recover(); value != nil {
			logPanic(name, value)
		}
	}()
	callback()
	return true
}

// IsLeader reports whether this process holds the lock. It reads the clock and never waits, so after a pause beyond the
// stop time, it is false until the sidecar has renewed the lock.
func (e *Election) IsLeader() bool {
	hold := e.hold.Load()
	return hold != nil && e.ctx.Err() == nil && hold.isHeld()
}

// Close ends the election. If this process is the leader, Close waits for OnRevoked and then releases the lock, so it
// must not be called from a callback; a callback can cancel the election's context instead. Close returns the permanent
// error that ended the election earlier, if any.
func (e *Election) Close() error {
	e.cancel()
	<-e.done
	return e.err
}
