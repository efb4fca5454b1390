package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
)

var errBody = errors.New("rejected by the store")

var errConsumer = errors.New("the consumer has died")

// terms contains the holds of the election, by token.
var terms sync.Map

// mutexCall is a call that the command "locks" or "schedules" started.
type mutexCall struct {
	cancel context.CancelFunc
	// result receives the result with which the body ends.
	result chan error
	// checks receives a value for each check that the body makes.
	checks chan struct{}
	// ignoresLoss keeps the body from using its context.
	ignoresLoss bool
}

func newCall(cancel context.CancelFunc) mutexCall {
	return mutexCall{cancel: cancel, result: make(chan error, 1), checks: make(chan struct{})}
}

// background executes the commands for mutexes and elections, which do not end the driver.
type background struct {
	calls        map[string]mutexCall
	election     *tenure.Election
	continues    chan struct{}
	fake         *tenuretest.Sidecar
	stopWatching context.CancelFunc
}

// execute reports whether the command was one of its own.
func (b *background) execute(command order) bool {
	label := cmp.Or(command.Call, "a")
	call, isActive := b.calls[label]
	lock := tenure.Lock{
		Name: command.Lock, Permits: command.Permits,
		MaxHold: milliseconds(command.MaxHoldMs), StopTime: milliseconds(command.StopMs),
	}
	switch program := command.Program; {
	case program == "locks":
		ctx, cancel := context.WithCancel(context.Background())
		call = newCall(cancel)
		b.calls[label] = call
		go func() {
			err := call.run(ctx, lock, label, command.TimeoutMs)
			if err != nil {
				fmt.Fprintln(os.Stderr, err)
			}
			emit(map[string]any{"seen": outcomeOf(err), "call": label})
		}()
	case program == "schedules":
		ctx, cancel := context.WithCancel(context.Background())
		call = newCall(cancel)
		call.ignoresLoss = command.IgnoresLoss
		b.calls[label] = call
		lock.Keep, lock.Period = milliseconds(command.KeepMs), milliseconds(command.PeriodMs)
		if lock.RetryFailed = command.RetryFailed; command.DueAt != 0 {
			lock.Due = time.UnixMilli(command.DueAt)
		}
		go func() { emit(map[string]any{"seen": call.schedule(ctx, lock, label), "call": label}) }()
	case program == "checks the lock":
		call.checks <- struct{}{}
	case program == "runs the schedule":
		go b.runSchedule(command)
	case program == "denies":
		b.fake.Deny(command.Lock)
	case program == "grants":
		b.fake.Grant(command.Lock)
	case program == "drains":
		b.fake.Drain(command.Lock)
	case program == "revokes":
		b.fake.Revoke(command.Lock)
	case program == "returns" && isActive:
		call.result <- nil
	case program == "fails" && isActive:
		call.result <- errBody
	case program == "cancels":
		call.cancel()
	case program == "elects":
		b.elect(lock, command.Blocks, command.Throws)
	case program == "ends the term":
		hold, _ := terms.Load(command.Token)
		hold.(*tenure.Hold).Fail(errConsumer)
	case program == "continues":
		b.continues <- struct{}{}
	case program == "checks" && b.election.IsLeader():
		say(`{"seen":"leading"}`)
	case program == "checks":
		say(`{"seen":"not leading"}`)
	case program == "closes":
		go func(election *tenure.Election) {
			_ = election.Close() // The client has logged any error.
			say(`{"seen":"closed"}`)
		}(b.election)
	default:
		return b.executeLeaderCommand(command)
	}
	return true
}

