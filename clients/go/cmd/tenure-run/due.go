package main

import (
	"errors"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// maxUnixSeconds is the end of the year 9999.
const maxUnixSeconds = 253402300799

var errDue = errors.New("expected an RFC 3339 time such as 2026-03-01T02:00:00Z, a date, or Unix seconds")

var (
	unixTime = regexp.MustCompile(`^@?\d+(\.\d+)?$`)
	// dueLayouts has the ISO 8601 forms with and without separators, and the outputs of date(1) and of Go.
	dueLayouts = append(isoLayouts(), time.UnixDate, time.ANSIC, time.RFC1123, time.RFC1123Z,
		"Mon Jan _2 03:04:05 PM MST 2006", "Mon, 2 Jan 2006 15:04:05 -0700", "2006-01-02 15:04:05 -0700 MST")
)

func isoLayouts() []string {
	layouts := []string{"2006-01-02", "2006-01", "2006/01/02", "20060102", "200601"}
	for _, date := range []string{"2006-01-02T", "2006-01-02 ", "2006/01/02 ", "20060102T", "20060102-", "20060102"} {
		for _, clock := range []string{"15:04:05", "15:04", "150405", "1504", "15"} {
			for _, zone := range []string{"", "Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " MST"} {
				layouts = append(layouts, date+clock+zone)
			}
		}
	}
	return layouts
}

// parseDue parses the value of --due. A time without a zone is in the location of now. A number can be a date, such as
// 2026122615, or a Unix time in any of the usual units; the reading that is closest to now applies.
func parseDue(text string, now time.Time) (time.Time, error) {
	text = strings.ToUpper(strings.TrimSpace(text))
	var readings []time.Time
	for _, layout := range dueLayouts {
		due, err := time.ParseInLocation(layout, text, now.Location())
		if err != nil {
			continue
		}
		// Go would treat an abbreviation that the location does not define as UTC.
		zone, _ := due.Zone()
		hasOnlyAbbreviation := strings.Contains(layout, "MST") && !strings.Contains(layout, "-07")
		if hasOnlyAbbreviation && due.Location() != now.Location() && zone != "UTC" && zone != "GMT" {
			return time.Time{}, errors.New("the time zone " + zone + " is ambiguous; use an offset such as +01:00")
		}
		readings = append(readings, due)
	}
	if unixTime.MatchString(text) {
		readings = append(readings, unixReadings(strings.TrimPrefix(text, "@"))...)
	}
	// A number with a sign is always in Unix seconds.
	if seconds, err := strconv.ParseInt(text, 10, 64); err == nil && strings.ContainsAny(text, "+-") {
		if seconds < 0 || seconds > maxUnixSeconds {
			return time.Time{}, errDue
		}
		return time.Unix(seconds, 0), nil
	}
	var closest time.Time
	distance := func(t time.Time) int64 { return max(t.Unix()-now.Unix(), now.Unix()-t.Unix()) }
	for _, due := range readings {
		if due.Unix() >= 0 && due.Year() <= 9999 && (closest.IsZero() || distance(due) < distance(closest)) {
			closest = due
		}
	}
	if closest.IsZero() {
		return closest, errDue
	}
	return closest, nil
}

// unixReadings reads a decimal number as seconds, milliseconds, microseconds and nanoseconds since the Unix epoch.
func unixReadings(number string) []time.Time {
	var readings []time.Time
	for _, exponent := range []string{"e3", "e0", "e-3", "e-6"} {
		exact, _ := new(big.Rat).SetString(number + exponent)
		if milliseconds := new(big.Int).Quo(exact.Num(), exact.Denom()); milliseconds.IsInt64() {
			readings = append(readings, time.UnixMilli(milliseconds.Int64()))
		}
	}
	return readings
}
