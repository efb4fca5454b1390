package controller

import (
	"testing"
	"testing/synctest"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// client-go releases exactly if the record names this process, whether it stops gracefully or has given up.
func TestOnlyARecentRenewalAllowsARelease(t *testing.T) {
	const patience = 600 * time.Millisecond
	for pause, want := range map[time.Duration]bool{0: true, patience - 1: true, patience: false} {
		synctest.Test(t, func(t *testing.T) {
			tenuretest.New(t)
			l := newLock(t.Context(), new(tenure.Lock), 0, patience, nil)
			defer l.release()
			if _, _, err := l.Get(t.Context()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if err := l.Update(t.Context(), resourcelock.LeaderElectionRecord{HolderIdentity: l.Identity()}); err != nil {
				t.Fatal(err)
			}

			time.Sleep(pause)
			record, _, err := l.Get(t.Context())
			if err != nil || (record.HolderIdentity == l.Identity()) != want {
				t.Errorf("after %v, Get returned %+v and %v", pause, record, err)
			}
		})
	}
}
