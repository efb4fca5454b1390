package sidecar

import (
	"testing"
	"testing/synctest"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

type fixedPause struct {
	backend.PauseDetector
	end time.Time
}

func (p fixedPause) LastPause() backend.Pause { return backend.Pause{End: p.end} }

func TestOnlyARecentPausePostponesATimeout(t *testing.T) {
	for pauseEnd, want := range map[time.Duration]time.Duration{0: 3 * time.Second, 3 * time.Second: 4 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			call := httpCall{timeout: 3 * time.Second, pauses: fixedPause{end: start.Add(pauseEnd)}}
			ctx, cancel := call.withTimeout(t.Context())
			defer cancel()
			<-ctx.Done()
			if got := time.Since(start); got != want {
				t.Errorf("timed out after %v, want %v", got, want)
			}
		})
	}
}
