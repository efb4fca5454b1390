package tenure

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

const (
	maxPermits = 64
	// tryTimeout is how long TryAcquire waits while the lock's state is unknown.
	tryTimeout = 2 * time.Second
	// withdrawTimeout is how long a caller that gives up waits for its releases to be sent.
	withdrawTimeout = 250 * time.Millisecond
)

// errNoSemaphores means that the sidecar or the Raft leader is older than 0.7.0, so that each slot needs a request.
var errNoSemaphores = errors.New("the group does not support semaphores")

// Acquire is [Lock.Acquire] for a named lock with default options.
func Acquire(ctx context.Context, name string) (*Hold, error) {
	return (&Lock{Name: name}).Acquire(ctx)
}

// Acquire waits for the named lock. The caller must call [Hold.Release] when its work has stopped:
//
//	hold, err := lock.Acquire(ctx)
//	if err != nil {
//		return err
//	}
//	defer hold.Release()
//
// The context limits only the wait. If it expires, the error matches [ErrTimeout] and the context's error. Callers of
// one process acquire the lock in order. The lock is not reentrant.
func (l *Lock) Acquire(ctx context.Context) (*Hold, error) {
	return l.acquire(ctx, "Acquire", time.Time{})
}

// TryAcquire is [Lock.Acquire] without queueing. It returns [ErrTimeout] if the lock is held, or if its state is still
// unknown after 2 s.
func (l *Lock) TryAcquire(ctx context.Context) (*Hold, error) {
	tryUntil := time.Now().Add(tryTimeout)
	ctx, cancel := context.WithDeadline(ctx, tryUntil)
	defer cancel()
	return l.acquire(ctx, "TryAcquire", tryUntil)
}

// acquire queues if tryUntil is zero.
func (l *Lock) acquire(ctx context.Context, call string, tryUntil time.Time) (*Hold, error) {
	source, err := l.prepareMutex(ctx)
	if err != nil {
		return nil, err
	}
	l.warnOfJobOptions(source, call)
	spec := backend.Request{Name: l.Name, TryUntil: tryUntil, IsFIFO: tryUntil.IsZero()}
	if l.Permits > 1 {
		spec.Permits = l.Permits
	} else if !spec.IsTry() {
		defer watchSelfWait(ctx, lockKey{source, l.Name})()
	}
	hold, err := l.acquireAny(ctx, source, spec)
	if err != errNoSemaphores {
		return hold, err
	}

	slots := make([]backend.Request, l.Permits)
	for i := range slots {
		slots[i] = spec
		slots[i].Name, slots[i].Permits = backend.SlotName(l.Name, i), 0
	}
	if !spec.IsTry() {
		return l.acquireAny(ctx, source, slots...)
	}
	for _, slot := range slots {
		if hold, err = l.acquireAny(ctx, source, slot); !errors.Is(err, errDenied) {
			break
		}
	}
	return hold, err
}

func (l *Lock) prepareMutex(ctx context.Context) (backend.Backend, error) {
	_, source, err := l.prepare(ctx)
	switch {
	case err != nil:
		return nil, err
	case l.Name == "" || l.Set != "" || l.Of != 0:
		return nil, errorOf(ErrInvalid, "a mutex requires a Name, and does not accept Set or Of")
	case l.Permits < 0 || l.Permits > maxPermits:
		return nil, errorOf(ErrInvalid, "Permits must be between 1 and %d, not %d", maxPermits, l.Permits)
	case l.Permits > 1:
		return source, validateName(backend.SlotName(l.Name, l.Permits-1))
	}
	return source, nil
}

// acquireAny submits all the requests, keeps the first grant and releases the others.
func (l *Lock) acquireAny(ctx context.Context, source backend.Backend, specs ...backend.Request) (*Hold, error) {
	if ctx.Err() != nil {
		return nil, l.waitError(ctx.Err(), "the context was already done")
	}
	wake := make(chan struct{}, 1)
	requests := make([]*request, len(specs))
	for i, spec := range specs {
		requests[i] = l.submit(source, spec, wake)
	}
	defer func() { withdraw(requests) }()
	explain := func(r *request) string {
		switch {
		case l.Permits > 1:
			return r.explainPermits(l.Permits)
		case r.ticket.Status().Err != nil:
			return r.explain()
		}
		return cmp.Or(describeLocalHolder(ctx, lockKey{source, l.Name}), r.explain())
	}

	for ctx.Err() == nil {
		for i, r := range requests {
			hold, err := r.poll(ctx, l.holdOptions(nil))
			failed, hasFailed := err.(failure)
			switch {
			case err == errDenied && specs[i].Permits > 0 && r.lastStatus().Reason == backend.OldVersion:
				return nil, errNoSemaphores
			case err == errDenied, hasFailed && backend.CodeOf(failed.cause) == "":
				return nil, l.waitError(err, explain(r))
			case err != nil:
				return nil, r.publicError(err)
			case hold != nil:
				hold.release = sync.OnceValue(func() error { return releaseMutex(hold) })
				requests = slices.Delete(requests, i, i+1)
				return hold, nil
			}
		}
		select {
		case <-wake:
		case <-ctx.Done():
		}
	}
	return nil, l.waitError(ctx.Err(), explain(requests[0]))
}

// withdraw ends the requests that the caller does not use. It waits briefly for the releases, because the process may
// be about to exit, but an unresponsive sidecar must not extend the caller's timeout by much.
func withdraw(requests []*request) {
	if len(requests) == 0 {
		return
	}
	closed := make(chan struct{}, len(requests))
	for _, r := range requests {
		go func() {
			r.ticket.Close(backend.NotStarted, backend.Written)
			closed <- struct{}{}
		}()
	}
	timeout := time.NewTimer(withdrawTimeout)
	defer timeout.Stop()
	for range requests {
		select {
		case <-closed:
		case <-timeout.C:
			return
		}
	}
}

// waitError returns a cancellation unchanged, and reports any other end of the wait as a timeout.
func (l *Lock) waitError(cause error, explanation string) error {
	if errors.Is(cause, context.Canceled) {
		return cause
	}
	err := errorOf(ErrTimeout, "timed out waiting for %s: %s", describeLock(l.Name), explanation)
	err.kinds = append(err.kinds, cause)
	return err
}

func releaseMutex(hold *Hold) error {
	endedAt := hold.finish()
	isOverdue := !endedAt.Before(hold.Deadline())
	hold.ticket.Close(backend.Unknown, backend.Written)
	if isOverdue {
		return errorOf(ErrLost, "%s was lost before the work finished", describeLock(hold.Name()))
	}
	return nil
}