func (b *background) executeLeaderCommand(command order) bool {
	switch command.Program {
	case "watches":
		ctx, cancel := context.WithCancel(context.Background())
		b.stopWatching = cancel
		go func() {
			_ = tenure.WatchLeader(ctx, reportLeader) // Only an invalid address is an error.
			say(`{"seen":"closed"}`)
		}()
	case "stops watching":
		b.stopWatching()
	case "sets the leader":
		b.fake.SetLeader(tenure.Leader{Name: command.Name, Address: command.Address, IsSelf: command.IsSelf})
	case "sets the priority":
		err := tenure.SetPriority(context.Background(), command.Priority)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		emit(map[string]any{"seen": outcomeOf(err)})
	case "reads the priority":
		emit(map[string]any{"seen": "priority", "priority": b.fake.Priority()})
	default:
		return false
	}
	return true
}

func reportLeader(leader tenure.Leader) {
	event := map[string]any{"seen": "leader", "name": leader.Name, "address": nil, "isSelf": leader.IsSelf}
	if leader.Address != "" {
		event["address"] = leader.Address
	}
	if leader.Name == "" {
		event = map[string]any{"seen": "no leader"}
	}
	emit(event)
}

func (c mutexCall) run(ctx context.Context, lock tenure.Lock, label string, timeoutMs *int64) error {
	acquire := lock.Acquire
	if timeoutMs != nil && *timeoutMs == 0 {
		acquire = lock.TryAcquire
	} else if timeoutMs != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, milliseconds(*timeoutMs))
		defer cancel()
	}
	hold, err := acquire(ctx)
	if err != nil {
		return err
	}
	return cmp.Or(c.body(hold, label, time.Time{}), hold.Release())
}

// schedule runs the body as a job, and returns the final event.
func (c mutexCall) schedule(ctx context.Context, lock tenure.Lock, label string) string {
	hasRun, err := lock.TryRun(ctx, func(_ context.Context, hold *tenure.Hold) error {
		return c.body(hold, label, time.Time{})
	})
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		return outcomeOf(err)
	case hasRun:
		return "ran"
	default:
		return "skipped"
	}
}

func (c mutexCall) body(hold *tenure.Hold, label string, due time.Time) error {
	held := map[string]any{"seen": "held", "call": label, "lock": hold.Name(), "token": hold.Token()}
	if !due.IsZero() {
		held["dueAt"] = due.UnixMilli()
	}
	emit(held)

	var lost <-chan struct{}
	if !c.ignoresLoss {
		lost = hold.Context().Done()
	}
	for {
		select {
		case <-lost:
			lost = nil
			emit(map[string]any{"seen": "lost", "call": label, "lock": hold.Name()})
		case <-c.checks:
			seen := "holding"
			if hold.Err() != nil {
				seen = "not holding"
			}
			emit(map[string]any{"seen": seen, "call": label})
		case err := <-c.result:
			return err
		}
	}
}

func outcomeOf(err error) string {
	switch {
	case err == nil:
		return "returned"
	case errors.Is(err, tenure.ErrTimeout):
		return "timed out"
	case errors.Is(err, tenure.ErrLost):
		return "lock lost"
	case errors.Is(err, context.Canceled):
		return "cancelled"
	case errors.Is(err, tenure.ErrInvalid):
		return "invalid"
	case errors.Is(err, tenure.ErrUnknown):
		return "unknown"
	default:
		return "failed"
	}
}

func (b *background) elect(lock tenure.Lock, blocks, throws bool) {
	var err error
	b.election, err = lock.Elect(context.Background(), tenure.Callbacks{
		OnElected: func(hold *tenure.Hold) {
			terms.Store(hold.Token(), hold)
			sayOf("elected", hold.Name(), hold.Token())
			if throws {
				panic("the callback fails")
			}
		},
		OnRevoked: func() {
			say(`{"seen":"revoked"}`)
			if blocks {
				<-b.continues
			}
		},
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		emit(map[string]any{"seen": outcomeOf(err)})
	}
}

func milliseconds(count int64) time.Duration { return time.Duration(count) * time.Millisecond }

func emit(event map[string]any) {
	line, _ := json.Marshal(event)
	say(string(line))
}
