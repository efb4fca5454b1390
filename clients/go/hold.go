package tenure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

const (
	// A timer that fires later than pauseThreshold indicates that this process was paused. The sidecar may have renewed
	// the lock throughout, so the hold waits up to pauseGrace for a new deadline.
	pauseThreshold = 50 * time.Millisecond
	pauseGrace     = time.Second
	// The sidecar rounds the remaining time down.
	rounding = time.Millisecond

	errNotRenewed = lossError(backend.NotRenewed)
	errMaxHold    = lossError(backend.MaxHoldElapsed)
	errStopping   = lossError("this process is stopping")
	errReleased   = lossError("the lock was released")
)

// Hold is one acquisition of a lock. Its methods are safe for concurrent use.
type Hold struct {
	source             backend.Backend
	grant              backend.Grant
	configuredStopTime time.Duration
	recordsOutcome     bool

	// These fields are set before the application receives the hold.
	ticket backend.Ticket
	ctx    context.Context
	cancel context.CancelCauseFunc
	// release is nil unless the hold belongs to a mutex.
	release func() error

	// steps counts the running steps. A wait for a mutex instead would stop the clock of testing/synctest.
	steps sync.WaitGroup
	// wasAwaited is true once a wait of this process for its own hold has been logged.
	wasAwaited atomic.Bool

	mu       sync.Mutex
	deadline time.Time
	// lease is the configured usable lease, if the backend knows it.
	lease time.Duration
	// longest is the most time that this grant has had left. It represents a whole lease only once the grant has been
	// renewed past firstDeadline, because a grant can start near the end of a lease.
	longest       time.Duration
	firstDeadline time.Time
	hasWholeLease bool
	isWanted      bool
	// loss is the reason why the work must stop, or nil.
	loss error
	// isFinal is true if the sidecar has stopped renewing the grant.
	isFinal bool
	// changed, if not nil, is closed at the next renewal or loss.
	changed chan struct{}
	// stepCtx is shared by all steps that start with the current deadline.
	stepCtx     context.Context
	cancelSteps context.CancelFunc

	// timer fires at the stop time, and after a loss at the deadline. It is nil unless the work is running.
	timer, maxHoldTimer *time.Timer
	// graceEnd is the end of the wait for a renewal after a pause, or zero.
	graceEnd time.Time
	// wasLostLate is true if the deadline had already passed when the loss was signalled.
	wasLostLate bool
	onOverrun   func()
	// extending is done once the deadline must no longer be extended. It is nil unless an extension can still start.
	extending     context.Context
	stopExtending context.CancelFunc
}

// holdOptions configure a hold when its work starts.
type holdOptions struct {
	maxHold   time.Duration
	onOverrun func()
	// extendsDrain keeps the deadline valid while the work stops in a planned handover.
	extendsDrain bool
}

// Token returns the fencing token, which is larger than that of every earlier holder of the lock. Send it with each
// write, to a store that rejects older tokens.
func (h *Hold) Token() int64 { return h.grant.Token }

// Name returns the name of the lock, partition or semaphore slot. It is empty for the default lock.
func (h *Hold) Name() string { return h.grant.Name }

// Context is cancelled when the work must stop or the lock is released. Its cause matches [ErrLost].
func (h *Hold) Context() context.Context { return h.ctx }

// Wanted reports whether this partition of a share should move to another process. Return from the function when that
// is convenient: rebalancing never revokes a partition.
func (h *Hold) Wanted() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.isWanted
}

// Deadline returns the earliest time at which another process may acquire the lock. Renewals extend it. Under [Run]
// and [Elect], it also advances while the work stops in a planned handover, up to the sidecar's drain timeout.
func (h *Hold) Deadline() time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.deadline
}

// Release releases a lock that [Acquire] returned. It cancels the hold's context and waits for running steps, so it
// must not be called from a step. It returns an error that matches [ErrLost] if the deadline had passed, which means
// that another holder may have overlapped with the work. Further calls return the same result.
func (h *Hold) Release() error {
	if h.release == nil {
		return errorOf(ErrInvalid, "Release applies only to a hold that Acquire or TryAcquire returned")
	}
	return h.release()
}

// Step runs one unit of work. Pass its context to every blocking call: the context expires at the stop time before the
// deadline that was known when the step started. A drain or a shutdown does not interrupt a running step.
//
// Once the lock is lost, Step returns [ErrLost] without calling work. If less than atLeast is left, Step waits for a
// renewal, and fails if the lease is too short to ever provide that much time.
func (h *Hold) Step(ctx context.Context, atLeast time.Duration, work func(context.Context, int64) error) error {
	limit, err := h.beginStep(ctx, atLeast)
	if err != nil {
		return err
	}
	defer h.steps.Done()
	if ctx == h.ctx {
		step, cancel := context.WithCancel(limit)
		defer cancel()
		return work(step, h.grant.Token)
	}
	end, _ := limit.Deadline()
	step, cancel := context.WithDeadline(context.WithoutCancel(ctx), end)
	defer cancel()
	// The caller's own cancellation ends the step. A loss that propagates through ctx only prevents new steps.
	defer context.AfterFunc(ctx, func() {
		if !errors.Is(context.Cause(ctx), ErrLost) {
			cancel()
		}
	})()
	defer context.AfterFunc(limit, func() {
		if errors.Is(limit.Err(), context.Canceled) {
			cancel()
		}
	})()
	return work(step, h.grant.Token)
}

