package gocron

import (
	"slices"
	"strings"
	"time"

	tenure "example.com/tenure/clients/go"
	"github.com/go-co-op/gocron/v2"
	"github.com/robfig/cron/v3"
)

const day = 24 * time.Hour

// occurrence identifies a run in the same way in every pod. The zero value leaves that to Locker.Period or Locker.Keep.
type occurrence struct {
	due    time.Time
	period time.Duration
	// isRounded is true if due is the start of the interval that contains the run.
	isRounded bool
	// isExtra marks a run that the schedule did not produce, which must not count as an occurrence.
	isExtra bool
}

// occurrenceAt identifies the run that this pod has scheduled for the given time.
func occurrenceAt(schedule gocron.JobSchedule, at time.Time) occurrence {
	if interval := intervalOf(schedule); interval >= time.Millisecond {
		return occurrence{due: tenure.DueTime(at, interval), period: interval, isRounded: true}
	}
	// Calendar times are whole seconds. Any other time was derived from this pod's clock, and differs between pods.
	isShared := at.Nanosecond() == 0
	switch schedule.(type) {
	case gocron.DurationRandomJobSchedule:
		return occurrence{}
	case gocron.OneTimeJobSchedule:
		if !isShared {
			return occurrence{}
		}
	}
	if !isShared {
		return occurrence{isExtra: true}
	}
	if rounded, ok := calendarInterval(schedule, at); ok {
		return rounded
	}
	if schedule, ok := schedule.(gocron.CronJobSchedule); ok {
		at = firstPass(schedule.Crontab, at)
	}
	return occurrence{due: at}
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

// calendarInterval handles a schedule of every N days, weeks or months, which each pod counts from its own start. It
// moves the run to the first day, week or month of its interval, counted from 1970.
func calendarInterval(schedule gocron.JobSchedule, at time.Time) (occurrence, bool) {
	year, month, date := at.Date()
	days := int(time.Date(year, month, date, 0, 0, 0, 0, time.UTC).Unix() / int64(day.Seconds()))
	var atTimes []time.Time
	var count uint
	var unit time.Duration
	switch schedule := schedule.(type) {
	case gocron.DailyJobSchedule:
		atTimes, count, unit = schedule.AtTimes, max(1, schedule.Interval), day
		date -= days % int(count)
	case gocron.WeeklyJobSchedule:
		atTimes, count, unit = schedule.AtTimes, max(1, schedule.Interval), 7*day
		// The weeks of gocron start on Sunday, and the epoch is a Thursday.
		date -= 7 * ((days + int(time.Thursday)) / 7 % int(count))
	case gocron.MonthlyJobSchedule:
		atTimes, count, unit = schedule.AtTimes, max(1, schedule.Interval), 31*day
		monthsBack := time.Month(((year-1970)*12 + int(month) - 1) % int(count))
		if !slices.Contains(schedule.Days, date) { // The day is counted from the end of the month.
			date += daysIn(year, month-monthsBack) - daysIn(year, month)
		}
		month -= monthsBack
	}
	if count <= 1 || len(atTimes) == 0 {
		return occurrence{}, false
	}
	// The start of daylight saving time can move a run away from the time of day that the other pods use.
	distance := func(t time.Time) time.Duration { return (timeOfDay(t) - timeOfDay(at)).Abs() }
	nearest := slices.MinFunc(atTimes, func(a, b time.Time) int { return int((distance(a) - distance(b)).Seconds()) })
	due := time.Date(year, month, date, nearest.Hour(), nearest.Minute(), nearest.Second(), 0, at.Location())
	return occurrence{due: due, period: time.Duration(count) * unit, isRounded: true}, true
}

func daysIn(year int, month time.Month) int {
	return time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC).Day()
}

func timeOfDay(t time.Time) time.Duration {
	hour, minute, second := t.Clock()
	return time.Duration((hour*60+minute)*60+second) * time.Second
}

// firstPass handles the hour that repeats at the end of daylight saving time. gocron omits a run that has the same
// local time as the preceding one, but a pod that starts between the two has not seen the first.
func firstPass(crontab string, at time.Time) time.Time {
	transition, _ := at.ZoneBounds()
	_, offset := at.Zone()
	_, earlierOffset := transition.Add(-time.Second).In(at.Location()).Zone()
	first := at.Add(time.Duration(offset-earlierOffset) * time.Second)
	if transition.IsZero() || !first.Before(transition) {
		return at
	}
	const fields = cron.SecondOptional | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor
	schedule, err := cron.NewParser(fields).Parse(crontab)
	if err == nil && schedule.Next(first.Add(-time.Second)).Equal(first) && schedule.Next(first).Equal(at) {
		return first
	}
	return at
}
