package tenure

import (
	"context"
	"strings"
	"testing"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

// A degraded group renews a grant with much less than the announced lease.
func holdWithShortRenewals(stopTime time.Duration) *Hold {
	hold := &Hold{configuredStopTime: stopTime}
	event := backend.Event{Kind: backend.Granted, SentAt: time.Now(), Remaining: time.Second, Lease: 4 * time.Minute}
	hold.apply(event)
	event.Kind, event.SentAt = backend.Renewed, event.SentAt.Add(2*time.Second)
	hold.apply(event)
	return hold
}

func TestDefaultStopTimeWaitsForALongerRenewal(t *testing.T) {
	hasStarted, err := holdWithShortRenewals(0).tryStart(context.Background(), nil, holdOptions{})
	if hasStarted || err != nil {
		t.Fatalf("tryStart = %v, %v; want false, nil", hasStarted, err)
	}
}

func TestConfiguredStopTimeMustFitIntoTheAnnouncedLease(t *testing.T) {
	hasStarted, err := holdWithShortRenewals(time.Minute).tryStart(context.Background(), nil, holdOptions{})
	if hasStarted || err != nil {
		t.Fatalf("tryStart = %v, %v; want false, nil", hasStarted, err)
	}
	if _, err := holdWithShortRenewals(2*time.Minute).tryStart(context.Background(), nil, holdOptions{}); err == nil {
		t.Fatal("tryStart returned no error for a stop time of half the announced lease")
	}
}

func TestShortGrantsAreNamedAsTheCauseOfAWait(t *testing.T) {
	if got := holdWithShortRenewals(time.Minute).explainUnusable(); !strings.Contains(got, "granted at most 1.0 s") {
		t.Errorf("got %q", got)
	}
	if got := holdWithShortRenewals(time.Millisecond).explainUnusable(); strings.Contains(got, "granted") {
		t.Errorf("got %q", got)
	}
}

func TestTheFenceDoesNotFailAMutexThatItAdmits(t *testing.T) {
	hold := new(Hold)
	hold.apply(backend.Event{Kind: backend.Granted, SentAt: time.Now(), Remaining: time.Hour, Lease: time.Hour})
	if hasStarted, err := hold.tryStart(context.Background(), nil, holdOptions{}); !hasStarted {
		t.Fatal(err)
	}
	defer hold.finish()
	hold.apply(backend.Event{Kind: backend.Lost, Reason: "draining"})
	if hold.hasEnded() || hold.hasReportedLoss.Load() {
		t.Fatal("the fence has rejected the hold, or counted as a check")
	}
}
