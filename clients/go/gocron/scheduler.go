package gocron

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	tenure "example.com/tenure/clients/go"
	"github.com/go-co-op/gocron/v2"
)

const (
	maxNameBytes = 128
	// lookahead bounds how many scheduled runs of a job are inspected.
	lookahead = 64
	// A timer runs on the monotonic clock, so it can fire slightly before the due time on the wall clock.
	timerTolerance = 100 * time.Millisecond
)

// NewScheduler returns a scheduler that runs each occurrence of its jobs in one pod. Prefer it to passing the Locker to
// gocron.WithDistributedLocker, which does not reveal when a run was due.
//
// A job with a calendar schedule runs once for each due time. A DurationJob runs once per duration, although every pod
// counts from its own start. Other runs, such as those of RunNow and DurationRandomJob, use Period or Keep.
func (l Locker) NewScheduler(options ...gocron.SchedulerOption) (gocron.Scheduler, error) {
	locker := &schedulerLocker{settings: l, backlogs: map[string]backlog{}, now: time.Now}
	return locker.newScheduler(options...)
}

// schedulerLocker finds the due time in the scheduler, where a run stays among the job's next runs until it starts.
type schedulerLocker struct {
	settings  Locker
	scheduler gocron.Scheduler
	now       func() time.Time

	mu       sync.Mutex
	backlogs map[string]backlog
}

type occurrence struct {
	// due is zero if the occurrence is unknown.
	due    time.Time
	period time.Duration
}

// backlog counts the queued runs of a job that fell several occurrences behind. gocron discards their due times when
// the first one starts, so they all count as the latest occurrence.
type backlog struct {
	occurrence
	runs int
}

func (s *schedulerLocker) newScheduler(options ...gocron.SchedulerOption) (gocron.Scheduler, error) {
	var err error
	options = append([]gocron.SchedulerOption{gocron.WithDistributedLocker(s)}, options...)
	s.scheduler, err = gocron.NewScheduler(options...)
	return s.scheduler, err
}

func (s *schedulerLocker) Lock(ctx context.Context, job string) (gocron.Lock, error) {
	// A scheduler that is stopping does not respond until its jobs have ended, including this one.
	found := make(chan occurrence, 1)
	go func() { found <- s.occurrenceOf(job, s.now()) }()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case current := <-found:
		return s.settings.lock(ctx, job, current)
	}
}

func (s *schedulerLocker) occurrenceOf(name string, now time.Time) occurrence {
	var latest backlog
	for _, job := range s.scheduler.Jobs() {
		if job.Name() != name {
			continue
		}
		// If the scheduler is too busy to respond, the run is identified by Period or Keep.
		runs, _ := job.NextRuns(lookahead)
		if found := dueRuns(job.Schedule(), runs, now); found.due.After(latest.due) {
			latest = found
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if latest.runs == 0 {
		latest = s.backlogs[name]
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
	due := runs[count-1]
	if interval := intervalOf(schedule); interval >= time.Millisecond {
		return backlog{occurrence{tenure.DueTime(due, interval), interval}, count}
	}
	// Calendar times are whole seconds. Any other time was derived from this pod's clock, and differs between pods.
	if _, isRandom := schedule.(gocron.DurationRandomJobSchedule); isRandom || due.Nanosecond() != 0 {
		return backlog{}
	}
	found := backlog{occurrence{due: due}, count}
	if count < len(runs) {
		found.period = runs[count].Sub(due)
	}
	return found
}

// intervalOf returns the interval of a schedule that counts from the start of the process, and 0 for any other.
func intervalOf(schedule gocron.JobSchedule) time.Duration {
	switch schedule := schedule.(type) {
	case gocron.DurationJobSchedule:
		return schedule.Duration
	case gocron.CronJobSchedule:
		if _, text, isInterval := strings.Cut(schedule.Crontab, "@every "); isInterval {
			interval, _ := time.ParseDuration(text) // gocron has validated the expression.
			return max(time.Second, interval.Truncate(time.Second))
		}
	}
	return 0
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
