package tenure_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
)

const patience = time.Minute

func receive[T any](t *testing.T, channel <-chan T) T {
	t.Helper()
	select {
	case value := <-channel:
		return value
	case <-time.After(patience):
		t.Fatal("timed out waiting for a value")
		panic("unreachable")
	}
}

func contextFor(t *testing.T, timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func acquire(t *testing.T, lock tenure.Lock) *tenure.Hold {
	t.Helper()
	hold, err := lock.Acquire(contextFor(t, patience))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = hold.Release() })
	return hold
}

func expectError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got error %v, want %v", got, want)
	}
}

func expectHeld(t *testing.T, sidecar *tenuretest.Sidecar, want ...string) {
	t.Helper()
	if got := sidecar.Held(); !slices.Equal(got, want) {
		t.Fatalf("held locks are %q, want %q", got, want)
	}
}

func TestAcquireExcludesUntilRelease(t *testing.T) {
	sidecar := tenuretest.New(t)
	lock := tenure.Lock{Name: "orders/7"}
	first := acquire(t, lock)
	_, err := lock.TryAcquire(context.Background())
	expectError(t, err, tenure.ErrTimeout)
	expectError(t, first.Release(), nil)
	expectHeld(t, sidecar)

	second := acquire(t, lock)
	if second.Token() <= first.Token() {
		t.Fatalf("token %d does not exceed %d", second.Token(), first.Token())
	}
	expectError(t, first.Release(), nil)
	expectHeld(t, sidecar, "orders/7")
}

func TestTimeoutNamesTheHolderAndLeavesTheQueue(t *testing.T) {
	sidecar := tenuretest.New(t)
	sidecar.Deny("orders/7")
	_, err := tenure.Acquire(contextFor(t, 500*time.Millisecond), "orders/7")
	expectError(t, err, tenure.ErrTimeout)
	expectError(t, err, context.DeadlineExceeded)
	if text := err.Error(); !strings.Contains(text, "orders/7") || !strings.Contains(text, "other-pod") {
		t.Fatalf("the error does not name the lock and its holder: %v", err)
	}
	sidecar.Grant("orders/7")
	expectHeld(t, sidecar)
}

func TestContextLimitsOnlyTheWait(t *testing.T) {
	tenuretest.New(t)
	ctx, cancel := context.WithCancel(context.Background())
	hold, err := tenure.Acquire(ctx, "a")
	cancel()
	expectError(t, err, nil)
	expectError(t, hold.Context().Err(), nil)
	expectError(t, hold.Release(), nil)
	if _, err = tenure.Acquire(ctx, "a"); err != context.Canceled {
		t.Fatalf("got error %v, want the context's error", err)
	}
}

func TestRevokedHoldIsLost(t *testing.T) {
	sidecar := tenuretest.New(t)
	hold := acquire(t, tenure.Lock{Name: "a"})
	sidecar.Revoke("a")
	expectError(t, context.Cause(hold.Context()), tenure.ErrLost)
	err := hold.Step(context.Background(), 0, func(context.Context, int64) error { return nil })
	expectError(t, err, tenure.ErrLost)
	expectError(t, hold.Release(), tenure.ErrLost)
}

func TestReleaseWaitsForSteps(t *testing.T) {
	sidecar := tenuretest.New(t)
	hold := acquire(t, tenure.Lock{Name: "a"})
	started, wasHeld := make(chan struct{}), make(chan bool, 1)
	go hold.Step(hold.Context(), 0, func(context.Context, int64) error {
		close(started)
		<-hold.Context().Done()
		time.Sleep(50 * time.Millisecond)
		wasHeld <- sidecar.IsHeld("a")
		return nil
	})
	receive(t, started)
	expectError(t, hold.Release(), nil)
	if !receive(t, wasHeld) {
		t.Fatal("the lock was released during a step")
	}
}

func TestSemaphoreUsesOneSlotPerHolder(t *testing.T) {
	sidecar := tenuretest.New(t)
	lock := tenure.Lock{Name: "exports", Permits: 2}
	first := acquire(t, lock)
	expectHeld(t, sidecar, "exports/0")
	acquire(t, lock)
	_, err := lock.TryAcquire(context.Background())
	expectError(t, err, tenure.ErrTimeout)
	expectError(t, first.Release(), nil)
	expectHeld(t, sidecar, "exports/1")
}

func TestMaxHoldFreesTheLockOfAStuckHolder(t *testing.T) {
	tenuretest.New(t)
	stuck := acquire(t, tenure.Lock{Name: "a", MaxHold: 10 * time.Millisecond})
	acquire(t, tenure.Lock{Name: "a"})
	expectError(t, stuck.Release(), tenure.ErrLost)
}

func TestInvalidLocksFailImmediately(t *testing.T) {
	tenuretest.New(t)
	for _, lock := range []tenure.Lock{
		{}, {Name: "a\tb"}, {Name: "a\u0085"}, {Name: "\xff"}, {Name: strings.Repeat("é", 65)},
		{Name: "a", Permits: 65}, {Name: strings.Repeat("a", 127), Permits: 2}, {Name: "a", MaxHold: -1},
	} {
		_, err := lock.Acquire(context.Background())
		expectError(t, err, tenure.ErrInvalid)
	}
}
