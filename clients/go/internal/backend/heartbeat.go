package backend

// This file detects pauses of the process.

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// defaultBeatInterval applies until the lease is known.
const defaultBeatInterval = 100 * time.Millisecond

// Pause is a period in which this process did not run.
type Pause struct {
	End    time.Time
	Length time.Duration
}

// PauseDetector is implemented by a Backend whose locks depend on timely renewal, by embedding a Heartbeat. The test
// fake has none, because its beats would slow down the clock of testing/synctest.
type PauseDetector interface {
	StartHeartbeat()
	StopHeartbeat()
	LastPause() Pause
	LongestPauseSince(time.Time) Pause
}

// Heartbeat detects pauses for all holds of a backend. It uses one timer and no goroutine, and only while it has users.
type Heartbeat struct {
	// OnPause is called in its own goroutine after each pause.
	OnPause func()
	// Rule is nil for LibraryRule.
	Rule *PauseRule

	mu    sync.Mutex
	users int
	timer *time.Timer
	// lease is zero until SetLease is called.
	lease time.Duration
	// seenAt is the latest time at which the process is known to have run.
	seenAt time.Time
	last   Pause
	// longest contains the pauses that no later one is as long as, so the first is the longest.
	longest []Pause
}

// PauseRule returns the rule for this detector and its holds.
func (h *Heartbeat) PauseRule() *PauseRule { return cmp.Or(h.Rule, LibraryRule) }

// StartHeartbeat adds a user, which must call StopHeartbeat.
func (h *Heartbeat) StartHeartbeat() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.users++; h.users == 1 {
		h.seenAt, h.last, h.timer = time.Now(), Pause{}, time.AfterFunc(h.interval(), h.beat)
	}
}

// StopHeartbeat removes a user.
func (h *Heartbeat) StopHeartbeat() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.users--; h.users == 0 {
		h.timer.Stop()
	}
}

// SetLease fits the interval to the usable lease of the default lock, which is the shortest of all locks. A pause that
// is too short to be detected must also be too short to reach the stop time. The call counts as a beat.
func (h *Heartbeat) SetLease(lease time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.users > 0 {
		h.observe()
		// After Reset, the runtime would still wake its threads at the time for which the timer was set before.
		h.timer.Stop()
		h.timer = time.AfterFunc(h.PauseRule().Interval.Of(lease), h.beat)
	}
	h.lease = lease
}

// LastPause returns the latest pause, or the zero value. Goroutines resume in any order, so it also detects a pause
// that the timer has not observed yet.
func (h *Heartbeat) LastPause() Pause {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.users > 0 {
		h.observe()
	}
	return h.last
}

// LongestPauseSince returns the longest pause that ended after the given time, or the zero value.
func (h *Heartbeat) LongestPauseSince(since time.Time) Pause {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.users > 0 {
		h.observe()
	}
	for _, pause := range h.longest {
		if pause.End.After(since) {
			return pause
		}
	}
	return Pause{}
}

func (h *Heartbeat) beat() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.users > 0 {
		h.observe()
		h.timer.Reset(h.interval())
	}
}

func (h *Heartbeat) interval() time.Duration {
	if h.lease == 0 {
		return defaultBeatInterval
	}
	return h.PauseRule().Interval.Of(h.lease)
}

func (h *Heartbeat) observe() {
	now := time.Now()
	if gap := now.Sub(h.seenAt); gap > h.interval()+h.PauseRule().Threshold.Of(h.lease) {
		h.last = Pause{End: now, Length: gap}
		h.longest = append(slices.DeleteFunc(h.longest, func(p Pause) bool { return p.Length <= gap }), h.last)
		go h.OnPause()
	}
	h.seenAt = now
}
