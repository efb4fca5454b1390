package tenure_test

import (
	"bytes"
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
)

// logs collects the output of the default logger.
type logs struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func captureLogs(t *testing.T) *logs {
	captured := new(logs)
	log.SetOutput(captured)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	return captured
}

func (l *logs) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logs) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *logs) expect(t *testing.T, text string, count int) {
	t.Helper()
	if got := strings.Count(l.String(), text); got != count {
		t.Fatalf("%q was logged %d times, want %d:\n%s", text, got, count, l)
	}
}

func succeed(context.Context, *tenure.Hold) error { return nil }

func elect(t *testing.T, lock tenure.Lock) *tenure.Election {
	t.Helper()
	election, err := lock.Elect(context.Background(), tenure.Callbacks{})
	expectError(t, err, nil)
	t.Cleanup(func() { _ = election.Close() })
	return election
}

func TestJobOptionsOutsideAJobAreRejected(t *testing.T) {
	tenuretest.New(t)
	ctx := context.Background()
	work := func(context.Context, *tenure.Hold) error {
		t.Error("the work has started")
		return errors.New("the work has started")
	}

	expectError(t, (&tenure.Lock{Name: "a", Period: time.Hour}).Run(ctx, work), tenure.ErrInvalid)
	expectError(t, (&tenure.Lock{Set: "a", Of: 2, Keep: time.Hour}).Run(ctx, work), tenure.ErrInvalid)
	_, err := (&tenure.Lock{Name: "b", Due: time.Now()}).Acquire(ctx)
	expectError(t, err, tenure.ErrInvalid)
	_, err = (&tenure.Lock{RetryFailed: true}).Elect(ctx, tenure.Callbacks{})
	expectError(t, err, tenure.ErrInvalid)
}

func TestSecondElectionForALockIsLogged(t *testing.T) {
	tenuretest.New(t)
	logged := captureLogs(t)
	expectError(t, elect(t, tenure.Lock{}).Close(), nil)
	elect(t, tenure.Lock{})
	elect(t, tenure.Lock{Name: "other"})
	logged.expect(t, "WARN", 0)
	elect(t, tenure.Lock{})
	logged.expect(t, "Elect was called while another Elect or Run in this process is using the default lock", 1)
}

func TestNestedAcquireNamesTheCause(t *testing.T) {
	tenuretest.New(t)
	logged, lock := captureLogs(t), tenure.Lock{Name: "orders/7"}
	hold := acquire(t, lock)
	for text, ctx := range map[string]context.Context{
		"the caller already holds it": hold.Context(), "this process holds it": context.Background(),
	} {
		if _, err := lock.TryAcquire(ctx); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got error %v, want %q", err, text)
		}
	}

	ctx, cancel := context.WithCancel(hold.Context())
	defer cancel()
	go lock.Acquire(ctx)
	const warning = `waiting for the lock "orders/7": the caller already holds it`
	for end := time.Now().Add(patience); !strings.Contains(logged.String(), warning) && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	logged.expect(t, warning, 1)
}

func TestErrorsOfThePackageHaveACommonType(t *testing.T) {
	sidecar := tenuretest.New(t)
	ctx := context.Background()
	lost := acquire(t, tenure.Lock{Name: "a"})
	tooLong := lost.Step(ctx, 1<<63-1, nil)
	sidecar.Revoke("a")
	sidecar.Deny("a")
	_, timedOut := (&tenure.Lock{Name: "a"}).TryAcquire(ctx)
	_, invalid := tenure.Acquire(ctx, "")
	badAddress := (&tenure.Lock{URL: "https://localhost"}).Run(ctx, succeed)
	var base tenure.Error
	for i, err := range []error{
		tooLong, timedOut, invalid, badAddress, context.Cause(lost.Context()), lost.Release(),
		tenure.ErrRunning, tenure.ErrUnknown,
	} {
		if !errors.As(err, &base) {
			t.Errorf("error %d is not a tenure.Error: %v", i, err)
		}
	}
	err := tenure.Run(ctx, func(context.Context, *tenure.Hold) error { return os.ErrClosed })
	if errors.As(err, &base) {
		t.Errorf("the error of the work is a tenure.Error: %v", err)
	}
}
