package gocron

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/go-co-op/gocron/v2"
)

const (
	maxNameBytes = 128
	// lookahead bounds how many scheduled runs of a job are inspected.
	lookahead = 64
	// A timer runs on the monotonic clock, so it can fire slightly before the due time on the wall clock.
	timerTolerance = 100 * time.Millisecond
)

var (
	// hasScheduler is true once this process has called NewScheduler.
	hasScheduler atomic.Bool
	// bypassingJobs contains the names for which warnIfSchedulerIsBypassed has logged.
	bypassingJobs sync.Map
)

// warnIfSchedulerIsBypassed is called for a job that uses a Locker directly. If the job belongs to a scheduler from
// NewScheduler, an option has replaced the locker that knows the due times.
func warnIfSchedulerIsBypassed(job string) {
	if !hasScheduler.Load() {
		return
	}
	if _, wasLogged := bypassingJobs.LoadOrStore(job, true); !wasLogged {
		slog.Warn(`tenure: the due times of job "` + job + `" are unknown, because WithDistributedLocker or ` +
			"WithDistributedJobLocker selects its locker. A scheduler from NewScheduler needs neither option")
	}
}

// NewScheduler returns a scheduler that runs each occurrence of its jobs in one pod. Prefer it to passing the Locker to
// gocron.WithDistributedLocker, which does not reveal when a run was due.
//
// A job with a calendar schedule runs once for each due time. A schedule that every pod counts from its own start, such
// as a DurationJob or every second day, runs at most once per interval: a rollout restarts the count, and can drop a
// run. If every run matters, use [tenure.Lock.Schedule]. A DurationRandomJob uses Period or Keep. The runs of RunNow,
// and of WithStartImmediately on a calendar schedule, are no occurrences and use only Keep.
//
// The scheduler reports the outcome of each run, unless the options include both WithMonitor and WithMonitorStatus.
func (l Locker) NewScheduler(options ...gocron.SchedulerOption) (gocron.Scheduler, error) {
	hasScheduler.Store(true)
	locker := &schedulerLocker{settings: l, backlogs: map[string]backlog{}, now: time.Now}
	return locker.newScheduler(options...)
}

// schedulerLocker finds the due time in the scheduler, where a run stays among the job's next runs until it starts.
type schedulerLocker struct {
	settings  Locker
	scheduler gocron.Scheduler
	now       func() time.Time
	monitor   outcomeMonitor
	// sharedNames contains the names that several jobs have, once that has been logged.
	sharedNames sync.Map

	mu       sync.Mutex
	backlogs map[string]backlog
}

// backlog counts the queued runs of a job that fell several occurrences behind. gocron discards their due times when
// the first one starts, so they all count as the latest occurrence.
type backlog struct {
	occurrence
	// scheduledAt is the time of the latest run in this pod.
	scheduledAt time.Time
	runs        int
}

func (s *schedulerLocker) newScheduler(options ...gocron.SchedulerOption) (gocron.Scheduler, error) {
	var err error
	defaults := []gocron.SchedulerOption{
		gocron.WithDistributedLocker(s), gocron.WithMonitor(&s.monitor), gocron.WithMonitorStatus(&s.monitor),
	}
	s.scheduler, err = gocron.NewScheduler(append(defaults, options...)...)
	return s.scheduler, err
}

func (s *schedulerLocker) Lock(ctx context.Context, job string) (gocron.Lock, error) {
	// A scheduler that is stopping does not respond until its jobs have ended, including this one.
	found := make(chan occurrence, 1)
	go func() { found <- s.occurrenceOf(job, s.now()) }()
	select {
	case <-ctx.Done():
		logFailure(job, ctx.Err())
		return nil, ctx.Err()
	case current := <-found:
		return s.settings.lock(ctx, job, current, &s.monitor)
	}
}

func (s *schedulerLocker) occurrenceOf(name string, now time.Time) occurrence {
	var latest backlog
	jobs := slices.DeleteFunc(s.scheduler.Jobs(), func(job gocron.Job) bool { return job.Name() != name })
	// If the scheduler is too busy to respond, the run is identified by Period or Keep.
	hasResponded := len(jobs) > 0
	for _, job := range jobs {
		runs, err := job.NextRuns(lookahead)
		hasResponded = hasResponded && err == nil
		if found := dueRuns(job.Schedule(), runs, now); found.scheduledAt.After(latest.scheduledAt) {
			latest = found
		}
	}
	if len(jobs) > 1 {
		if _, wasLogged := s.sharedNames.LoadOrStore(name, true); !wasLogged {
			slog.Warn(`tenure: several jobs are named "` + name + `" and suppress each other's runs; ` +
				"give each its own name with gocron.WithName")
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if latest.runs == 0 {
		latest = s.backlogs[name]
	}
	if latest.runs == 0 {
		return occurrence{isExtra: hasResponded}
	}
	if latest.runs--; latest.runs > 0 {
		s.backlogs[name] = latest
	} else {
		delete(s.backlogs, name)
	}
	return latest.occurrence
}

// dueRuns returns the latest occurrence that is due, and the number of runs that are due. runs is in ascending order.
func dueRuns(schedule gocron.JobSchedule, runs []time.Time, now time.Time) backlog {
	count := 0
	for count < len(runs) && !runs[count].After(now) {
		count++
	}
	if count == 0 && len(runs) > 0 && runs[0].Sub(now) < timerTolerance {
		count = 1
	}
	if count == 0 {
		return backlog{}
	}
	at := runs[count-1]
	found := backlog{occurrenceAt(schedule, at), at, count}
	if !found.due.IsZero() && !found.isRounded && count < len(runs) {
		found.period = runs[count].Sub(at)
	}
	return found
}

// lockName returns the job's name if it is a valid lock name, and otherwise a readable prefix with a hash of the name.
func lockName(job string) string {
	readable := strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return '_'
		}
		return r
	}, strings.ToValidUTF8(job, "_"))
	if readable == job && job != "" && len(job) <= maxNameBytes {
		return job
	}
	hash := sha256.Sum256([]byte(job))
	suffix := fmt.Sprintf("-%x", hash[:8])
	for len(readable)+len(suffix) > maxNameBytes {
		_, size := utf8.DecodeLastRuneInString(readable)
		readable = readable[:len(readable)-size]
	}
	return readable + suffix
}
