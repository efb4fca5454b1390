package backend

// This file has the parameters of the rule for pauses, which package tenure applies in pause.go.

import (
	"math"
	"time"
)

const (
	// MaxResponseWait is the longest wait for the sidecar after a pause.
	MaxResponseWait = time.Second
	maxBeatInterval = 250 * time.Millisecond
	unlimited       = time.Duration(math.MaxInt64)
)

// Fraction derives one duration from another.
type Fraction struct {
	Divisor, Min, Max time.Duration
}

// Of returns whole divided by Divisor, but at least Min and at most Max.
func (f Fraction) Of(whole time.Duration) time.Duration {
	return min(max(whole/f.Divisor, f.Min), f.Max)
}

func fixed(duration time.Duration) Fraction { return Fraction{1, duration, duration} }

// PauseRule determines what counts as a pause of this process, and how long a hold then waits for a renewal.
type PauseRule struct {
	// Interval is the time between two beats, and a beat that is later than Threshold indicates a pause. Both are
	// fractions of the usable lease.
	Interval, Threshold Fraction
	// Wait is the sidecar's time to respond after a pause, as a fraction of the time until the deadline.
	Wait Fraction
	// Postponement limits all waits for one renewal together, as a fraction of the time until the deadline at their start.
	Postponement Fraction
	// AfterDeadline is the sidecar's time to respond after a pause beyond the deadline, and then the work's time to stop.
	AfterDeadline time.Duration
	// SpendsStopTime is true if the work must be over at the same time as without the wait. Only a renewal that
	// provides time for work then ends the wait, and the loss is a PostponedLoss.
	SpendsStopTime bool
}

// LibraryRule is for work in this process, whose checks block during the wait.
var LibraryRule = &PauseRule{
	// The interval bounds the error in the length of a pause, but each beat wakes several threads. A renewal counts as
	// a beat, and at the default heartbeat interval only one more falls between two renewals.
	Interval:  Fraction{Divisor: 7, Min: 25 * time.Millisecond, Max: maxBeatInterval},
	Threshold: fixed(100 * time.Millisecond),
	// The minimum allows for a round trip to a sidecar on a busy node.
	Wait:          Fraction{Divisor: 2, Min: 250 * time.Millisecond, Max: MaxResponseWait},
	Postponement:  fixed(MaxResponseWait),
	AfterDeadline: MaxResponseWait,
}

// SupervisorRule is for a child process, which keeps working during the wait.
var SupervisorRule = &PauseRule{
	// The beats are further apart than the renewals, so the timer fires only when those fail.
	Interval: Fraction{Divisor: 3, Min: 25 * time.Millisecond, Max: unlimited},
	// A CPU limit delays a process by one or two periods of 100 ms. That explains no missing renewal, and must not
	// cost the program any of its time to stop.
	Threshold: Fraction{Divisor: 8, Min: 250 * time.Millisecond, Max: unlimited},
	// The program is killed after half of the time until the deadline, so the wait must end well before that.
	Wait: Fraction{Divisor: 3, Max: MaxResponseWait},
	// A renewal takes no longer under a long stop time, so the program keeps most of such a time.
	Postponement:   Fraction{Divisor: 3, Max: 300 * time.Millisecond},
	SpendsStopTime: true,
}

// RuleOf returns the rule for the holds of a backend, which is LibraryRule unless the backend names another.
func RuleOf(source Backend) *PauseRule {
	if source, ok := source.(interface{ PauseRule() *PauseRule }); ok {
		return source.PauseRule()
	}
	return LibraryRule
}
