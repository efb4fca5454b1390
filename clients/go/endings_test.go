package tenure_test

// These tests check that no error disappears, and that work that was cut short does not look finished.

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
)

var errFlush = errors.New("the flush has failed")

// loops are the kinds of Run.
var loops = map[string]tenure.Lock{"default lock": {}, "named lock": {Name: "a"}, "share": {Set: "a", Of: 1}}

// expiringContext expires when the test calls expire, so that no test races a timer.
type expiringContext struct {
	context.Context
	done chan struct{}
}

func newExpiringContext() (ctx context.Context, expire func()) {
	done := make(chan struct{})
	return expiringContext{context.Background(), done}, func() { close(done) }
}

func (c expiringContext) Done() <-chan struct{} { return c.done }

func (c expiringContext) Err() error {
	select {
	case <-c.done:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

func TestRunLogsALateErrorExceptTheStopItself(t *testing.T) {
	for name, lock := range loops {
		for late, count := range map[error]int{
			errFlush: 1, fmt.Errorf("query: %w", context.Canceled): 0, fmt.Errorf("step: %w", tenure.ErrLost): 0,
		} {
			t.Run(name, func(t *testing.T) {
				tenuretest.New(t)
				logs := captureLogs(t)
				ctx, cancel := context.WithCancel(context.Background())
				defer cancel()
				expectError(t, lock.Run(ctx, func(ctx context.Context, _ *tenure.Hold) error {
					cancel()
					<-ctx.Done()
					return late
				}), nil)
				logs.expect(t, late.Error(), count)
			})
		}
	}
}

func TestExpiredRunSucceedsOnlyIfItsFunctionDoes(t *testing.T) {
	for name, lock := range loops {
		t.Run(name, func(t *testing.T) {
			sidecar := tenuretest.New(t)
			for result, want := range map[error]error{nil: nil, context.Canceled: tenure.ErrTimeout} {
				ctx, expire := newExpiringContext()
				expectError(t, lock.Run(ctx, func(ctx context.Context, _ *tenure.Hold) error {
					expire()
					<-ctx.Done()
					return result
				}), want)
			}

			sidecar.Deny(lock.Name + lock.Set)
			err := lock.Run(contextFor(t, time.Millisecond), succeed)
			expectError(t, err, tenure.ErrTimeout)
			expectError(t, err, context.DeadlineExceeded)
		})
	}
}

func TestRunLogsTheLossOfAnotherLockBeforeItStartsAgain(t *testing.T) {
	sidecar, logs := tenuretest.New(t), captureLogs(t)
	expectError(t, tenure.Run(contextFor(t, patience), func(_ context.Context, hold *tenure.Hold) error {
		if hold.Token() > 1 {
			return nil
		}
		inner := acquire(t, tenure.Lock{Name: "inner"})
		sidecar.Revoke("inner")
		return inner.Release()
	}), nil)
	logs.expect(t, `the lock "inner" was lost`, 1)
}

func TestShareReturnsOneErrorAndLogsTheOthers(t *testing.T) {
	tenuretest.New(t)
	logs := captureLogs(t)
	var started sync.WaitGroup
	started.Add(8)
	err := (&tenure.Lock{Set: "a", Of: 8}).Run(contextFor(t, patience), func(context.Context, *tenure.Hold) error {
		started.Done()
		started.Wait()
		return errFlush
	})
	expectError(t, err, errFlush)
	logs.expect(t, errFlush.Error(), 7)
}

func TestFailFailsEveryCallAndHidesNoOtherError(t *testing.T) {
	ctx := contextFor(t, patience)
	work := func(_ context.Context, hold *tenure.Hold) error {
		hold.Fail(errStore)
		hold.Fail(errStore)
		return errFlush
	}
	for name, call := range map[string]func() error{
		"Run":   func() error { return tenure.Run(ctx, work) },
		"share": func() error { return (&tenure.Lock{Set: "a", Of: 1}).Run(ctx, work) },
		"TryRun": func() error {
			_, err := (&tenure.Lock{Name: "a"}).TryRun(ctx, work)
			return err
		},
		"Acquire": func() error {
			hold := acquire(t, tenure.Lock{Name: "a"})
			hold.Fail(work(ctx, hold))
			return hold.Release()
		},
	} {
		t.Run(name, func(t *testing.T) {
			tenuretest.New(t)
			logs := captureLogs(t)
			expectError(t, call(), errStore)
			logs.expect(t, errStore.Error(), 1)
			logs.expect(t, errFlush.Error(), 1)
			logs.expect(t, "interrupted", 0)
		})
	}
}

func TestReleaseReportsAnOverrunAfterAFailure(t *testing.T) {
	sidecar := tenuretest.New(t)
	hold := acquire(t, tenure.Lock{Name: "a"})
	hold.Fail(errStore)
	sidecar.Revoke("a")

	expectError(t, hold.Release(), tenure.ErrLost)
	expectError(t, hold.Release(), errStore)
}

func TestElectionLogsAFailureAfterItsEnd(t *testing.T) {
	tenuretest.New(t)
	logs, holds := captureLogs(t), make(chan *tenure.Hold, 1)
	election, err := tenure.Elect(context.Background(), tenure.Callbacks{OnElected: func(hold *tenure.Hold) { holds <- hold }})
	expectError(t, err, nil)
	hold := receive(t, holds)
	expectError(t, election.Close(), nil)

	hold.Fail(nil)
	hold.Fail(hold.Context().Err())
	logs.expect(t, "tenure", 0)
	hold.Fail(errFlush)
	logs.expect(t, errFlush.Error(), 1)
}

func TestOnlyACheckMakesALossFailAMutex(t *testing.T) {
	nothing := func(context.Context, int64) error { return nil }
	for name, test := range map[string]struct {
		look func(*tenure.Hold)
		want error
	}{
		"Err":             {func(h *tenure.Hold) { _ = h.Err() }, tenure.ErrLost},
		"the context":     {func(h *tenure.Hold) { _ = h.Context().Err() }, tenure.ErrLost},
		"Step":            {func(h *tenure.Hold) { _ = h.Step(context.Background(), 0, nothing) }, tenure.ErrLost},
		"a notification":  {func(h *tenure.Hold) { <-h.Context().Done() }, nil},
		"no check at all": {func(*tenure.Hold) {}, nil},
	} {
		for _, permits := range []int{0, 2} {
			t.Run(name, func(t *testing.T) {
				sidecar := tenuretest.New(t)
				hold := acquire(t, tenure.Lock{Name: "a", Permits: permits})
				expectError(t, hold.Err(), nil)
				sidecar.Drain("a")
				test.look(hold)
				expectError(t, hold.Release(), test.want)
			})
		}
	}
}

// The work outlasts several leases after Fail. Its lock must remain valid, and its run must be recorded as failed.
func TestSidecarGivesAFailedJobTheDrainTimeout(t *testing.T) {
	lock := tenure.Lock{URL: realSidecar(t), Name: "failing", Due: time.Now(), RetryFailed: true}
	_, err := lock.TryRun(contextFor(t, patience), func(_ context.Context, hold *tenure.Hold) error {
		hold.Fail(errStore)
		time.Sleep(7 * time.Second)
		if left := time.Until(hold.Deadline()); left <= 0 {
			t.Errorf("the deadline passed %v ago", -left)
		}
		return nil
	})
	expectError(t, err, errStore)

	if hasRun, err := lock.TryRun(contextFor(t, patience), succeed); !hasRun || err != nil {
		t.Fatalf("the retry returned %v and %v", hasRun, err)
	}
}

func TestInterruptedTryRunFailsIfItsFunctionHasLooked(t *testing.T) {
	for name, test := range map[string]struct {
		look  func(context.Context, *tenure.Hold)
		fails bool
	}{
		"a check":           {func(_ context.Context, hold *tenure.Hold) { _ = hold.Err() }, true},
		"the context's Err": {func(ctx context.Context, _ *tenure.Hold) { _ = ctx.Err() }, true},
		"Done":              {func(ctx context.Context, _ *tenure.Hold) { <-ctx.Done() }, true},
		"a derived context": {func(ctx context.Context, _ *tenure.Hold) {
			derived, cancel := context.WithCancel(ctx)
			defer cancel()
			<-derived.Done()
		}, true},
		"only the token": {func(_ context.Context, hold *tenure.Hold) { _ = hold.Token() }, false},
	} {
		for _, isCancelled := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, cancelled: %t", name, isCancelled), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					sidecar := tenuretest.New(t)
					ctx, cancel := context.WithCancel(context.Background())
					defer cancel()

					lock := tenure.Lock{Name: "a"}
					hasRun, err := lock.TryRun(ctx, func(ctx context.Context, hold *tenure.Hold) error {
						if isCancelled {
							cancel()
						} else {
							sidecar.Drain("a")
						}
						synctest.Wait()
						test.look(ctx, hold)
						return nil
					})

					isLost, isCancellation := errors.Is(err, tenure.ErrLost), errors.Is(err, context.Canceled)
					if !hasRun || (err != nil) != test.fails || isLost != test.fails || isCancellation != (test.fails && isCancelled) {
						t.Errorf("TryRun returned %t and %v", hasRun, err)
					}
				})
			})
		}
	}
}
