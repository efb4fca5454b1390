package tenure

// This file detects wrong calls. It rejects those that would give a wrong result, and logs those that only wait.

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

// selfWaitWarningAfter outlasts ordinary contention between the goroutines of a process.
const selfWaitWarningAfter = 10 * time.Second

// lockKey identifies a lock within this process.
type lockKey struct {
	source backend.Backend
	name   string
}

// holdMarker is the key under which a hold's context, and every context derived from it, identifies the hold.
type holdMarker struct{ hold *Hold }

var (
	// localHolds maps a lockKey to the Hold under which this process is working.
	localHolds sync.Map

	campaignsMu sync.Mutex
	// campaigns contains the contexts of the active calls of Elect and Run.
	campaigns = map[lockKey][]*context.Context{}
)

// rejectJobOptions returns an error if an option is set that only TryRun uses.
func (l *Lock) rejectJobOptions(call string) error {
	var options []string
	for _, option := range []struct {
		name  string
		isSet bool
	}{{"Due", !l.Due.IsZero()}, {"Period", l.Period != 0}, {"Keep", l.Keep != 0}, {"RetryFailed", l.RetryFailed}} {
		if option.isSet {
			options = append(options, option.name)
		}
	}
	if len(options) == 0 {
		return nil
	}
	const format = "%s does not accept %s for %s, because the work would run in one process after another. " +
		"Use TryRun for a job"
	return errorOf(ErrInvalid, format, call, strings.Join(options, " and "), describeLock(l.Name+l.Set))
}

// startCampaign registers a call of Elect or Run until end is called, and logs if it competes with an earlier one.
func startCampaign(ctx context.Context, key lockKey, call string) (end func()) {
	campaignsMu.Lock()
	hasRival := slices.ContainsFunc(campaigns[key], func(other *context.Context) bool { return (*other).Err() == nil })
	campaigns[key] = append(campaigns[key], &ctx)
	campaignsMu.Unlock()
	if hasRival {
		const format = "tenure: %s was called while another Elect or Run in this process is using %s. Only one of " +
			"them leads at a time. Share one election, or give each its own Lock.Name"
		slog.Warn(fmt.Sprintf(format, call, describeLock(key.name)))
	}
	return func() {
		campaignsMu.Lock()
		defer campaignsMu.Unlock()
		campaigns[key] = slices.DeleteFunc(campaigns[key], func(other *context.Context) bool { return other == &ctx })
		if len(campaigns[key]) == 0 {
			delete(campaigns, key)
		}
	}
}

func localHold(key lockKey) *Hold {
	value, _ := localHolds.Load(key)
	hold, _ := value.(*Hold)
	return hold
}

// describeLocalHolder returns "" unless this process holds the lock. A goroutine has no identity, so only its context
// can show that the caller itself is the holder.
func describeLocalHolder(ctx context.Context, key lockKey) string {
	switch hold := localHold(key); {
	case hold == nil:
		return ""
	case ctx.Value(holdMarker{hold}) != nil:
		return "the caller already holds it, and locks are not reentrant"
	default:
		return "this process holds it, in the caller or in another goroutine, and locks are not reentrant"
	}
}

// watchSelfWait logs, once per hold, a wait for a lock that this process keeps holding. Without a timeout, the deadlock
// of a nested call would otherwise leave no trace. Call stop when the wait has ended.
func watchSelfWait(ctx context.Context, key lockKey) (stop func() bool) {
	hold := localHold(key)
	if hold == nil {
		return func() bool { return false }
	}
	delay := selfWaitWarningAfter
	if ctx.Value(holdMarker{hold}) != nil {
		delay = 0
	}
	holder := describeLocalHolder(ctx, key)
	return time.AfterFunc(delay, func() {
		if localHold(key) == hold && !hold.wasAwaited.Swap(true) {
			slog.Warn("tenure: waiting for " + describeLock(key.name) + ": " + holder)
		}
	}).Stop
}
