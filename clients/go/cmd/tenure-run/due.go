package main

import (
	"errors"
	"strconv"
	"time"
)

// maxUnixSeconds is the end of the year 9999. A larger number is probably in milliseconds.
const maxUnixSeconds = 253402300799

// parseDue parses the value of --due.
func parseDue(text string) (time.Time, error) {
	if seconds, err := strconv.ParseInt(text, 10, 64); err == nil && seconds >= 0 && seconds <= maxUnixSeconds {
		return time.Unix(seconds, 0), nil
	}
	if due, err := time.Parse(time.RFC3339, text); err == nil && due.Unix() >= 0 {
		return due, nil
	}
	return time.Time{}, errors.New("expected an RFC 3339 time such as 2026-03-01T02:00:00Z, or Unix seconds")
}
