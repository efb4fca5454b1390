package tenure

// These tests run the rule for pauses in virtual time.

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

const (
	ms        = time.Millisecond
	pausedURL = "http://paused.invalid:4040"
	// The default stop time is reached after 1500 ms.
	testLease = 2000 * ms
)

// pausedBackend grants one request, and renews it only when the test does.
type pausedBackend struct {
	backend.Backend
	backend.Ticket
	request backend.Request
	outcome backend.Outcome
	logged  strings.Builder
	// rule can be replaced before the first request.
	rule *backend.PauseRule

	mu            sync.Mutex
	last, longest backend.Pause
}

func (b *pausedBackend) StartHeartbeat() {}
func (b *pausedBackend) StopHeartbeat()  {}
func (b *pausedBackend) Renew()          {}

func (b *pausedBackend) PauseRule() *backend.PauseRule { return b.rule }

func (b *pausedBackend) Close(outcome backend.Outcome, _ backend.Delivery) { b.outcome = outcome }

func (b *pausedBackend) LastPause() backend.Pause {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last
}

func (b *pausedBackend) LongestPauseSince(since time.Time) backend.Pause {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.longest.End.After(since) {
		return b.longest
	}
	return backend.Pause{}
}

func (b *pausedBackend) Submit(request backend.Request) backend.Ticket {
	b.request = request
	b.send(backend.Granted)
	return b
}

func (b *pausedBackend) send(kind backend.Kind) {
	grant := backend.Grant{Name: b.request.Name, Token: 7}
	b.request.Notify(backend.Event{Kind: kind, Grant: grant, SentAt: time.Now(), Remaining: testLease, Lease: testLease})
}

func (b *pausedBackend) sendSoon(kind backend.Kind) { time.AfterFunc(200*ms, func() { b.send(kind) }) }

// pause lets time pass while the hold's timer cannot fire.
func (b *pausedBackend) pause(hold *Hold, length time.Duration) {
	synctest.Wait()
	hold.timer.Stop()
	time.Sleep(length)
	b.mu.Lock()
	b.last = backend.Pause{End: time.Now(), Length: length}
	if length >= b.longest.Length {
		b.longest = b.last
	}
	b.mu.Unlock()
	hold.timer.Reset(0)
}

func withPauses(t *testing.T, test func(*testing.T, *pausedBackend)) {
	synctest.Test(t, func(t *testing.T) {
		b := &pausedBackend{rule: backend.LibraryRule}
		backend.Fakes.Store(pausedURL, b)
		defer backend.Fakes.Delete(pausedURL)
		log.SetOutput(&b.logged)
		defer log.SetOutput(os.Stderr)
		test(t, b)
	})
}

func acquirePaused(t *testing.T, lock Lock) *Hold {
	lock.URL, lock.Name = pausedURL, "a"
	hold, err := lock.Acquire(t.Context())
	expectEqual(t, "Acquire", err, nil)
	t.Cleanup(func() { _ = hold.Release() })
	return hold
}

func expectEqual[T comparable](t *testing.T, subject string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", subject, got, want)
	}
}

var checks = map[string]func(*Hold) error{
	"Err":         (*Hold).Err,
	"Context.Err": func(h *Hold) error { return h.Context().Err() },
	"Step": func(h *Hold) error {
		return h.Step(h.Context(), 0, func(context.Context, int64) error { return nil })
	},
}

func TestCheckWaitsForTheOutcomeOfAPause(t *testing.T) {
	for name, check := range checks {
		for _, length := range []time.Duration{1500 * ms, 1505 * ms, 1990 * ms, 6000 * ms} {
			for _, response := range []backend.Kind{backend.Renewed, backend.Lost} {
				withPauses(t, func(t *testing.T, b *pausedBackend) {
					hold, start := acquirePaused(t, Lock{}), time.Now()
					b.pause(hold, length)
					b.sendSoon(response)
					expectEqual(t, name+" failed", check(hold) != nil, response == backend.Lost)
					expectEqual(t, name+" returned", time.Since(start), length+200*ms)
					expectEqual(t, "cancelled", hold.ctx.Err() != nil, response == backend.Lost)
				})
			}
		}
	}
}

