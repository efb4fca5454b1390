package tenure

// This file runs the steps of a hold.

import (
	"cmp"
	"context"
	"errors"
	"time"
)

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
	if ctx == h.Context() {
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
		// ctx may be the context of a hold, whose Err takes that hold's mutex.
		cancellation := context.Cause(ctx)
		h.mu.Lock()
		if h.timer == nil {
			h.mu.Unlock()
			return nil, ErrLost
		}
		h.checkLoss()
		if err := cmp.Or(h.report(context.Cause(h.ctx)), cancellation, h.checkLease(needed)); err != nil {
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
		changed := h.nextChange()
		h.mu.Unlock()
		h.ticket.Renew()
		select {
		case <-changed:
		case <-h.ctx.Done():
		case <-ctx.Done():
		}
	}
}
