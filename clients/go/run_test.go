package tenure_test

import (
	"context"
	"testing"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
)

func TestPanicReleasesTheLockAndReachesTheCaller(t *testing.T) {
	work := func(context.Context, *tenure.Hold) error { panic("bug") }
	ctx := context.Background()
	for name, call := range map[string]func(){
		"Run":    func() { _ = tenure.Run(ctx, work) },
		"share":  func() { _ = (&tenure.Lock{Set: "orders", Of: 2}).Run(ctx, work) },
		"TryRun": func() { _, _ = (&tenure.Lock{Name: "job"}).TryRun(ctx, work) },
	} {
		t.Run(name, func(t *testing.T) {
			sidecar := tenuretest.New(t)
			defer func() {
				if value := recover(); value != "bug" {
					t.Fatalf("recovered %v", value)
				}
				expectHeld(t, sidecar)
			}()
			call()
		})
	}
}

func TestRunStartsAgainWithANewToken(t *testing.T) {
	sidecar := tenuretest.New(t)
	var tokens []int64
	err := tenure.Run(contextFor(t, patience), func(ctx context.Context, hold *tenure.Hold) error {
		if tokens = append(tokens, hold.Token()); len(tokens) == 1 {
			sidecar.Revoke(tenuretest.DefaultLock)
			<-ctx.Done()
		}
		return ctx.Err()
	})
	if err != nil || len(tokens) != 2 || tokens[1] <= tokens[0] {
		t.Fatalf("got tokens %v and error %v", tokens, err)
	}
}

func TestShareRunsEveryPartition(t *testing.T) {
	sidecar := tenuretest.New(t)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	started, result := make(chan struct{}, 2), make(chan error)
	go func() {
		result <- (&tenure.Lock{Set: "orders", Of: 2}).Run(ctx, func(ctx context.Context, _ *tenure.Hold) error {
			started <- struct{}{}
			<-ctx.Done()
			return nil
		})
	}()
	receive(t, started)
	receive(t, started)
	expectHeld(t, sidecar, "orders/0", "orders/1")
	cancel()
	expectError(t, receive(t, result), nil)
	expectHeld(t, sidecar)
}

func TestTryRunRunsEachOccurrenceOnce(t *testing.T) {
	tenuretest.New(t)
	due := time.Now()
	for i, test := range []struct {
		lock tenure.Lock
		want bool
	}{
		{tenure.Lock{Name: "due", Due: due}, true},
		{tenure.Lock{Name: "due", Due: due}, false},
		{tenure.Lock{Name: "due", Due: due.Add(time.Second)}, true},
		{tenure.Lock{Name: "kept", Keep: 23 * time.Hour}, true},
		{tenure.Lock{Name: "kept", Keep: 23 * time.Hour}, false},
		{tenure.Lock{Name: "not kept", Keep: -1}, true},
		{tenure.Lock{Name: "not kept", Keep: -1}, true},
	} {
		ran, err := test.lock.TryRun(context.Background(), func(context.Context, *tenure.Hold) error { return nil })
		if ran != test.want || err != nil {
			t.Errorf("call %d returned %v and %v, want %v", i, ran, err, test.want)
		}
	}
}

func TestDueTimeToleratesAnEarlyCall(t *testing.T) {
	for _, test := range []struct{ calledAtMs, periodMs, wantMs int64 }{
		{3_594_999, 3_600_000, 0}, {3_595_000, 3_600_000, 3_600_000}, {6_299, 7_000, 0}, {6_300, 7_000, 7_000},
	} {
		got := tenure.DueTime(time.UnixMilli(test.calledAtMs), time.Duration(test.periodMs)*time.Millisecond)
		if got.UnixMilli() != test.wantMs {
			t.Errorf("%+v: got %d", test, got.UnixMilli())
		}
	}
}

func TestElectionCallbacksAlternateEvenAfterAPanic(t *testing.T) {
	sidecar := tenuretest.New(t)
	events := make(chan string, 16)
	expect := func(want string) {
		t.Helper()
		if got := receive(t, events); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	terms := 0
	election, err := tenure.Elect(context.Background(), tenure.Callbacks{
		OnElected: func(*tenure.Hold) {
			events <- "elected"
			if terms++; terms == 1 {
				panic("bug")
			}
		},
		OnRevoked: func() {
			if sidecar.IsHeld(tenuretest.DefaultLock) {
				events <- "revoked before the release"
			} else {
				events <- "revoked"
			}
		},
	})
	expectError(t, err, nil)
	expect("elected")
	expect("revoked before the release")
	expect("elected")
	if !election.IsLeader() {
		t.Fatal("IsLeader is false during a term")
	}
	sidecar.Deny(tenuretest.DefaultLock)
	sidecar.Revoke(tenuretest.DefaultLock)
	if election.IsLeader() {
		t.Fatal("IsLeader is true after a loss")
	}
	expect("revoked")
	sidecar.Grant(tenuretest.DefaultLock)
	expect("elected")
	expectError(t, election.Close(), nil)
	expect("revoked before the release")
	expectHeld(t, sidecar)
}
