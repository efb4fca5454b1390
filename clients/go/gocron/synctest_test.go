package gocron

import (
	"context"
	"errors"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/internal/backend"
	"example.com/tenure/clients/go/tenuretest"
	"github.com/go-co-op/gocron/v2"
	"github.com/google/uuid"
)

// The clock of a bubble starts in 2000. In that year, Berlin skipped 02:00 to 03:00 on March 26, and repeated that hour
// on October 29.
var berlin, _ = time.LoadLocation("Europe/Berlin")

const layout = "Jan 2 15:04 MST"

// group contains the schedulers of several pods, which all have the job "report".
type group struct {
	t       *testing.T
	locker  Locker
	options []gocron.SchedulerOption
	mu      sync.Mutex
	runs    []string
	logged  strings.Builder
	result  error
}

func inBubble(t *testing.T, test func(*group)) {
	synctest.Test(t, func(t *testing.T) {
		tenuretest.New(t)
		g := &group{t: t}
		log.SetOutput(&g.logged)
		t.Cleanup(func() { log.SetOutput(os.Stderr) })
		test(g)
	})
}

// sleepUntil ends slightly after the given time, because no real process starts on a whole second.
func (g *group) sleepUntil(text string) {
	at, err := time.ParseInLocation("2006 "+layout, "2000 "+text, berlin)
	if err != nil {
		g.t.Fatal(err)
	}
	time.Sleep(time.Until(at) + time.Millisecond)
	synctest.Wait()
}

func (g *group) report() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.runs = append(g.runs, time.Now().In(berlin).Format(layout))
	return g.result
}

func (g *group) newScheduler() gocron.Scheduler {
	scheduler, err := g.locker.NewScheduler(append(g.options, gocron.WithLocation(berlin))...)
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { _ = scheduler.Shutdown() })
	return scheduler
}

func (g *group) startPod(definition gocron.JobDefinition, options ...gocron.JobOption) gocron.Job {
	scheduler := g.newScheduler()
	job, err := scheduler.NewJob(definition, gocron.NewTask(g.report), append(options, gocron.WithName("report"))...)
	if err != nil {
		g.t.Fatal(err)
	}
	scheduler.Start()
	synctest.Wait()
	return job
}

func (g *group) expectRuns(want ...string) {
	g.t.Helper()
	synctest.Wait()
	if !slices.Equal(g.runs, want) {
		g.t.Errorf("the job ran at %q, want %q\n%s", g.runs, want, &g.logged)
	}
}

