package tenure

// This file starts and ends the work under a hold.

import (
	"context"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

// holdOptions configure a hold when its work starts.
type holdOptions struct {
	maxHold   time.Duration
	onOverrun func()
	// extendsDrain keeps the deadline valid while the work stops in a planned handover. It is set for the
	// calls that acquire the lock again after a loss.
	extendsDrain bool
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
	if h.configuredStopTime > 0 && h.lease <= 2*h.configuredStopTime {
		return false, h.stopTimeError()
	}
	if time.Until(h.stopAt()) <= h.stopTime() {
		return false, nil
	}
	h.ticket, h.onOverrun = ticket, options.onOverrun
	h.ctx, h.cancel = context.WithCancelCause(context.WithValue(context.WithoutCancel(parent), holdMarker{h}, true))
	localHolds.Store(lockKey{h.source, h.grant.Name}, h)
	if pauses, ok := h.source.(backend.PauseDetector); ok {
		h.pauses, h.pauseRule = pauses, backend.RuleOf(h.source)
		pauses.StartHeartbeat()
	}
	if options.extendsDrain {
		h.extending, h.stopExtending = context.WithCancel(context.Background())
		h.onOverrun = func() {
			// The work cannot start again before it has returned, so the process stops competing until then. This has
			// no effect if the work has just returned, because its grant is then released.
			ticket.Abandon(h.grant)
			options.onOverrun()
		}
	}
	if options.maxHold > 0 {
		h.maxHoldAt = time.Now().Add(options.maxHold)
		h.maxHoldTimer = time.AfterFunc(options.maxHold, func() {
			h.mu.Lock()
			if h.stopExtending != nil {
				h.stopExtending()
			}
			h.signalLoss(errMaxHold)
			h.mu.Unlock()
			ticket.Abandon(h.grant)
		})
	}
	h.reschedule()
	return true, nil
}

// run calls work, and returns when work and all its steps have ended, even after a panic. Cancelling ctx is a loss.
func (h *Hold) run(ctx context.Context, work Work) (wasLost bool, err error) {
	defer context.AfterFunc(ctx, func() { h.lose(errStopping) })()
	defer func() {
		h.finish()
		wasLost = (h.lossReason() != nil && h.failureReason() == nil) || ctx.Err() != nil
	}()
	return false, work(h.Context(), h)
}

// finish prevents new steps, waits for the running ones, and stops the timers. After a pause, it also waits to learn
// whether the sidecar has kept the lock. It returns the time at which the work ended.
func (h *Hold) finish() time.Time {
	h.mu.Lock()
	h.cancel(errReleased)
	h.mu.Unlock()
	h.steps.Wait()
	endedAt := time.Now()
	h.mu.Lock()
	h.onOverrun = nil
	h.mu.Unlock()
	h.settle()
	localHolds.CompareAndDelete(lockKey{h.source, h.grant.Name}, h)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.timer.Stop()
	h.timer, h.isFinished = nil, true
	h.notifyChange()
	if h.pauses != nil {
		h.pauses.StopHeartbeat()
	}
	if h.stopExtending != nil {
		h.stopExtending()
	}
	if h.maxHoldTimer != nil {
		h.maxHoldTimer.Stop()
	}
	if h.cancelSteps != nil {
		h.cancelSteps()
	}
	return endedAt
}

// fail signals a loss because the work has failed, and reports that to the sidecar.
// It returns false if the work was already stopping.
func (h *Hold) fail(err error) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx.Err() != nil {
		return false
	}
	h.failure = err
	h.signalLoss(errFailed)

	// A mutex or a job must not lose the time to stop through a handover that it has requested itself.
	if h.extending == nil {
		h.extending, h.stopExtending = context.WithCancel(context.Background())
	}
	go h.reportFailure(h.extending)
	return true
}

// failureReason returns the error with which fail ended the work, or nil.
func (h *Hold) failureReason() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.failure
}

// lossReason returns why the hold was lost, or nil. The result does not change after finish.
func (h *Hold) lossReason() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.loss
}
