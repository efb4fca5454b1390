package tenure_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
)

func TestOnlyAFailedRunIsRetried(t *testing.T) {
	tenuretest.New(t)
	testRetries(t, "")
}

func TestSidecarRetriesOnlyAFailedRun(t *testing.T) { testRetries(t, realSidecar(t)) }

func testRetries(t *testing.T, url string) {
	failure := errors.New("failed")
	for name, test := range map[string]struct {
		work      func(cancel func()) error
		isRetried bool
		level     string
	}{
		"success":        {func(func()) error { return nil }, false, "INFO"},
		"error":          {func(func()) error { return failure }, true, "WARN"},
		"panic":          {func(func()) error { panic("bug") }, true, "WARN"},
		"goroutine exit": {func(func()) error { runtime.Goexit(); return nil }, true, "WARN"},
		"early return":   {func(cancel func()) error { cancel(); return nil }, false, "WARN"},
		"cancellation":   {func(cancel func()) error { cancel(); return failure }, false, "WARN"},
	} {
		t.Run(name, func(t *testing.T) {
			logged, lock := captureLogs(t), tenure.Lock{URL: url, Name: "retries/" + name, Due: time.Now()}
			expectRun := func(want bool) {
				t.Helper()
				if ran, err := lock.TryRun(context.Background(), succeed); ran != want || err != nil {
					t.Fatalf("TryRun = %v, %v; want %v, nil", ran, err, want)
				}
			}
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				ctx, cancel := context.WithCancel(context.Background())
				defer cancel()
				defer func() { _ = recover() }()
				_, _ = lock.TryRun(ctx, func(context.Context, *tenure.Hold) error { return test.work(cancel) })
			}()
			receive(t, ended)
			expectRun(false)
			logged.expect(t, test.level+` tenure: skipped job "`+lock.Name+`": `, 1)
			lock.RetryFailed = true
			expectRun(test.isRetried)
			expectRun(false)
		})
	}
}

func TestForgottenOccurrenceIsUnknown(t *testing.T) {
	tenuretest.New(t)
	now := time.Now()
	for i := range 9 {
		lock := tenure.Lock{Name: "a", Due: now.Add(time.Duration(i) * time.Second)}
		_, err := lock.TryRun(context.Background(), succeed)
		expectError(t, err, nil)
	}
	_, err := (&tenure.Lock{Name: "a", Due: now.Add(-time.Second)}).TryRun(context.Background(), succeed)
	expectError(t, err, tenure.ErrUnknown)
}
