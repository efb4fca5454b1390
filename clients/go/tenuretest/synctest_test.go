package tenuretest_test

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
)

const year = 365 * 24 * time.Hour

func TestTimeoutAndPeriodFollowTheClockOfABubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tenuretest.New(t).Deny("busy")
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if _, err := tenure.Acquire(ctx, "busy"); !errors.Is(err, tenure.ErrTimeout) {
			t.Fatalf("got error %v, want a timeout", err)
		}
		report := tenure.Lock{Name: "report", Period: time.Hour}
		for i, want := range []bool{true, false, true, false} {
			ran, err := report.TryRun(t.Context(), func(context.Context, *tenure.Hold) error { return nil })
			if ran != want || err != nil {
				t.Fatalf("call %d returned %v and %v, want %v", i, ran, err, want)
			}
			time.Sleep(30 * time.Minute)
		}
	})
}

func TestHoldSurvivesAYearInABubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tenuretest.New(t)
		election, err := tenure.Elect(t.Context(), tenure.Callbacks{OnRevoked: func() {
			if t.Context().Err() == nil {
				t.Error("the lock was lost")
			}
		}})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(year)
		if !election.IsLeader() {
			t.Error("the election does not lead")
		}
	})
}

func TestReleaseWaitsForASleepingStepInABubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tenuretest.New(t)
		hold, err := tenure.Acquire(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		go hold.Step(t.Context(), 0, func(context.Context, int64) error {
			time.Sleep(time.Hour)
			return nil
		})
		synctest.Wait()
		if err := hold.Release(); err != nil || time.Since(start) != time.Hour {
			t.Fatalf("Release returned %v after %v", err, time.Since(start))
		}
	})
}

func TestLongWaitForAHoldOfThisProcessIsLogged(t *testing.T) {
	var logged strings.Builder
	log.SetOutput(&logged)
	defer log.SetOutput(os.Stderr)
	synctest.Test(t, func(t *testing.T) {
		tenuretest.New(t)
		hold, err := tenure.Acquire(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		defer hold.Release()
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			_, _ = tenure.Acquire(ctx, "a")
			cancel()
		}
	})
	if strings.Count(logged.String(), "locks are not reentrant") != 1 {
		t.Fatalf("want one warning, got %q", logged.String())
	}
}