func TestTimeOfALossWithoutAResponse(t *testing.T) {
	type pauses = []time.Duration
	for name, test := range map[string]struct {
		pauses           pauses
		stopTime, lostAt time.Duration
		warnings         int
	}{
		"no pause":             {nil, 0, 1500 * ms, 0},
		"early pause":          {pauses{500 * ms}, 0, 1500 * ms, 0},
		"before the stop time": {pauses{1400 * ms}, 0, 1700 * ms, 0},
		"long stop time":       {pauses{1200 * ms}, 900 * ms, 1600 * ms, 0},
		"before the deadline":  {pauses{1900 * ms}, 0, 2150 * ms, 0},
		"further pause":        {pauses{1500 * ms, 200 * ms}, 0, 1950 * ms, 0},
		"after the deadline":   {pauses{6000 * ms}, 0, 7000 * ms, 1},
		"limit of the wait":    {pauses{6000 * ms, 300 * ms, 300 * ms}, 0, 7000 * ms, 1},
	} {
		withPauses(t, func(t *testing.T, b *pausedBackend) {
			hold, start := acquirePaused(t, Lock{StopTime: test.stopTime}), time.Now()
			for _, length := range test.pauses {
				b.pause(hold, length)
			}
			<-hold.Context().Done()
			expectEqual(t, name, time.Since(start), test.lostAt)
			expectEqual(t, name, errors.Is(hold.Err(), ErrLost), true)
			const warning = `the lock "a" was lost after this process was paused or blocked for 6.0 s. ` +
				"No renewal arrived in time."
			expectEqual(t, name, strings.Count(b.logged.String(), warning), test.warnings)
			expectEqual(t, name, strings.Count(b.logged.String(), "WARN"), test.warnings)
		})
	}
}

func TestSupervisorKeepsAHoldThatIsRenewedAfterAPause(t *testing.T) {
	withPauses(t, func(t *testing.T, b *pausedBackend) {
		b.rule = backend.SupervisorRule
		hold := acquirePaused(t, Lock{})
		for range 2 {
			b.pause(hold, 1700*ms)
			time.Sleep(90 * ms)
			b.send(backend.Renewed)
			expectEqual(t, "loss", hold.Err(), nil)
		}

		renewedAt := time.Now()
		<-hold.Context().Done()
		expectEqual(t, "later loss", time.Since(renewedAt), 1500*ms)
		expectEqual(t, "its cause", context.Cause(hold.Context()), errNotRenewed)
	})
}

func TestSupervisorWaitsForAThirdOfTheTimeLeft(t *testing.T) {
	type pauses = []time.Duration
	for name, test := range map[string]struct {
		pauses                  pauses
		stopTime, since, lostAt time.Duration
	}{
		"no pause":             {nil, 0, 0, 1500 * ms},
		"early pause":          {pauses{1100 * ms}, 0, 0, 1500 * ms},
		"before the stop time": {pauses{1400 * ms}, 0, 1500 * ms, 1600 * ms},
		"after the stop time":  {pauses{1700 * ms}, 0, 1700 * ms, 1800 * ms},
		"long stop time":       {pauses{1010 * ms}, 990 * ms, 1010 * ms, 1310 * ms},
		"further pause":        {pauses{1700 * ms, 60 * ms}, 0, 1700 * ms, 1800 * ms},
		"at the deadline":      {pauses{2000 * ms}, 0, 2000 * ms, 2000 * ms},
		"after the deadline":   {pauses{6000 * ms}, 0, 6000 * ms, 6000 * ms},
	} {
		withPauses(t, func(t *testing.T, b *pausedBackend) {
			b.rule = backend.SupervisorRule
			hold, start := acquirePaused(t, Lock{StopTime: test.stopTime}), time.Now()
			for _, length := range test.pauses {
				b.pause(hold, length)
			}
			<-hold.Context().Done()
			expectEqual(t, name, time.Since(start), test.lostAt)
			cause := context.Cause(hold.Context())
			expectEqual(t, name, backend.CauseOf(cause), backend.NotRenewed)
			postponed, isPostponed := errors.AsType[backend.PostponedLoss](cause)
			expectEqual(t, name, isPostponed && postponed.Since.Sub(start) == test.since, test.since > 0)
			expectEqual(t, name, b.logged.String(), "")
		})
	}
}

