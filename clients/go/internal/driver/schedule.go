package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	tenure "example.com/tenure/clients/go"
)

var activeSchedules atomic.Int32

// keepSchedule starts a schedule. The driver exits when its last schedule has ended.
func (b *background) keepSchedule(ctx context.Context, command order) {
	label, call := cmp.Or(command.Call, "a"), newCall(func() {})
	b.calls[label] = call
	lock := tenure.Lock{Name: command.Lock, MaxHold: milliseconds(command.MaxHoldMs), StopTime: milliseconds(command.StopMs)}
	schedule := tenure.Schedule{
		Cron: command.Cron, TimeZone: command.TimeZone,
		Attempts: command.Attempts, MaxDelay: milliseconds(command.MaxDelayMs),
	}

	activeSchedules.Add(1)
	go func() {
		err := lock.Schedule(ctx, schedule, func(_ context.Context, hold *tenure.Hold, due time.Time) error {
			return call.body(hold, label, due)
		})
		seen := "ended"
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			if seen = "failed"; errors.Is(err, tenure.ErrInvalid) {
				seen = "invalid"
			}
		}
		emit(map[string]any{"seen": seen, "call": label})
		if activeSchedules.Add(-1) == 0 {
			os.Exit(0)
		}
	}()
}

func (b *background) runSchedule(command order) {
	var due time.Time
	if command.DueAt != 0 {
		due = time.UnixMilli(command.DueAt)
	}
	_, _ = b.fake.RunSchedule(command.Lock, due) // Schedule has logged any error of its function.
	say(`{"seen":"occurrence ended"}`)
}
