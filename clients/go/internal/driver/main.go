// Command driver plays the user's program of a scenario: see ../../../scenarios/README.md.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	tenure "example.com/tenure/clients/go"
)

type order struct {
	Program      string
	Lock         string
	Share        string
	AtLeastMs    int64
	TellsOverrun bool
	KeepMs       int64
	StopMs       int64
	Call         string
	TimeoutMs    *int64
	Permits      int
	MaxHoldMs    int64
	DueAt        int64
	PeriodMs     int64
	Blocks       bool
	Throws       bool
	Token        int64
	RetryFailed  bool
	Priority     int
	Name         string
	Address      string
	IsSelf       bool
	Cron         string
	TimeZone     string
	Attempts     int
	MaxDelayMs   int64
	IgnoresLoss  bool
}

// orders has a channel for the function of each lock, by its name.
var orders sync.Map

func ordersOf(lock string) chan order {
	channel, _ := orders.LoadOrStore(lock, make(chan order, 1))
	return channel.(chan order)
}

func main() {
	// Only "runs", "tries" and "keeps a schedule" handle SIGTERM.
	untilSignal := sync.OnceValues(func() (context.Context, context.CancelFunc) {
		return signal.NotifyContext(context.Background(), syscall.SIGTERM)
	})
	others := background{calls: map[string]mutexCall{}, continues: make(chan struct{}, 16), fake: installFake()}
	var runs sync.WaitGroup
	over := make(chan struct{})
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			var next order
			if err := json.Unmarshal(lines.Bytes(), &next); err != nil {
				panic(err)
			}
			if next.Program == "keeps a schedule" {
				ctx, _ := untilSignal()
				others.keepSchedule(ctx, next)
				continue
			}
			if others.execute(next) {
				continue
			}
			if next.Program != "runs" && next.Program != "tries" {
				ordersOf(next.Lock) <- next
				continue
			}
			ctx, _ := untilSignal()
			runs.Add(1)
			go func() {
				defer runs.Done()
				if run(ctx, next) {
					close(over)
				}
			}()
		}
	}()
	<-over
	runs.Wait()
}

// run says whether it was not refused.
func run(ctx context.Context, how order) bool {
	lock := tenure.Lock{Name: how.Lock, Keep: time.Duration(how.KeepMs) * time.Millisecond}
	if how.Share != "" {
		lock = tenure.Lock{Set: how.Share, Of: 64}
	}
	lock.StopTime = time.Duration(how.StopMs) * time.Millisecond
	lock.MaxHold, lock.Period = milliseconds(how.MaxHoldMs), milliseconds(how.PeriodMs)
	if how.DueAt != 0 {
		lock.Due = time.UnixMilli(how.DueAt)
	}
	lock.RetryFailed = how.RetryFailed
	if how.TellsOverrun {
		lock.OnOverrun = func() { say(`{"seen":"overrun"}`) }
	}
	if how.Program == "tries" {
		switch ran, err := lock.TryRun(ctx, work); {
		case errors.Is(err, tenure.ErrInvalid):
			fmt.Fprintln(os.Stderr, err)
			say(`{"seen":"invalid"}`)
		case errors.Is(err, tenure.ErrUnknown):
			os.Stderr.WriteString(err.Error() + "\n")
			say(`{"seen":"unknown"}`)
		case errors.Is(err, tenure.ErrLost):
			say(`{"seen":"lock lost"}`)
		case err != nil:
			fmt.Fprintln(os.Stderr, err)
			say(`{"seen":"failed"}`)
		case ran:
			say(`{"seen":"ran"}`)
		default:
			say(`{"seen":"skipped"}`)
		}
		return true
	}
	switch err := lock.Run(ctx, work); {
	case errors.Is(err, tenure.ErrRunning):
		say(`{"seen":"refused"}`)
		return false
	case errors.Is(err, tenure.ErrInvalid):
		fmt.Fprintln(os.Stderr, err)
		say(`{"seen":"invalid"}`)
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		say(`{"seen":"failed"}`)
	default:
		say(`{"seen":"ended"}`)
	}
	return true
}

func work(ctx context.Context, hold *tenure.Hold) error {
	name := hold.Name()
	sayOf("held", name, hold.Token())
	defer context.AfterFunc(ctx, func() { sayOf("lost", name, 0) })()
	over, end := context.WithCancel(ctx)
	defer end()
	go sayWhenWanted(over, hold)
	for {
		switch next := <-ordersOf(name); next.Program {
		case "returns":
			return nil
		case "fails":
			return errBody
		case "reports a failure":
			go hold.Fail(errConsumer)
		case "measures":
			measure(ctx, hold)
		default:
			atLeast := time.Duration(next.AtLeastMs) * time.Millisecond
			if err := hold.Step(ctx, atLeast, stepOf(name)); err != nil {
				say(`{"seen":"no step"}`)
			}
		}
	}
}

func sayWhenWanted(ctx context.Context, hold *tenure.Hold) {
	for ctx.Err() == nil {
		if hold.Wanted() {
			sayOf("wanted", hold.Name(), 0)
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func measure(ctx context.Context, hold *tenure.Hold) {
	var looks, steps []float64
	nothing := func(context.Context, int64) error { return nil }
	for range 1000 {
		began := time.Now()
		for range 100 {
			_ = hold.Err()
		}
		looked := time.Now()
		for range 100 {
			_ = hold.Step(ctx, 0, nothing)
		}
		looks = append(looks, float64(looked.Sub(began))/100)
		steps = append(steps, float64(time.Since(looked))/100)
	}
	line, _ := json.Marshal(map[string]any{"seen": "costs", "looksNs": looks, "stepsNs": steps})
	say(string(line))
}

// stepOf returns a step that ends by order, or when its time is up.
func stepOf(name string) func(context.Context, int64) error {
	return func(ctx context.Context, token int64) error {
		sayOf("step", name, token)
		select {
		case <-ordersOf(name):
			sayOf("step ended", name, token)
		case <-ctx.Done():
			sayOf("time is up", name, token)
		}
		return nil
	}
}

func sayOf(seen, lock string, token int64) {
	line, _ := json.Marshal(map[string]any{"seen": seen, "lock": lock, "token": token})
	say(string(line))
}

func say(line string) { _, _ = os.Stdout.WriteString(line + "\n") }
