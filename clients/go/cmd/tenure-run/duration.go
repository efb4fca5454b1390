package main

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

var (
	errDuration = errors.New("expected a duration such as 90s, 1h30m, 1d or 2w, or a number of seconds")
	errCalendar = errors.New("months and years have no fixed length; use m for minutes, d for days, or --due")
)

var (
	durationTerm = regexp.MustCompile(`^(\d+\.?\d*|\.\d+) *([a-zA-Zµ]*)[ ,]*`)
	clockTime    = regexp.MustCompile(`^(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?)$`)
	isoDuration  = regexp.MustCompile(`^P([\d.YMWD]*)(?:T([\d.HMS]+))?$`)
	calendarUnit = regexp.MustCompile(`^(M|(?i:mo|mons?|months?|y|yrs?|years?))$`)
)

var durationUnits = map[time.Duration]*regexp.Regexp{
	time.Millisecond: regexp.MustCompile(`^(?i:ms|msecs?|millis|milliseconds?)$`),
	time.Second:      regexp.MustCompile(`^(?i:s|secs?|seconds?)$`),
	time.Minute:      regexp.MustCompile(`^(?i:m|mins?|minutes?)$`),
	time.Hour:        regexp.MustCompile(`^(?i:h|hrs?|hours?)$`),
	day:              regexp.MustCompile(`^(?i:d|days?)$`),
	7 * day:          regexp.MustCompile(`^(?i:w|wks?|weeks?)$`),
}

// parseDuration accepts Go's syntax, days, weeks, unit names, a number of seconds, HH:MM:SS and ISO 8601.
func parseDuration(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if duration, err := time.ParseDuration(text); err == nil {
		return duration, nil
	}
	text, isNegative := strings.CutPrefix(text, "-")
	if parts := clockTime.FindStringSubmatch(text); parts != nil {
		text = parts[1] + "h" + parts[2] + "m" + parts[3] + "s"
	} else if parts := isoDuration.FindStringSubmatch(strings.ToUpper(text)); parts != nil {
		text = parts[1] + strings.ToLower(parts[2])
	} else if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	nanoseconds, err := sumTerms(text)
	switch {
	case err != nil:
		return 0, err
	case nanoseconds >= math.MaxInt64:
		return 0, errors.New("the duration is too long")
	case isNegative:
		nanoseconds = -nanoseconds
	}
	return time.Duration(math.Round(nanoseconds)), nil
}

// sumTerms adds up one or more numbers with units, and returns nanoseconds.
func sumTerms(text string) (float64, error) {
	term := durationTerm.FindStringSubmatch(text)
	if term == nil {
		return 0, errDuration
	}
	if calendarUnit.MatchString(term[2]) {
		return 0, errCalendar
	}
	count, _ := strconv.ParseFloat(term[1], 64) // An overflow yields infinity, which the caller rejects.
	for unit, names := range durationUnits {
		if !names.MatchString(term[2]) {
			continue
		}
		if len(term[0]) == len(text) {
			return count * float64(unit), nil
		}
		rest, err := sumTerms(text[len(term[0]):])
		return count*float64(unit) + rest, err
	}
	return 0, errDuration
}
