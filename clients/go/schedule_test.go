package tenure_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
)

var (
	daily    = tenure.Schedule{Cron: "@daily"}
	newYear  = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	errStore = errors.New("rejected by the store")
)

// startSchedule schedules the job "report". The result of Schedule arrives after stop.
func startSchedule(t *testing.T, schedule tenure.Schedule, work tenure.ScheduledWork) (stop func(), result chan error) {
	ctx, stop := context.WithCancel(context.Background())
	t.Cleanup(stop)
	result = make(chan error, 1)
	go func() { result <- (&tenure.Lock{Name: "report"}).Schedule(ctx, schedule, work) }()
	return stop, result
}

func expectRun(t *testing.T, sidecar *tenuretest.Sidecar, due time.Time, want bool, wantErr error) {
	t.Helper()
	if hasRun, err := sidecar.RunSchedule("report", due); hasRun != want || !errors.Is(err, wantErr) {
		t.Fatalf("RunSchedule returned %v and %v, want %v and %v", hasRun, err, want, wantErr)
	}
}

func TestScheduleRepeatsOnlyAFailedOccurrenceWithAttemptsLeft(t *testing.T) {
	sidecar, logs := tenuretest.New(t), captureLogs(t)
	schedule := tenure.Schedule{Cron: "@daily", Attempts: 2}
	startSchedule(t, schedule, func(_ context.Context, _ *tenure.Hold, due time.Time) error {
		if due.Equal(newYear) {
			return errStore
		}
		return nil
	})

	expectRun(t, sidecar, newYear, true, errStore)
	expectRun(t, sidecar, newYear, true, errStore)
	expectRun(t, sidecar, newYear, false, nil)
	logs.expect(t, `job "report" (due at 2026-01-01T00:00:00Z) has failed: rejected by the store`, 2)

	expectRun(t, sidecar, newYear.Add(time.Hour), true, nil)
	expectRun(t, sidecar, newYear.Add(time.Hour), false, nil)
	for range 20 {
		expectRun(t, sidecar, time.Time{}, true, nil)
	}
	sidecar.Deny("report")
	expectRun(t, sidecar, time.Time{}, false, nil)
	logs.expect(t, "WARN", 0)
}

func TestScheduleOutlastsAPanic(t *testing.T) {
	sidecar, logs := tenuretest.New(t), captureLogs(t)
	startSchedule(t, daily, func(context.Context, *tenure.Hold, time.Time) error { panic("bug") })
	for range 2 {
		if hasRun, err := sidecar.RunSchedule("report", time.Time{}); !hasRun || err == nil {
			t.Fatalf("RunSchedule returned %v and %v", hasRun, err)
		}
	}
	logs.expect(t, "panicked: bug stack=", 2)
	expectHeld(t, sidecar)
}

func TestEndOfAScheduleLetsItsRunFinish(t *testing.T) {
	sidecar, logs := tenuretest.New(t), captureLogs(t)
	stops := make(chan func(), 1)
	stop, result := startSchedule(t, daily, func(ctx context.Context, _ *tenure.Hold, _ time.Time) error {
		(<-stops)()
		select {
		case <-ctx.Done():
		case <-time.After(50 * time.Millisecond):
		}
		return ctx.Err()
	})
	stops <- stop

	expectRun(t, sidecar, newYear, true, nil)
	expectError(t, receive(t, result), nil)
	logs.expect(t, "interrupted", 0)
}

func TestScheduledRunThatLosesItsLockIsInterrupted(t *testing.T) {
	sidecar, logs := tenuretest.New(t), captureLogs(t)
	startSchedule(t, daily, func(ctx context.Context, _ *tenure.Hold, _ time.Time) error {
		sidecar.Drain("report")
		<-ctx.Done()
		return errStore
	})
	expectRun(t, sidecar, newYear, true, errStore)
	logs.expect(t, `job "report" was interrupted`, 1)
	logs.expect(t, errStore.Error(), 1)
}

func TestScheduleRejectsTheOptionsOfOtherCalls(t *testing.T) {
	tenuretest.New(t)
	for _, lock := range []tenure.Lock{
		{}, {Name: "a", Period: time.Hour}, {Name: "a", Due: newYear}, {Name: "a", RetryFailed: true}, {Name: "a", Permits: 2},
	} {
		expectError(t, lock.Schedule(contextFor(t, patience), daily, nil), tenure.ErrInvalid)
	}
}

func TestAThousandSchedulesShareAFewConnections(t *testing.T) {
	const count = 1000
	var open, most atomic.Int32
	requests := make(chan struct{}, 2*count)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		most.Store(max(most.Load(), open.Load()))
		requests <- struct{}{}
		fmt.Fprint(w, `{"cursor":"1","waitMs":3600000}`)
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		open.Add(map[http.ConnState]int32{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	server.Start()
	defer server.Close()

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	results := make(chan error)
	for index := range count {
		lock := tenure.Lock{Name: strconv.Itoa(index), URL: server.URL}
		go func() { results <- lock.Schedule(ctx, daily, nil) }()
	}
	for range count {
		receive(t, requests)
	}
	stop()
	for range count {
		expectError(t, receive(t, results), nil)
	}
	// The server notices a closed connection later than the client opens the next.
	if most.Load() > 16 {
		t.Fatalf("%d connections were open at once", most.Load())
	}
}