// beginStep waits until more than needed is left for work, counts the step, and returns a context that expires when
// that time is up.
func (h *Hold) beginStep(ctx context.Context, needed time.Duration) (context.Context, error) {
	for {
		h.mu.Lock()
		if h.timer == nil {
			h.mu.Unlock()
			return nil, ErrLost
		}
		if err := cmp.Or(context.Cause(h.ctx), context.Cause(ctx), h.checkLease(needed)); err != nil {
			h.mu.Unlock()
			return nil, err
		}
		if time.Until(h.stopAt()) > needed {
			if h.stepCtx == nil {
				h.stepCtx, h.cancelSteps = context.WithDeadline(context.WithoutCancel(h.ctx), h.stopAt())
			}
			limit := h.stepCtx
			h.steps.Add(1)
			h.mu.Unlock()
			return limit, nil
		}
		if h.changed == nil {
			h.changed = make(chan struct{})
		}
		changed := h.changed
		h.mu.Unlock()
		h.ticket.Renew()
		select {
		case <-changed:
		case <-h.ctx.Done():
		case <-ctx.Done():
		}
	}
}

// tryStart starts the hold's timers if the grant has at least twice the stop time left. It returns the loss if the
// grant is lost, and another error if no renewal can provide enough time.
func (h *Hold) tryStart(parent context.Context, ticket backend.Ticket, options holdOptions) (bool, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.loss != nil {
		return false, h.loss
	}
	// The default stop time fits into a whole lease, although a degraded group may renew with less for a while.
	if h.configuredStopTime > 0 && h.checkLease(h.stopTime()) != nil {
		return false, h.stopTimeError()
	}
	if time.Until(h.stopAt()) <= h.stopTime() {
		return false, nil
	}
	h.ticket, h.onOverrun = ticket, options.onOverrun
	h.ctx, h.cancel = context.WithCancelCause(context.WithValue(context.WithoutCancel(parent), holdMarker{h}, true))
	localHolds.Store(lockKey{h.source, h.grant.Name}, h)
	h.timer = time.AfterFunc(time.Until(h.stopAt()), h.onTimer)
	if options.extendsDrain {
		h.extending, h.stopExtending = context.WithCancel(context.Background())
	}
	if options.maxHold > 0 {
		h.maxHoldTimer = time.AfterFunc(options.maxHold, func() {
			if options.extendsDrain {
				h.stopExtending()
			}
			h.lose(errMaxHold)
			ticket.Abandon(h.grant)
		})
	}
	return true, nil
}

// checkStopTime is for a caller that cannot wait for a whole lease. It returns an error if the grant is valid but has
// never had twice the stop time left.
func (h *Hold) checkStopTime() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.longest <= 2*h.stopTime() && time.Now().Before(h.deadline) {
		return h.stopTimeError()
	}
	return nil
}

// run calls work, and returns when work and all its steps have ended, even after a panic. Cancelling ctx is a loss.
func (h *Hold) run(ctx context.Context, work Work) (wasLost bool, err error) {
	defer context.AfterFunc(ctx, func() { h.lose(errStopping) })()
	defer func() {
		h.finish()
		wasLost = h.isLost() || ctx.Err() != nil
	}()
	return false, work(h.ctx, h)
}

func (h *Hold) isLost() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.loss != nil || !time.Now().Before(h.stopAt())
}

// wasNotRenewed reports whether the hold ended because no renewal arrived by its stop time.
func (h *Hold) wasNotRenewed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.loss == errNotRenewed || h.loss == nil && !time.Now().Before(h.stopAt())
}

// finish prevents new steps, waits for the running ones, and stops the timers.
func (h *Hold) finish() {
	h.mu.Lock()
	h.cancel(errReleased)
	h.mu.Unlock()
	h.steps.Wait()
	localHolds.CompareAndDelete(lockKey{h.source, h.grant.Name}, h)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.timer.Stop()
	h.timer = nil
	if h.stopExtending != nil {
		h.stopExtending()
	}
	if h.maxHoldTimer != nil {
		h.maxHoldTimer.Stop()
	}
	if h.cancelSteps != nil {
		h.cancelSteps()
	}
}