func TestSlightlyLaterDeadlineDoesNotRestartASupervisorsWait(t *testing.T) {
	withPauses(t, func(t *testing.T, b *pausedBackend) {
		b.rule = backend.SupervisorRule
		hold, start := acquirePaused(t, Lock{}), time.Now()
		b.pause(hold, 1700*ms)
		time.Sleep(80 * ms)
		b.request.Notify(backend.Event{
			Kind: backend.Renewed, Grant: hold.grant, SentAt: start, Remaining: testLease + 3*ms, Lease: testLease,
		})
		<-hold.Context().Done()
		postponed, _ := errors.AsType[backend.PostponedLoss](context.Cause(hold.Context()))
		expectEqual(t, "start of the wait", postponed.Since.Sub(start), 1700*ms)
	})
}

func TestCheckFollowsTheMaximumHoldTime(t *testing.T) {
	for name, check := range checks {
		withPauses(t, func(t *testing.T, _ *pausedBackend) {
			hold := acquirePaused(t, Lock{MaxHold: 50 * ms})
			hold.maxHoldTimer.Stop()
			time.Sleep(50 * ms)
			expectEqual(t, name+" failed", check(hold) != nil, true)
		})
	}
}

func TestWorkThatEndsAfterAPauseIsJudgedByTheRenewal(t *testing.T) {
	outcomes := map[backend.Kind]backend.Outcome{backend.Renewed: backend.Succeeded, backend.Lost: backend.Interrupted}
	for response, outcome := range outcomes {
		withPauses(t, func(t *testing.T, b *pausedBackend) {
			work := func(_ context.Context, hold *Hold) error {
				b.pause(hold, 3000*ms)
				b.sendSoon(response)
				return nil
			}
			lock := Lock{URL: pausedURL, Name: "a", OnOverrun: func() { t.Error("finished work has overrun") }}
			_, _ = lock.TryRun(t.Context(), work)
			expectEqual(t, "outcome", b.outcome, outcome)
			hold := acquirePaused(t, lock)
			_ = work(t.Context(), hold)
			expectEqual(t, "Release failed", hold.Release() != nil, response == backend.Lost)
			if response == backend.Renewed {
				expectEqual(t, "Run", lock.Run(t.Context(), work), nil)
			}
		})
	}
}

func TestIsLeaderIsFalseUntilTheRenewal(t *testing.T) {
	withPauses(t, func(t *testing.T, b *pausedBackend) {
		election, _ := (&Lock{URL: pausedURL}).Elect(t.Context(), Callbacks{})
		defer election.Close()
		synctest.Wait()
		b.pause(election.hold.Load(), 1600*ms)
		expectEqual(t, "before the renewal", election.IsLeader(), false)
		b.send(backend.Renewed)
		expectEqual(t, "after the renewal", election.IsLeader(), true)
	})
}

func TestSurvivedPauseDoesNotExplainALaterLoss(t *testing.T) {
	withPauses(t, func(t *testing.T, b *pausedBackend) {
		hold := acquirePaused(t, Lock{})
		b.pause(hold, 3000*ms)
		b.sendSoon(backend.Renewed)
		<-hold.Context().Done()
		synctest.Wait()
		expectEqual(t, "log", b.logged.String(), "")
	})
}

func TestPausePostponesAnOverrunExceptInASupervisor(t *testing.T) {
	for renews, delay := range map[bool]time.Duration{true: 2000 * ms, false: 0} {
		withPauses(t, func(t *testing.T, b *pausedBackend) {
			if !renews {
				b.rule = backend.SupervisorRule
			}
			overrun := make(chan struct{})
			hold, start := acquirePaused(t, Lock{OnOverrun: func() { close(overrun) }}), time.Now()
			b.pause(hold, 3000*ms)
			<-overrun
			expectEqual(t, "overrun", time.Since(start), 3000*ms+delay)
			expectEqual(t, "lost", errors.Is(hold.Err(), ErrLost), true)
		})
	}
}
