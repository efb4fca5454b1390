package backend

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestHeartbeatReportsOnlyMissedBeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		notified := make(chan struct{})
		heartbeat := Heartbeat{OnPause: func() { close(notified) }}
		heartbeat.StartHeartbeat()
		heartbeat.StopHeartbeat()
		time.Sleep(time.Second)
		heartbeat.StartHeartbeat()
		defer heartbeat.StopHeartbeat()
		time.Sleep(time.Second)
		synctest.Wait()
		if pause := heartbeat.LastPause(); pause.Length != 0 {
			t.Fatalf("got %v without a pause", pause)
		}
		heartbeat.timer.Stop()
		time.Sleep(time.Second)
		if pause := heartbeat.LastPause(); pause.Length != time.Second || !pause.End.Equal(time.Now()) {
			t.Fatalf("got %v, want a pause of 1 s that has just ended", pause)
		}
		<-notified
	})
}

func TestALaterStallDoesNotConcealALongPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heartbeat, start := Heartbeat{OnPause: func() {}}, time.Now()
		heartbeat.StartHeartbeat()
		defer heartbeat.StopHeartbeat()
		heartbeat.timer.Stop()
		for _, length := range []time.Duration{time.Second, 5 * time.Second, 2 * time.Second} {
			time.Sleep(length)
			heartbeat.LastPause()
		}
		for since, want := range map[time.Duration]time.Duration{0: 5, 7: 2, 9: 0} {
			if got := heartbeat.LongestPauseSince(start.Add(since * time.Second)).Length; got != want*time.Second {
				t.Errorf("got %v since second %d, want %d s", got, since, want)
			}
		}
	})
}

func TestHeartbeatDetectsEveryPauseThatCanReachTheStopTime(t *testing.T) {
	for _, lease := range []time.Duration{245 * time.Millisecond, 409 * time.Millisecond, 1636 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			heartbeat := Heartbeat{OnPause: func() {}}
			heartbeat.SetLease(time.Hour)
			heartbeat.StartHeartbeat()
			defer heartbeat.StopHeartbeat()
			time.Sleep(maxBeatInterval - time.Millisecond)
			heartbeat.SetLease(lease)
			time.Sleep(lease)
			synctest.Wait()
			if pause := heartbeat.LastPause(); pause.Length != 0 {
				t.Fatalf("got %v without a pause, after the lease changed to %v", pause, lease)
			}
			// A response leaves about 70% of the lease until the stop time.
			heartbeat.timer.Stop()
			time.Sleep(lease * 6 / 10)
			if heartbeat.LastPause().Length == 0 {
				t.Errorf("a pause of 60%% of a lease of %v was not detected", lease)
			}
		})
	}
}

func TestSupervisorTellsThrottlingFromAStall(t *testing.T) {
	// These are the usable parts of leases of 2, 5 and 10 s.
	for _, lease := range []time.Duration{1636 * time.Millisecond, 4090 * time.Millisecond, 8181 * time.Millisecond} {
		throttled, stalled := lease/3+200*time.Millisecond, lease/2
		for gap, isPause := range map[time.Duration]bool{throttled: false, stalled: true} {
			synctest.Test(t, func(t *testing.T) {
				heartbeat := Heartbeat{OnPause: func() {}, Rule: SupervisorRule}
				heartbeat.StartHeartbeat()
				defer heartbeat.StopHeartbeat()
				heartbeat.SetLease(lease)
				heartbeat.timer.Stop()
				time.Sleep(gap)
				if got := heartbeat.LastPause().Length > 0; got != isPause {
					t.Errorf("%v between two beats, with a lease of %v: got a pause: %v", gap, lease, got)
				}
			})
		}
	}
}