func TestEachOccurrenceOfACalendarRunsOnce(t *testing.T) {
	at := gocron.NewAtTimes(gocron.NewAtTime(2, 30, 0))
	type times = []string
	for name, test := range map[string]struct {
		definition gocron.JobDefinition
		// starts contains the start of each pod, and then the end of the test.
		starts, want times
	}{
		"daily cron in spring": {
			gocron.CronJob("30 2 * * *", false),
			times{"Mar 25 01:00 CET", "Mar 26 03:10 CEST", "Mar 27 12:00 CEST"},
			times{"Mar 25 02:30 CET", "Mar 27 02:30 CEST"},
		},
		"daily cron in autumn": {
			gocron.CronJob("30 2 * * *", false),
			times{"Oct 29 01:00 CEST", "Oct 29 02:45 CEST", "Oct 29 02:10 CET", "Oct 30 12:00 CET"},
			times{"Oct 29 02:30 CEST", "Oct 30 02:30 CET"},
		},
		"frequent cron in spring": {
			gocron.CronJob("*/30 * * * *", false),
			times{"Mar 26 01:10 CET", "Mar 26 01:50 CET", "Mar 26 03:40 CEST"},
			times{"Mar 26 01:30 CET", "Mar 26 03:00 CEST", "Mar 26 03:30 CEST"},
		},
		"frequent cron in autumn": {
			gocron.CronJob("*/30 * * * *", false),
			times{"Oct 29 01:50 CEST", "Oct 29 02:10 CET", "Oct 29 02:40 CET"},
			times{"Oct 29 02:00 CEST", "Oct 29 02:30 CEST", "Oct 29 02:00 CET", "Oct 29 02:30 CET"},
		},
		"daily in spring": {
			gocron.DailyJob(1, at),
			times{"Mar 25 12:00 CET", "Mar 26 03:10 CEST", "Mar 27 12:00 CEST"},
			times{"Mar 26 03:30 CEST", "Mar 27 02:30 CEST"},
		},
		"daily in autumn": {
			gocron.DailyJob(1, at),
			times{"Oct 28 12:00 CEST", "Oct 29 02:45 CEST", "Oct 30 12:00 CET"},
			times{"Oct 29 02:30 CET", "Oct 30 02:30 CET"},
		},
		"duration in autumn": {
			gocron.DurationJob(time.Hour),
			times{"Oct 29 01:10 CEST", "Oct 29 01:40 CEST", "Oct 29 03:50 CET"},
			times{"Oct 29 02:10 CEST", "Oct 29 02:10 CET", "Oct 29 03:10 CET"},
		},
		"every second day in spring": {
			gocron.DailyJob(2, at),
			times{"Mar 24 01:00 CET", "Mar 25 01:00 CET", "Mar 29 12:00 CEST"},
			times{"Mar 24 02:30 CET", "Mar 26 03:30 CEST", "Mar 28 02:30 CEST"},
		},
		"every second day in autumn": {
			gocron.DailyJob(2, at),
			times{"Oct 28 01:00 CEST", "Oct 29 01:00 CEST", "Oct 31 12:00 CET"},
			times{"Oct 28 02:30 CEST", "Oct 30 02:30 CET"},
		},
		"every second week": {
			gocron.WeeklyJob(2, gocron.NewWeekdays(time.Sunday, time.Saturday), at),
			times{"Jan 2 01:00 CET", "Jan 9 01:00 CET", "Jan 30 01:00 CET"},
			times{"Jan 2 02:30 CET", "Jan 8 02:30 CET", "Jan 16 02:30 CET", "Jan 22 02:30 CET"},
		},
		"every second month": {
			gocron.MonthlyJob(2, gocron.NewDaysOfTheMonth(15, -1), at),
			times{"Jan 2 01:00 CET", "Feb 2 01:00 CET", "May 2 01:00 CEST"},
			times{"Jan 15 02:30 CET", "Jan 31 02:30 CET", "Mar 15 02:30 CET", "Mar 31 02:30 CEST"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(g *group) {
				for i, start := range test.starts {
					if g.sleepUntil(start); i < len(test.starts)-1 {
						g.startPod(test.definition)
					}
				}
				g.expectRuns(test.want...)
				if strings.Contains(g.logged.String(), "WARN") {
					g.t.Errorf("unexpected warning:\n%s", &g.logged)
				}
			})
		})
	}
}

func TestStartupAndManualRunsAreNoOccurrences(t *testing.T) {
	inBubble(t, func(g *group) {
		g.locker.Period = time.Hour
		g.sleepUntil("Jan 2 00:59 CET")
		time.Sleep(50 * time.Second)
		job := g.startPod(gocron.CronJob("0 * * * *", false), gocron.WithStartAt(gocron.WithStartImmediately()))
		g.sleepUntil("Jan 2 01:30 CET")
		for range 2 { // The keep time of the first run suppresses the second.
			_ = job.RunNow()
			synctest.Wait()
		}
		g.sleepUntil("Jan 2 02:30 CET")
		g.expectRuns("Jan 2 00:59 CET", "Jan 2 01:00 CET", "Jan 2 01:30 CET", "Jan 2 02:00 CET")
		if strings.Count(g.logged.String(), `WARN tenure: skipped job "report"`) != 1 {
			g.t.Errorf("want one warning, got:\n%s", &g.logged)
		}
	})
}