// apply processes an event of the hold's grant.
func (h *Hold) apply(event backend.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch event.Kind {
	case backend.Granted, backend.Renewed:
		h.extend(event)
	case backend.Wanted:
		h.isWanted = event.IsWanted
	case backend.Lost, backend.Revoked:
		if event.Kind == backend.Revoked {
			h.deadline, h.onOverrun = time.Now(), nil
			if h.cancelSteps != nil {
				h.cancelSteps()
			}
		}
		h.isFinal = true
		h.signalLoss(lossError("the sidecar no longer renews the lock (" + event.Reason + ")"))
		if h.extending != nil {
			go h.extendDrain(h.extending)
			h.extending = nil
		}
	}
}

func (h *Hold) lose(reason error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.signalLoss(reason)
}

func (h *Hold) onTimer() {
	h.mu.Lock()
	action := h.checkExpiry(time.Now())
	h.mu.Unlock()
	if action != nil {
		action()
	}
}

// The remaining methods require h.mu.

func (h *Hold) extend(event backend.Event) {
	if event.Kind == backend.Granted {
		h.firstDeadline = time.Now().Add(event.Remaining + rounding)
	}
	h.lease = event.Lease
	if deadline := event.SentAt.Add(event.Remaining); event.Remaining > 0 {
		h.longest = max(h.longest, event.Remaining)
		h.hasWholeLease = h.hasWholeLease || event.SentAt.After(h.firstDeadline)
		if deadline.After(h.deadline) {
			h.deadline, h.stepCtx, h.isFinal = deadline, nil, false
		}
	}
	if left := time.Until(h.expiry()); left > 0 && h.timer != nil {
		h.graceEnd = time.Time{}
		h.timer.Reset(left)
	}
	if h.changed != nil {
		close(h.changed)
		h.changed = nil
	}
}

func (h *Hold) signalLoss(reason error) {
	if h.loss != nil {
		return
	}
	h.loss = reason
	if h.timer != nil {
		h.cancel(reason)
		h.graceEnd, h.wasLostLate = time.Time{}, time.Now().After(h.deadline)
		h.timer.Reset(time.Until(h.deadline))
	}
}

// checkExpiry signals a loss or an overrun if one is due. It returns a function to call without the mutex, or nil.
func (h *Hold) checkExpiry(now time.Time) func() {
	if h.timer == nil {
		return nil
	}
	lateness := now.Sub(h.expiry())
	if wait := max(-lateness, h.graceEnd.Sub(now)); wait > 0 {
		h.timer.Reset(wait)
		return nil
	}
	if grace := h.grace(now); lateness > pauseThreshold && h.graceEnd.IsZero() && grace > 0 {
		h.graceEnd = now.Add(grace)
		h.timer.Reset(grace)
		return h.ticket.Renew
	}
	if h.loss == nil {
		h.signalLoss(errNotRenewed)
		return nil
	}
	onOverrun := h.onOverrun
	h.onOverrun = nil
	return onOverrun
}

// grace returns how long to postpone a loss or an overrun after a pause.
func (h *Hold) grace(now time.Time) time.Duration {
	switch left := h.deadline.Sub(now); {
	case h.loss != nil && h.isFinal && !h.wasLostLate:
		return 0 // No renewal can come, and the work has had its time to stop.
	case h.loss != nil:
		return pauseGrace
	case !backend.RenewAfterPause:
		return 0
	case left > pauseThreshold:
		return min(pauseGrace, left/2) // The work can still stop before the deadline.
	default:
		return pauseGrace
	}
}

// expiry returns the time of the next automatic transition: the loss, or after a loss the overrun.
func (h *Hold) expiry() time.Time {
	if h.loss != nil {
		return h.deadline
	}
	return h.stopAt()
}

func (h *Hold) stopTime() time.Duration {
	return cmp.Or(h.configuredStopTime, cmp.Or(h.lease, h.longest)/4)
}

func (h *Hold) stopAt() time.Time { return h.deadline.Add(-h.stopTime()) }

// checkLease returns an error if it is known that no renewal will leave more than needed for work.
func (h *Hold) checkLease(needed time.Duration) error {
	most := h.lease
	// A stretched renewal is temporary, so it never raises the announced lease. Renewals that always fall short of that
	// lease do lower it, or the caller would wait forever.
	if h.hasWholeLease && (most == 0 || h.longest < most) {
		most = h.longest
	}
	if available := most - h.stopTime(); most > 0 && available <= needed {
		const format = "tenure: the lease is too short: it leaves %v for work, but %v is required"
		return &detailedError{message: fmt.Sprintf(format, available, needed)}
	}
	return nil
}

func (h *Hold) stopTimeError() error {
	const format = "tenure: the lease is too short: it lasts %v, but must exceed twice the stop time of %v"
	return &detailedError{message: fmt.Sprintf(format, cmp.Or(h.lease, h.longest), h.stopTime())}
}
