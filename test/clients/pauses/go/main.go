// The Go worker of the pause sweep. ../trial.ts describes its commands and events.
package main

import (
	"context"
	"encoding/json"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	tenure "example.com/tenure/clients/go"
)

const (
	itemDuration   = 100 * time.Millisecond
	busyGoroutines = 8
	clockMonotonic = 1
)

type command struct {
	Program, Lock, Call, Check, Cause string
	OffsetMs, WorkMs                  int64
}

var (
	pending  atomic.Pointer[command]
	resumeMs atomic.Int64
)

// nowMs reads the clock that the test uses, which package time does not expose.
func nowMs() int64 {
	var now syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockMonotonic, uintptr(unsafe.Pointer(&now)), 0)
	return time.Duration(now.Nano()).Milliseconds()
}

func (c command) emit(seen string, value any) {
	if err := json.NewEncoder(os.Stdout).Encode(map[string]any{"seen": seen, "lock": c.Lock, "value": value}); err != nil {
		panic(err)
	}
}

// occupy keeps the scheduler's processor as a computation does, but uses no CPU time.
func occupy(untilMs int64) {
	interval := syscall.NsecToTimespec(int64(5 * time.Millisecond))
	for nowMs() < untilMs {
		syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&interval)), 0, 0)
	}
}

func (c command) pause(hold *tenure.Hold) {
	untilMs := nowMs() + time.Until(hold.Deadline()).Milliseconds() + c.OffsetMs
	resumeMs.Store(untilMs)
	c.emit("pausing", untilMs)
	if c.Cause == "busy threads" {
		runtime.GOMAXPROCS(1)
		for range busyGoroutines {
			go occupy(untilMs)
		}
	}
	time.Sleep(time.Duration(untilMs-nowMs()) * time.Millisecond)
}

func (c command) isHeld(hold *tenure.Hold) bool {
	if c.Check == "step" {
		return hold.Step(hold.Context(), 0, func(context.Context, int64) error { return nil }) == nil
	}
	return hold.Err() == nil
}

func (c command) processItems(hold *tenure.Hold) {
	var heldMs int64
	defer func() { c.emit("stopped", heldMs) }()
	for {
		beganMs := nowMs()
		if c.Check != "none" {
			if !c.isHeld(hold) {
				return
			}
			heldMs = beganMs
		}
		if untilMs := resumeMs.Load(); untilMs != 0 && beganMs >= untilMs+c.WorkMs {
			c.emit("finished", 0)
			return
		}
		if pause := pending.Load(); pause != nil && pause.Lock == c.Lock {
			pending.Store(nil)
			pause.pause(hold)
		} else {
			time.Sleep(itemDuration)
		}
	}
}

func (c command) call(ctx context.Context) error {
	isFirst := true
	work := func(_ context.Context, hold *tenure.Hold) error {
		c.emit("started", hold.Token())
		if isFirst {
			isFirst = false
			c.processItems(hold)
		}
		return nil
	}
	lock := tenure.Lock{Name: c.Lock, OnOverrun: func() { c.emit("overrun", 0) }}
	switch c.Call {
	case "mutex":
		hold, err := tenure.Acquire(ctx, c.Lock)
		if err != nil {
			return err
		}
		_ = work(ctx, hold)
		return hold.Release()
	case "job":
		_, err := lock.TryRun(ctx, work)
		return err
	case "leader":
		lock.Name = ""
	}
	return lock.Run(ctx, work)
}

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		var c command
		if input.Decode(&c) != nil {
			return
		}
		if c.Program == "pause" {
			pending.Store(&c)
			continue
		}
		resumeMs.Store(0)
		go func() {
			result := "ok"
			if err := c.call(context.Background()); err != nil {
				result = err.Error()
			}
			c.emit("returned", result)
		}()
	}
}