func TestAnotherPodRetriesAFailedOccurrence(t *testing.T) {
	for _, options := range [][]gocron.SchedulerOption{
		nil, {gocron.WithMonitor(new(outcomeMonitor))}, {gocron.WithMonitorStatus(new(outcomeMonitor))},
	} {
		inBubble(t, func(g *group) {
			g.locker.RetryFailed, g.options, g.result = true, options, errors.New("failed")
			for _, start := range []string{"Jan 2 00:10 CET", "Jan 2 00:20 CET", "Jan 2 00:30 CET"} {
				g.sleepUntil(start)
				g.startPod(gocron.DurationJob(time.Hour))
			}
			g.sleepUntil("Jan 2 01:15 CET")
			g.mu.Lock()
			g.result = nil
			g.mu.Unlock()
			g.sleepUntil("Jan 2 01:45 CET")
			g.expectRuns("Jan 2 01:10 CET", "Jan 2 01:20 CET")
		})
	}
}

func TestOnlyACompletedRunSucceeds(t *testing.T) {
	recovers := gocron.AfterJobRunsWithPanic(func(uuid.UUID, string, any) {})
	vetoes := gocron.BeforeJobRunsSkipIfBeforeFuncErrors(func(uuid.UUID, string) error { return errors.New("veto") })
	for name, test := range map[string]struct {
		task     any
		listener gocron.EventListener
	}{
		"completion": {func() {}, recovers},
		"error":      {func() error { return errors.New("failed") }, recovers},
		"panic":      {func() { panic("bug") }, recovers},
		"shutdown":   {func(ctx context.Context) { <-ctx.Done() }, recovers},
		"veto":       {func() {}, vetoes},
	} {
		inBubble(t, func(g *group) {
			scheduler, due := g.newScheduler(), time.Now().Add(time.Minute)
			options := []gocron.JobOption{gocron.WithName("report"), gocron.WithEventListeners(test.listener)}
			if _, err := scheduler.NewJob(gocron.CronJob("* * * * *", false), gocron.NewTask(test.task), options...); err != nil {
				g.t.Fatal(err)
			}
			scheduler.Start()
			time.Sleep(90 * time.Second)
			_ = scheduler.Shutdown()
			// A retry is a routine skip only after a success.
			retry := tenure.Lock{Name: "report", Due: due, RetryFailed: true}
			_, _ = retry.TryRun(g.t.Context(), func(context.Context, *tenure.Hold) error { return nil })
			if strings.Contains(g.logged.String(), "INFO tenure: skipped") != (name == "completion") {
				g.t.Errorf("wrong outcome after %s:\n%s", name, &g.logged)
			}
		})
	}
}

func TestJobsWithTheSameDefaultNameAreLoggedOnce(t *testing.T) {
	inBubble(t, func(g *group) {
		scheduler := g.newScheduler()
		for range 3 {
			if _, err := scheduler.NewJob(gocron.CronJob("* * * * *", false), gocron.NewTask(g.report)); err != nil {
				g.t.Fatal(err)
			}
		}
		scheduler.Start()
		time.Sleep(150 * time.Second)
		_ = scheduler.Shutdown()
		if strings.Count(g.logged.String(), "WARN tenure: several jobs are named") != 1 {
			g.t.Errorf("want one warning, got:\n%s", &g.logged)
		}
	})
}

func TestReplacedLockerIsLoggedOnce(t *testing.T) {
	inBubble(t, func(g *group) {
		bypassingJobs.Delete("report")
		g.options = []gocron.SchedulerOption{gocron.WithDistributedLocker(Locker{})}
		g.startPod(gocron.CronJob("* * * * *", false))
		g.sleepUntil("Jan 1 01:02 CET")
		g.expectRuns("Jan 1 01:01 CET", "Jan 1 01:02 CET")
		if strings.Count(g.logged.String(), `WARN tenure: the due times of job "report" are unknown`) != 1 {
			g.t.Errorf("want one warning, got:\n%s", &g.logged)
		}
	})
}

func TestUnreportedOutcomeIsUnknownUnlessTheJobPanics(t *testing.T) {
	monitor := new(outcomeMonitor)
	if outcome := monitor.take("a"); outcome != backend.Unknown {
		t.Errorf("got %v without a panic", outcome)
	}
	defer func() {
		if outcome := monitor.take("a"); recover() == nil || outcome != backend.JobFailed {
			t.Errorf("got %v during a panic", outcome)
		}
	}()
	panic("bug")
}
