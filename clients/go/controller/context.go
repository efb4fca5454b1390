package controller

// This file defines what the context of a manager's runnables carries.

import (
	"context"
	"errors"

	tenure "example.com/tenure/clients/go"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

type (
	// lockKey identifies the manager's resource lock.
	lockKey struct{}
	// holdKey identifies the hold of a controller that Spread has started.
	holdKey struct{}
)

var (
	errNotLeader = errors.New("tenure: this manager has not been elected; only a runnable that needs leader election has a hold")
	errNoLock    = errors.New("tenure: the context has no hold; pass the context of Reconcile or of a runnable, " +
		"and do not replace BaseContext after calling Configure or ConfigureContext")
)

// HoldFrom returns the hold under which a reconciler or a runnable works, and thus its fencing token. That is the
// controller's own lock under [Spread], and leadership otherwise. ctx must derive from the context that the manager
// has passed to it.
//
// The hold is also returned after it has been lost, so that work can finish under its token while the manager stops.
// It is never replaced by a later one.
func HoldFrom(ctx context.Context) (*tenure.Hold, error) {
	if hold, ok := ctx.Value(holdKey{}).(*tenure.Hold); ok {
		return hold, nil
	}
	l, ok := ctx.Value(lockKey{}).(*lock)
	if !ok {
		return nil, errNoLock
	}
	if hold := l.elected.Load(); hold != nil {
		return hold, nil
	}
	return nil, errNotLeader
}

// withLock adds the lock to the application's base context, which may be nil.
func withLock(base manager.BaseContextFunc, l *lock) manager.BaseContextFunc {
	if base == nil {
		base = context.Background
	}
	return func() context.Context { return context.WithValue(base(), lockKey{}, l) }
}
