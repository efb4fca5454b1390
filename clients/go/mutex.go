package tenure

import (
	"context"
	"errors"
	"strconv"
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
	source, names, err := l.prepareMutex()
	if err != nil {
		return nil, err
	}
	return l.acquireAny(ctx, source, names, time.Time{})
}

// TryAcquire is [Lock.Acquire] without queueing. It returns [ErrTimeout] if the lock is held, or if its state is still
// unknown after 2 s.
func (l *Lock) TryAcquire(ctx context.Context) (*Hold, error) {
	source, names, err := l.prepareMutex()
	if err != nil {
		return nil, err
	}
	tryUntil := time.Now().Add(tryTimeout)
	ctx, cancel := context.WithDeadline(ctx, tryUntil)
	defer cancel()
	var hold *Hold
	for _, name := range names {
		hold, err = l.acquireAny(ctx, source, []string{name}, tryUntil)
		if !errors.Is(err, errDenied) {
			break
		}
	}
	return hold, err
}

// prepareMutex returns the names of the locks of which the caller needs one.
func (l *Lock) prepareMutex() (backend.Backend, []string, error) {
	_, source, err := l.prepare()
	switch {
	case err != nil:
		return nil, nil, err
	case l.Name == "" || l.Set != "" || l.Of != 0:
		return nil, nil, errorOf(ErrInvalid, "a mutex requires a Name, and does not accept Set or Of")
	case l.Permits < 0 || l.Permits > maxPermits:
		return nil, nil, errorOf(ErrInvalid, "Permits must be between 1 and %d, not %d", maxPermits, l.Permits)
	case l.Permits <= 1:
		return source, []string{l.Name}, nil
	}
	slots := make([]string, l.Permits)
	for i := range slots {
		slots[i] = l.Name + "/" + strconv.Itoa(i)
	}
	return source, slots, validateName(slots[len(slots)-1])
}

// acquireAny requests all the locks, keeps the first grant and releases the others.
func (l *Lock) acquireAny(
	ctx context.Context, source backend.Backend, names []string, tryUntil time.Time,
) (*Hold, error) {
	if ctx.Err() != nil {
		return nil, l.waitError(ctx.Err(), "the context was already done")
	}
	wake := make(chan struct{}, 1)
	requests := make([]*request, len(names))
	for i, name := range names {
		requests[i] = l.submit(source, backend.Request{Name: name, TryUntil: tryUntil, IsFIFO: tryUntil.IsZero()}, wake)
	}
	var winner *request
	defer func() {
		if winner == nil {
			withdraw(requests)
			return
		}
		for _, r := range requests {
			if r != winner {
				r.ticket.Close(false, backend.Queued)
			}
		}
	}()

	for ctx.Err() == nil {
		for _, r := range requests {
			hold, err := r.poll(ctx, holdOptions{l.MaxHold, l.OnOverrun})
			if failed, ok := err.(failure); err == errDenied || ok && backend.CodeOf(failed.cause) == "" {
				return nil, l.waitError(err, r.explain())
			}
			if err != nil {
				return nil, r.publicError(err)
			}
			if hold != nil {
				winner, hold.release = r, sync.OnceValue(func() error { return releaseMutex(hold) })
				return hold, nil
			}
		}
		select {
		case <-wake:
		case <-ctx.Done():
		}
	}
	return nil, l.waitError(ctx.Err(), requests[0].explain())
}

// withdraw ends the requests of a failed wait. It waits briefly for the releases, because the process may be about to
// exit, but an unresponsive sidecar must not extend the caller's timeout by much.
func withdraw(requests []*request) {
	closed := make(chan struct{}, len(requests))
	for _, r := range requests {
		go func() {
			r.ticket.Close(false, backend.Written)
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
	hold.finish()
	isOverdue := !time.Now().Before(hold.Deadline())
	hold.ticket.Close(true, backend.Written)
	if isOverdue {
		return errorOf(ErrLost, "%s was lost before the work finished", describeLock(hold.Name()))
	}
	return nil
}
