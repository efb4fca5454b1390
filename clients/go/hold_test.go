package tenure

import (
	"context"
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
