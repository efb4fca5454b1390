package gocron

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"example.com/tenure/clients/go/tenuretest"
	"github.com/go-co-op/gocron/v2"
	"github.com/google/uuid"
	"github.com/jonboulle/clockwork"
)

// pod is a scheduler with one job and its own clock. The clock starts in the past, so every run is late.
type pod struct {
	clock    *clockwork.FakeClock
	job      gocron.Job
	outcomes chan bool
}

func startPod(t *testing.T, now time.Time, definition gocron.JobDefinition) *pod {
	p := &pod{clock: clockwork.NewFakeClockAt(now), outcomes: make(chan bool, 1)}
	locker := &schedulerLocker{backlogs: map[string]backlog{}, now: p.clock.Now}
	scheduler, err := locker.newScheduler(gocron.WithClock(p.clock), gocron.WithLocation(time.UTC))
	if err != nil {
		t.Fatal(err)
	}
	p.job, err = scheduler.NewJob(definition, gocron.NewTask(func() { p.outcomes <- true }), gocron.WithName("report"),
		gocron.WithEventListeners(gocron.AfterLockError(func(uuid.UUID, string, error) { p.outcomes <- false })))
	if err != nil {
		t.Fatal(err)
	}
	scheduler.Start()
	t.Cleanup(func() { _ = scheduler.Shutdown() })
	return p
}

// runNext advances the clock to the next run, and checks whether this pod executes it.
func (p *pod) runNext(t *testing.T, sidecar *tenuretest.Sidecar, want bool) {
	t.Helper()
	var next time.Time
	for end := time.Now().Add(time.Minute); !next.After(p.clock.Now()) || sidecar.IsHeld("report"); {
		if time.Now().After(end) {
			t.Fatal("the previous run has not ended")
		}
		time.Sleep(time.Millisecond)
		next, _ = p.job.NextRun()
	}
	p.clock.Advance(next.Sub(p.clock.Now()))
	if ran := <-p.outcomes; ran != want {
		t.Fatalf("the run at %v was executed: %v, want %v", next, ran, want)
	}
}

func TestEachOccurrenceRunsInOnePod(t *testing.T) {
	start := time.Date(2020, 1, 1, 0, 0, 1, 500, time.UTC)
	for name, definition := range map[string]gocron.JobDefinition{
		"cron":     gocron.CronJob("* * * * *", false),
		"duration": gocron.DurationJob(time.Minute),
		"every":    gocron.CronJob("@every 1m", false),
	} {
		t.Run(name, func(t *testing.T) {
			sidecar := tenuretest.New(t)
			a, b := startPod(t, start, definition), startPod(t, start.Add(40*time.Second), definition)
			a.runNext(t, sidecar, true)
			b.runNext(t, sidecar, false)
			b.runNext(t, sidecar, true)
			a.runNext(t, sidecar, false)
			a.runNext(t, sidecar, true)
		})
	}
}

func TestLockNameShortensOnlyInvalidNames(t *testing.T) {
	if name := strings.Repeat("a", maxNameBytes); lockName(name) != name {
		t.Errorf("a valid name was changed to %q", lockName(name))
	}
	seen := map[string]bool{}
	long := strings.Repeat("é", 100)
	for _, job := range []string{long + "a", long + "b", "a\tb", "a\nb", "\xff", ""} {
		name := lockName(job)
		if seen[name] || name == "" || len(name) > maxNameBytes || !utf8.ValidString(name) || lockName(name) != name {
			t.Errorf("the name %q for %q is invalid or not unique", name, job)
		}
		seen[name] = true
	}
}
